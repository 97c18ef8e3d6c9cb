import { compareBytes, EMPTY_BYTES, equalBytes, type KeyInterval, type RangeId } from '@holdfast/io';
import type { RangeIndex } from '../indexes/range-index.ts';
import { keyspaceRowBounds } from '../indexes/row-bounds.ts';
import type { RangeDescriptor } from '../descriptor.ts';
import {
  endOfExpiryKeys,
  isDataKey,
  decodeKeyspaceId,
  localKeys,
  decodeUserKey,
} from '../../../base/tree-keys.ts';
import { schemasWithin } from '../schemas/range-schemas.ts';
import { originsAfter } from './entry-space.ts';
import type { SplitStep } from '../../../log/commands/splitting.ts';

/** The descriptor after a step of a split; undefined: the step has no effect. */
export function splitBy(
  descriptor: RangeDescriptor,
  key: Uint8Array,
  step: SplitStep,
): RangeDescriptor | undefined {
  const { start, end, splitting, restoring, foreignFrom, merging } = descriptor;
  if (restoring !== undefined || merging !== undefined) return undefined;
  if (step.kind === 'trim') {
    const isDone = foreignFrom === undefined || compareBytes(step.end, foreignFrom) <= 0;
    if (step.end.length > 0 && isDone) return undefined;
    return { ...descriptor, foreignFrom: step.end.length === 0 ? undefined : step.end };
  }
  const isInside = compareBytes(start, key) < 0 && compareBytes(key, end) < 0;
  // A former leader may have requested another split, or a step that is already done.
  const isOther =
    splitting !== undefined && !(splitting.right === step.right && equalBytes(splitting.key, key));
  if (!isInside || isOther) return undefined;
  if (step.kind === 'divide') return leftHalf(descriptor, key, step.isMergeable);
  if (splitting !== undefined && compareBytes(step.end, splitting.copied) <= 0) return undefined;
  const { right, end: copied, isMergeable } = step;
  const next = { right, key: key.slice(), copied, ...(isMergeable && { isMergeable }) };
  return { ...descriptor, splitting: next };
}

/** @param isMergeable a merge of what is left has to move its local keys only */
function leftHalf(descriptor: RangeDescriptor, key: Uint8Array, isMergeable: boolean): RangeDescriptor {
  const { id, indexes } = descriptor;
  const bounds = { start: descriptor.start, end: key.slice() };
  return {
    ...descriptor,
    ...bounds,
    generation: descriptor.generation + 1,
    indexes: indexesWithin(indexes, bounds),
    schemas: schemasWithin(descriptor.schemas, bounds),
    splitting: undefined,
    // Index entries of the right half are removed later. Its other local keys expire, or are removed, too.
    foreignFrom: isMergeable ? localKeys(id).start : indexes.length === 0 ? undefined : endOfExpiryKeys(id),
  };
}

/**
 * The range that begins at `key` when `descriptor` is divided there at `revision`. It has the same members, indexes and
 * closed ids.
 *
 * @param isMergeable the cluster may undo it
 */
export function rightHalf(
  descriptor: RangeDescriptor,
  key: Uint8Array,
  id: RangeId,
  revision: number,
  isMergeable = false,
): RangeDescriptor {
  const bounds = { start: key.slice(), end: descriptor.end };
  const left = new Set(
    indexesWithin(descriptor.indexes, { start: descriptor.start, end: key }).map((one) => one.id),
  );
  const indexes = indexesWithin(descriptor.indexes, bounds).map((index) => ({
    ...index,
    // The progress of a build is the sum over all ranges, so only one half keeps the count.
    rows: left.has(index.id) ? 0 : index.rows,
    // Entries that were copied before the index was dropped are removed from the first one on.
    next: index.state === 'dropping' ? EMPTY_BYTES : index.next,
  }));
  return {
    ...descriptor,
    ...bounds,
    id,
    generation: descriptor.generation + 1,
    ...originsAfter(descriptor, indexes, revision),
    schemas: schemasWithin(descriptor.schemas, bounds),
    splitting: undefined,
    foreignFrom: undefined,
    isMergeable: isMergeable ? true : undefined,
    absorbed: undefined,
    splitEntries: undefined,
  };
}

/** The indexes of the keyspaces in `bounds`. The progress of a build stays inside them. */
function indexesWithin(indexes: readonly RangeIndex[], bounds: KeyInterval): readonly RangeIndex[] {
  return indexes.flatMap((index) => {
    const { keyspace, state, next } = index;
    const { start, end } = keyspaceRowBounds(bounds, keyspace);
    if (compareBytes(start, end) >= 0) return [];
    if (state !== 'building' && state !== 'claiming') return [index];
    const first = decodeUserKey(start);
    const isLast = isDataKey(end) && decodeKeyspaceId(end) === keyspace;
    if (compareBytes(next, first) < 0) return [{ ...index, next: first.slice() }];
    return isLast && compareBytes(next, decodeUserKey(end)) > 0
      ? [{ ...index, next: decodeUserKey(end).slice() }]
      : [index];
  });
}
