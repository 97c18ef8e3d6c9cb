import { concatBytes, Prng, randomInteger, utf8 } from '@holdfast/io';
import { StoredRowsBuilder, StoredRowsReader } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import { backupWorld } from '../platform/backup-world.ts';
import { DamagedObjectError } from '../objects/damaged-object-error.ts';
import { decodeManifest, encodeManifest, deriveKeyId, type Manifest } from './manifest.ts';
import { encodeBlock, type PartCodec, partHead, readBlocks } from './part.ts';

const NAME = 'parts/backup.1-1';

/** The codecs of `backupWorld`, without its other parts. */
function codecWith(key?: Uint8Array): PartCodec {
  return backupWorld(undefined as never, undefined as never, key && [key]);
}

function blockOf(random: Prng, first: number): { readonly rows: Uint8Array; readonly count: number } {
  const builder = new StoredRowsBuilder();
  for (let i = 0; i < 20; i++) {
    const text = String(random.nextU32()).repeat(randomInteger(random, 0, 5));
    builder.add(utf8(`key-${1000 + first + i}`), Uint8Array.of(0, 0, ...utf8(text)), i + 1);
  }
  return { rows: builder.bytes.slice(), count: builder.count };
}

async function partWith(
  codec: PartCodec,
  blocks: readonly ReturnType<typeof blockOf>[],
): Promise<Uint8Array> {
  const encoded = await Promise.all(blocks.map((block, i) => encodeBlock(codec, NAME, i, block)));
  return concatBytes([partHead(), ...encoded]);
}

/** Splits the bytes at random positions. */
async function* chunksOf(bytes: Uint8Array, random: Prng): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length;) {
    const end = at + randomInteger(random, 1, 300);
    yield await Promise.resolve(bytes.subarray(at, end));
    at = end;
  }
}

async function read(
  codec: PartCodec,
  bytes: Uint8Array,
  random = new Prng(3),
  name = NAME,
): Promise<Uint8Array[]> {
  const blocks: Uint8Array[] = [];
  for await (const block of readBlocks(codec, name, chunksOf(bytes, random))) blocks.push(await block.rows);
  return blocks;
}

describe.each([
  ['a part', undefined],
  ['an encrypted part', new Uint8Array(32).fill(5)],
])('%s', (_, key) => {
  const codec = codecWith(key);

  it('comes back, however its bytes arrive', async () => {
    const random = new Prng(1);
    const blocks = [0, 20, 40].map((first) => blockOf(random, first));
    const part = await partWith(codec, blocks);
    for (let i = 0; i < 20; i++) {
      expect(await read(codec, part, random)).toEqual(blocks.map(({ rows }) => rows));
    }
  });

  it('is refused with any flipped bit, by name', async () => {
    const part = await partWith(codec, [blockOf(new Prng(2), 0)]);
    for (let at = 0; at < part.length; at++) {
      const damaged = part.slice();
      damaged[at] ^= 1 << (at % 8);
      const reading = read(codec, damaged);
      await expect(reading, `byte ${at}`).rejects.toThrow(DamagedObjectError);
      await expect(reading).rejects.toMatchObject({ object: NAME });
    }
  });

  it('is refused when it ends early, but between two blocks', async () => {
    const blocks = [0, 20].map((first) => blockOf(new Prng(first), first));
    const part = await partWith(codec, blocks);
    const first = (await partWith(codec, blocks.slice(0, 1))).length;
    for (let length = 0; length < part.length; length += 7) {
      // Without the manifest, a part that ends after a block is valid.
      if (length === first || length === partHead().length) continue;
      await expect(read(codec, part.subarray(0, length)), `${length}`).rejects.toThrow(DamagedObjectError);
    }
  });
});

it('an encrypted block opens with its key and at its place alone', async () => {
  const codec = codecWith(new Uint8Array(32).fill(5));
  const part = await partWith(codec, [blockOf(new Prng(1), 0)]);
  await expect(read(codecWith(new Uint8Array(32).fill(6)), part)).rejects.toThrow(
    'does not open with this key',
  );
  await expect(read(codec, part, new Prng(3), 'parts/backup.1-2')).rejects.toThrow(
    'does not open with this key',
  );
  const [rows] = await read(codec, part);
  expect(new StoredRowsReader(rows).next()).toBe(true);
});

describe('a manifest', () => {
  const PLACE = 'manifests/backup';
  const manifest: Manifest = {
    id: 'backup',
    createdAtMs: 1,
    revision: 2,
    after: 0,
    base: undefined,
    cluster: 'ab',
    identity: 'ef',
    rows: 3,
    bytes: 4,
    storedBytes: 5,
    encrypted: false,
    compression: 'zstd',
    parts: [{ name: NAME, bytes: 5, sha256: 'cd', rows: 3, rowBytes: 4, keyspace: 1 }],
  };
  const [open, sealed, other] = [undefined, 5, 6].map((fill) =>
    codecWith(fill === undefined ? undefined : new Uint8Array(32).fill(fill)),
  );

  it.each([
    ['of an open backup', open],
    ['of an encrypted one', sealed],
  ])('%s comes back, and is refused with any flipped bit', (_, codec) => {
    const written = { ...manifest, keyId: deriveKeyId(codec) };
    const bytes = encodeManifest(written, codec);
    expect(decodeManifest(PLACE, bytes, codec)).toEqual(written);
    for (let at = 0; at < bytes.length; at++) {
      const damaged = bytes.slice();
      damaged[at] ^= 1 << (at % 8);
      expect(() => decodeManifest(PLACE, damaged, codec), `byte ${at}`).toThrow(DamagedObjectError);
    }
  });

  it('that was written, changed or moved without the key is rejected with it', () => {
    const signature = 'not signed with this key';
    const original = { ...manifest, encrypted: true, keyId: deriveKeyId(sealed) };
    const signed = encodeManifest(original, sealed);
    expect(() => decodeManifest('manifests/later', signed, sealed)).toThrow(DamagedObjectError);
    expect(() => decodeManifest(PLACE, signed, other)).toThrow('is encrypted with another key');
    // The stranger can compute every checksum, but no signature.
    const changed = { ...original, parts: [], rows: 0, bytes: 0, storedBytes: 0 };
    const resigned = (text: string): Uint8Array => {
      const hash = open.codec.hash();
      hash.update(utf8(text));
      return utf8(`${text}\n${hash.digest()}\n`);
    };
    const [oldSignature] = new TextDecoder().decode(signed).trimEnd().split('\n').slice(-2);
    for (const forged of [
      encodeManifest(changed, open),
      encodeManifest(changed, other),
      resigned(`${JSON.stringify({ formatVersion: 2, ...changed }, undefined, 1)}\n${oldSignature}`),
    ]) {
      expect(decodeManifest(PLACE, forged, open).parts).toEqual([]);
      expect(() => decodeManifest(PLACE, forged, sealed)).toThrow(signature);
    }
  });
});
