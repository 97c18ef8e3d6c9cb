/**
 * The messages of the wire protocol that the golden frames of `wire` lack or treat as opaque bytes, of which several belong to other
 * libraries. `UPDATE=1` records missing messages, and never changes existing ones.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { FrameType, PROTOCOL_VERSION_MAX, PROTOCOL_VERSION_MIN } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import { SAMPLE_FRAMES } from '../../../libs/base/wire/testdata/sample-frames.ts';
import { decodeFrame, FRAMES, NUMBERS, PAYLOADS, QUERIES, type Sample } from './sample-messages.ts';

interface Golden {
  readonly numbers: Readonly<Record<string, object>>;
  /** Hexadecimal bytes by the name of their sample. */
  readonly messages: Readonly<Record<string, string>>;
}

const SAMPLES: Readonly<Record<string, Sample>> = { ...FRAMES, ...PAYLOADS, ...QUERIES };
const RESERVED = ['transactionRequest', 'transactionResponse', 'adminRequest', 'adminResponse'];
const fileOf = (version: number): URL => new URL(`testdata/messages-v${version}.json`, import.meta.url);
const readGolden = (version: number): Golden => JSON.parse(readFileSync(fileOf(version), 'utf8')) as Golden;
const written = Object.fromEntries(
  Object.entries(SAMPLES).map(([name, { bytes }]) => [name, Buffer.from(bytes).toString('hex')]),
);

if (process.env['UPDATE'] === '1') {
  const file = fileOf(PROTOCOL_VERSION_MAX);
  const old = existsSync(file) ? readGolden(PROTOCOL_VERSION_MAX) : undefined;
  const golden: Golden = {
    numbers: Object.fromEntries(
      Object.entries(NUMBERS).map(([name, members]) => [name, { ...members, ...old?.numbers[name] }]),
    ),
    messages: { ...written, ...old?.messages },
  };
  writeFileSync(file, `${JSON.stringify(golden, undefined, 2)}\n`);
}

for (let version = PROTOCOL_VERSION_MIN; version <= PROTOCOL_VERSION_MAX; version++) {
  describe(`version ${version}`, () => {
    const { numbers, messages } = readGolden(version);

    it('has the same numbers of kinds and flags', () => {
      expect(NUMBERS).toMatchObject(numbers);
    });

    it.each(Object.entries(messages))('%s is read as it was', async (name, hex) => {
      const { read, meaning } = SAMPLES[name];
      expect(await read(Uint8Array.from(Buffer.from(hex, 'hex')))).toEqual(meaning);
    });
  });
}

it('has recorded the number of every kind and flag', () => {
  expect(readGolden(PROTOCOL_VERSION_MAX).numbers).toEqual(NUMBERS);
});

it('writes every message as it was recorded', () => {
  const { messages } = readGolden(PROTOCOL_VERSION_MAX);
  expect(Object.keys(messages).toSorted()).toEqual(Object.keys(SAMPLES).toSorted());
  // The planner may compile a statement to another program.
  for (const name of Object.keys({ ...FRAMES, ...PAYLOADS }))
    expect(written[name], name).toBe(messages[name]);
});

it('has a golden frame of every type that is in use', () => {
  const frames = [...SAMPLE_FRAMES.values(), ...Object.values(FRAMES).map(({ bytes }) => bytes)];
  const types = new Set(frames.map((bytes) => decodeFrame(bytes).type));
  expect(Object.entries(FrameType).flatMap(([name, type]) => (types.has(type) ? [] : [name]))).toEqual(
    RESERVED,
  );
});
