import type { Change, ChangeRecord } from '@holdfast/transport';

/** One source of changes, in the order of their revisions. */
export interface Source {
  readonly queue: ChangeRecord[];
  /** No further changes at or below this revision; 0 = unknown. */
  readonly progress: number;
}

/** A change for the application, with its source. */
export interface Delivered<S extends Source> extends Change {
  readonly source: S;
}

/**
 * Removes the changes that can be delivered: all up to the revision that every source has closed, in the order of
 * revisions, each with the revision to resume from.
 *
 * @param reported the previous closed revision
 * @returns the changes and the closed revision; undefined while a source has no progress
 */
export function mergeChanges<S extends Source>(
  sources: Iterable<S>,
  told: number,
): { readonly changes: readonly Delivered<S>[]; readonly closed: number } | undefined {
  let closed = Number.MAX_SAFE_INTEGER;
  const all = [...sources];
  for (const { progress } of all) closed = Math.min(closed, progress);
  if (all.length === 0 || closed === 0) return undefined;
  const due: { readonly record: ChangeRecord; readonly source: S }[] = [];
  for (const source of all) {
    const { queue } = source;
    let count = 0;
    while (count < queue.length && queue[count].revision <= closed) count++;
    for (const record of queue.splice(0, count)) due.push({ record, source });
  }
  // Stable sort: changes of one key have one source and stay in order.
  if (all.length > 1) due.sort((a, b) => a.record.revision - b.record.revision);
  let complete = told;
  const changes = due.map(({ record, source }, i): Delivered<S> => {
    const isLast = i + 1 === due.length || due[i + 1].record.revision !== record.revision;
    if (isLast) complete = record.revision;
    return { record, source, resume: complete };
  });
  return { changes, closed };
}
