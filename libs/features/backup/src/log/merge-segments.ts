import type { AbortSignalLike } from '@holdfast/client';
import { randomHex } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { countRows } from '../cluster/exported.ts';
import { partsPrefix } from '../format/backup-id.ts';
import {
  canRead,
  deriveKeyId,
  encodeManifest,
  type Manifest,
  manifestName,
  type PartRecord,
  sumTotals,
} from '../format/manifest.ts';
import type { RowBlock } from '../format/part.ts';
import { readManifest } from '../format/read-manifests.ts';
import { iterateBlocks, mergeVersions } from '../format/row-stream.ts';
import { newSegment, type Segment } from '../format/segment-id.ts';
import { PART_ROW_BYTES, writePart } from '../format/write-part.ts';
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
  // Their parts would look damaged.
  const locked = manifests.find(({ keyId }) => !canRead(world, keyId));
  if (locked !== undefined)
    throw new HoldfastError('HF_BAD_REQUEST', { detail: `${locked.id} is encrypted, and no key was given` });
  const last = manifests[manifests.length - 1];
  const segment = newSegment({ ...last, after: inputs[0].after }, randomHex(world.random, 6));
  const parts: PartRecord[] = [];
  const keyspaces = new Set(manifests.flatMap((manifest) => manifest.parts.map(({ keyspace }) => keyspace)));
  for (const keyspace of keyspaces) {
    const sources = manifests
      .toReversed()
      .map((manifest) => iterateBlocks(world, manifest, keyspace, signal));
    const blocks = keyspace === undefined ? concatenated(sources) : mergeVersions(sources);
    try {
      for (let first = await blocks.next(); first.done !== true; first = await blocks.next()) {
        const name = `${partsPrefix(segment.id)}${parts.length + 1}`;
        parts.push({
          ...(await writePart(world, name, blocksOfPart(first.value, blocks), signal)),
          keyspace,
        });
      }
    } finally {
      await blocks.return(undefined);
    }
  }
  const manifest = { ...last, ...segment, ...sumTotals(parts), keyId: deriveKeyId(world), parts };
  await writeObject(world.objects, manifestName(segment.id), encodeManifest(manifest, world), signal);
}

/** Records of idempotency keys are restored in any order. */
async function* concatenated(sources: readonly AsyncIterable<Uint8Array>[]): AsyncGenerator<Uint8Array> {
  for (const source of sources) yield* source;
}

/** Takes blocks from `rest` until a part is full. */
async function* blocksOfPart(
  first: Uint8Array,
  rest: AsyncIterator<Uint8Array, unknown>,
): AsyncGenerator<RowBlock> {
  for (let [rows, rowBytes] = [first, 0]; ;) {
    yield { rows, count: countRows(rows) };
    rowBytes += rows.length;
    if (rowBytes >= PART_ROW_BYTES) return;
    const next = await rest.next();
    if (next.done === true) return;
    rows = next.value;
  }
}
