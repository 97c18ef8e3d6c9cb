import { compareBytes } from '@holdfast/io';
import type { RangeIndex } from '../indexes/range-index.ts';
import { keyspaceRowBounds } from '../indexes/row-bounds.ts';
import type { RangeDescriptor } from '../descriptor.ts';
import { findExcess, measureDefinitions, MERGED_INDEX_BYTES_MAX } from '../descriptor-limits.ts';
import { joinSchemas, measureSchemas } from '../schemas/range-schemas.ts';
import { joinFences } from '../write-fence.ts';
import { originsAfterMerge } from '../split/entry-space.ts';

/**
 * The range with the keys of two neighbours; undefined while an index is not complete in both.
 *
 * @param revision of the merge: above all earlier ones of both
 */
export function joinRanges(
  left: RangeDescriptor,
  right: RangeDescriptor,
  revision: number,
): RangeDescriptor | undefined {
  const indexes = joinIndexes(left, right);
  if (indexes === undefined) return undefined;
  const [less, more] = [left.generation, right.generation].sort((a, b) => a - b);
  const closed = left.closed.union(right.closed);
  const droppedIndexId = Math.max(left.droppedIndexId ?? 0, right.droppedIndexId ?? 0);
  return {
    ...left,
    ...(droppedIndexId > 0 && { droppedIndexId }),
    end: right.end,
    generation: more + 1,
    absorbed: (left.absorbed ?? 0) + (right.absorbed ?? 0) + less,
    confRevision: Math.max(left.confRevision, right.confRevision),
    closed,
    fences: joinFences([left, right], closed),
    schemas: joinSchemas(left.schemas, right.schemas, (keyspace) => closed.has(keyspace)),
    merging: undefined,
    ...originsAfterMerge(left, right, indexes, revision),
  };
}

/** Whether one log entry can describe the right range, and one descriptor can have the lists of both. */
export function fitTogether(left: RangeDescriptor, right: RangeDescriptor): boolean {
  if (measureDefinitions(right.indexes) + measureSchemas(right.schemas) > MERGED_INDEX_BYTES_MAX)
    return false;
  const joined = joinRanges(left, right, 0);
  return joined === undefined || findExcess(left, joined) === undefined;
}

/** An index of a keyspace in both ranges must have the entries of both. */
function joinIndexes(left: RangeDescriptor, right: RangeDescriptor): readonly RangeIndex[] | undefined {
  const all = new Map(left.indexes.map((index) => [index.id, index]));
  for (const index of right.indexes) {
    const twin = all.get(index.id);
    const rows = index.rows + (twin?.rows ?? 0);
    const completeAt = Math.max(index.completeAt, twin?.completeAt ?? 0);
    all.set(index.id, { ...index, rows, completeAt });
  }
  const isComplete = ({ id, keyspace, state }: RangeIndex): boolean =>
    state === 'ready' &&
    [left, right].every((range) => !hasRows(range, keyspace) || range.indexes.some((own) => own.id === id));
  const indexes = [...all.values()];
  return [...left.indexes, ...right.indexes].every(isComplete) ? indexes : undefined;
}

function hasRows(range: RangeDescriptor, keyspace: number): boolean {
  const { start, end } = keyspaceRowBounds(range, keyspace);
  return compareBytes(start, end) < 0;
}
