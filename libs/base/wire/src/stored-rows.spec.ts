import { compareBytes, Prng, randomChance, randomInteger, utf8 } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import { describe, expect, it } from 'vitest';
import { ProtocolError } from './holdfast-error.ts';
import {
  encodeExportedVersions,
  encodeExportPage,
  readExportedVersions,
  readExportPage,
  StoredRowsBuilder,
  StoredRowsReader,
} from './stored-rows.ts';

interface Row {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  readonly revision: number;
}

const stored = (text: string): Uint8Array => Uint8Array.of(0, 1, 0x61, ...utf8(text));

function rowsOf(random: Prng): Row[] {
  const rows = Array.from({ length: randomInteger(random, 0, 40) }, () => ({
    key: utf8(`k${randomInteger(random, 0, 20)}`),
    value: randomChance(random, 0.2) ? undefined : stored('v'.repeat(randomInteger(random, 0, 30))),
    revision: randomInteger(random, 1, 1e9),
  }));
  return rows.sort((a, b) => compareBytes(a.key, b.key) || b.revision - a.revision);
}

function encoded(rows: readonly Row[]): Uint8Array {
  const builder = new StoredRowsBuilder();
  for (const { key, value, revision } of rows) builder.add(key, value, revision);
  return builder.bytes.slice();
}

function decoded(bytes: Uint8Array): Row[] {
  const rows: Row[] = [];
  const reader = new StoredRowsReader(bytes);
  while (reader.next()) {
    rows.push({
      key: reader.key,
      value: reader.isValue ? reader.value : undefined,
      revision: reader.revision,
    });
  }
  return rows;
}

describe('stored rows', () => {
  it('come back as they were', () => {
    const random = new Prng(1);
    for (let i = 0; i < 200; i++) {
      const rows = rowsOf(random);
      expect(decoded(encoded(rows))).toEqual(rows);
    }
  });

  it('are refused out of order', () => {
    const [a, b] = ['a', 'b'].map((key) => ({ key: utf8(key), value: stored(''), revision: 5 }));
    expect(() => decoded(encoded([b, a]))).toThrow(ProtocolError);
    expect(() => decoded(encoded([a, { ...a, revision: 6 }]))).toThrow('out of order');
    expect(() => decoded(encoded([a, a]))).toThrow('out of order');
  });

  it('are read to the end or refused, whatever the bytes are', () => {
    const random = new Prng(2);
    let refused = 0;
    for (let i = 0; i < scaled(3000); i++) {
      const bytes = encoded(rowsOf(random));
      if (bytes.length === 0) continue;
      const damaged = bytes.slice(0, randomInteger(random, 1, bytes.length));
      damaged[randomInteger(random, 0, damaged.length - 1)] ^= 1 << randomInteger(random, 0, 7);
      try {
        const length = decoded(damaged).reduce(
          (sum, { key, value }) => sum + 16 + key.length + (value?.length ?? 0),
          0,
        );
        expect(length).toBe(damaged.length);
      } catch (error) {
        if (!(error instanceof ProtocolError)) throw error;
        refused++;
      }
    }
    expect(refused).toBeGreaterThan(scaled(1000));
  });
});

it('an export page names where to go on', () => {
  const builder = new StoredRowsBuilder();
  const row = { key: utf8('a'), value: stored('x'), revision: 1 };
  const rows = encoded([row]);
  for (const resume of [{ key: utf8('b'), below: 7 }, undefined]) {
    builder.add(row.key, row.value, row.revision);
    expect(readExportPage(encodeExportPage(builder, resume))).toEqual({ resume, rows });
  }
  expect(() => readExportPage(new Uint8Array(9))).toThrow(ProtocolError);
  expect(() => readExportPage(new Uint8Array(20).fill(0xff))).toThrow(ProtocolError);
  const versions = { after: 2 ** 40, below: 3 };
  expect(readExportedVersions(encodeExportedVersions(versions))).toEqual(versions);
  expect(readExportedVersions(new Uint8Array(16).fill(0xff))).toBeUndefined();
});
