import type { AbortSignalLike } from '@holdfast/client';
import { STORED_ROWS_BYTES_TARGET, StoredRowsBuilder } from '@holdfast/wire';
import { countOf } from '../cluster/exported.ts';
import { PART_ROW_BYTES } from '../create-backup.ts';
import { partsOf, randomHex } from '../format/backup-id.ts';
import {
  encodeManifest,
  type Manifest,
  manifestName,
  type PartRecord,
  totalsOf,
} from '../format/manifest.ts';
import { encodeBlock, partHead } from '../format/part.ts';
import { readManifest } from '../format/read-manifests.ts';
import { blocksOf, firstOf, VersionStream } from '../format/row-stream.ts';
import { newSegment, type Segment } from '../format/segment-id.ts';
import { writeObject } from '../objects/whole-objects.ts';
import type { BackupWorld } from '../task.ts';

type Signal = AbortSignalLike | undefined;

/** Writes one segment with all versions of adjacent ones, which can then be deleted. */
export async function mergeSegments(
  world: BackupWorld,
  inputs: readonly Segment[],
  signal: Signal,
): Promise<void> {
  const manifests: Manifest[] = [];
  for (const { id } of inputs) manifests.push(await readManifest(world, id, signal));
  const last = manifests[manifests.length - 1];
  const segment = newSegment({ ...last, after: inputs[0].after }, randomHex(world.random, 6));
  const parts: PartRecord[] = [];
  const keyspaces = new Set(manifests.flatMap((manifest) => manifest.parts.map(({ keyspace }) => keyspace)));
  for (const keyspace of keyspaces) {
    const sources = manifests.toReversed().map((manifest) => blocksOf(world, manifest, keyspace, signal));
    const blocks = keyspace === undefined ? concatenated(sources) : merged(sources);
    try {
      for (let first = await blocks.next(); first.done !== true; first = await blocks.next()) {
        const name = `${partsOf(segment.id)}${parts.length + 1}`;
        parts.push({ ...(await writePart(world, name, first.value, blocks, signal)), keyspace });
      }
    } finally {
      await blocks.return(undefined);
    }
  }
  const manifest = { ...last, ...segment, ...totalsOf(parts), parts };
  await writeObject(world.objects, manifestName(segment.id), encodeManifest(manifest, world), signal);
}

/** Records of idempotency keys are restored in any order. */
async function* concatenated(sources: readonly AsyncIterable<Uint8Array>[]): AsyncGenerator<Uint8Array> {
  for (const source of sources) yield* source;
}

/** @param sources the latest first, so that the versions of a key stay in the order from new to old */
async function* merged(sources: readonly AsyncIterator<Uint8Array>[]): AsyncGenerator<Uint8Array> {
  const streams = sources.map((source) => new VersionStream(source));
  try {
    await Promise.all(streams.map(async (stream) => stream.next()));
    const rows = new StoredRowsBuilder();
    for (let stream = firstOf(streams); stream !== undefined; stream = firstOf(streams)) {
      const { key, value, isValue, revision } = stream.row;
      rows.add(key, isValue ? value : undefined, revision);
      if (rows.byteLength >= STORED_ROWS_BYTES_TARGET) {
        yield rows.bytes.slice();
        rows.reset();
      }
      const moved = stream.next();
      if (moved !== undefined) await moved;
    }
    if (rows.count > 0) yield rows.bytes;
  } finally {
    for (const stream of streams) stream.close();
  }
}

/** Takes blocks from `rest` until the part is full. */
async function writePart(
  world: BackupWorld,
  name: string,
  first: Uint8Array,
  rest: AsyncIterator<Uint8Array, unknown>,
  signal: Signal,
): Promise<PartRecord> {
  const hash = world.codec.hash();
  let [bytes, rows, rowBytes] = [0, 0, 0];
  const seen = (chunk: Uint8Array): Uint8Array => {
    hash.update(chunk);
    bytes += chunk.length;
    return chunk;
  };
  const content = async function* (): AsyncGenerator<Uint8Array> {
    yield seen(partHead());
    for (let [block, index] = [first, 0]; ; index++) {
      const count = countOf(block);
      rows += count;
      rowBytes += block.length;
      yield seen(await encodeBlock(world, name, index, { rows: block, count }));
      if (rowBytes >= PART_ROW_BYTES) return;
      const next = await rest.next();
      if (next.done === true) return;
      block = next.value;
    }
  };
  await world.objects.put(name, content(), signal);
  return { name, bytes, sha256: hash.digest(), rows, rowBytes };
}
