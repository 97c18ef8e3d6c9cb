import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { concatBytes, utf8 } from '@holdfast/io';
import { StoredRowsBuilder } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import { backupWorld } from '../platform/backup-world.ts';
import { decodeManifest, deriveKeyId, encodeManifest, type Manifest } from './manifest.ts';
import { encodeBlock, partHead, readBlocks } from './part.ts';

const TESTDATA = new URL('../../testdata/', import.meta.url);
const PART = 'parts/backup.1-1';
const PLACE = 'manifests/backup';
const MANIFEST: Manifest = {
  id: 'backup',
  createdAtMs: 1,
  revision: 2,
  after: 0,
  base: undefined,
  cluster: 'ab',
  identity: 'ef',
  rows: 2,
  bytes: 4,
  storedBytes: 5,
  encrypted: false,
  compression: 'zstd',
  parts: [{ name: PART, bytes: 5, sha256: 'cd', rows: 2, rowBytes: 4, keyspace: 1 }],
};

/** The content of a golden file. `UPDATE=1` writes missing files, and never changes existing ones. */
function golden(name: string, written: Uint8Array): Uint8Array {
  const file = new URL(name, TESTDATA);
  if (process.env['UPDATE'] === '1' && !existsSync(file)) {
    mkdirSync(TESTDATA, { recursive: true });
    writeFileSync(file, written);
  }
  return Uint8Array.from(readFileSync(file));
}

async function* streamed(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield await Promise.resolve(bytes);
}

describe.each([
  ['plain', undefined],
  ['encrypted', new Uint8Array(32).fill(5)],
])('a %s backup of format version 2', (name, key) => {
  const codec = backupWorld(undefined as never, undefined as never, key && [key]);

  it('has a manifest that is read and written as it was', () => {
    const manifest = { ...MANIFEST, encrypted: key !== undefined, keyId: deriveKeyId(codec) };
    const written = encodeManifest(manifest, codec);
    const bytes = golden(`manifest-v2-${name}.txt`, written);
    expect(decodeManifest(PLACE, bytes, codec)).toEqual(manifest);
    expect(written).toEqual(bytes);
  });

  // The written bytes are not compared: they depend on the release of the compressor, and on a random nonce.
  it('has parts that are read as they were', async () => {
    const builder = new StoredRowsBuilder();
    builder.add(utf8('a'), Uint8Array.of(0, 0, 1), 1);
    builder.add(utf8('b'), Uint8Array.of(0, 0, 2), 2);
    const block = await encodeBlock(codec, PART, 0, { rows: builder.bytes, count: builder.count });
    const bytes = golden(`part-v1-${name}.bin`, concatBytes([partHead(), block]));
    const rows: number[] = [];
    for await (const read of readBlocks(codec, PART, streamed(bytes))) rows.push(...(await read.rows));
    expect(rows).toEqual([...builder.bytes]);
  });
});

it('a backup of an older format is refused, and not taken for a damaged one', () => {
  const codec = backupWorld(undefined as never, undefined as never);
  const bytes = readFileSync(new URL('manifest-v1-plain.txt', TESTDATA));
  expect(() => decodeManifest(PLACE, bytes, codec)).toThrow(
    expect.objectContaining({ code: 'HF_UNSUPPORTED' }),
  );
});
