import type { Entry, Read, ReadObservation } from '../history.ts';
import { list } from '../reference/listing.ts';
import { isUnordered, select } from '../reference/statement.ts';
import type { Snapshot } from '../reference/versioned-map.ts';
import { keysIn, type RowKey } from '../schema.ts';
import { violation } from './compare.ts';
import type { Timeline } from './timeline.ts';
import { canonical } from '../canonical.ts';

/** Lines of each kind in the report of a wrong answer. */
const DIFFERENCES_MAX = 8;

/**
 * Checks that a read shows the model at one revision: the one that it requested or that its response names, or else any
 * one that its consistency level allows.
 *
 * @throws Violation
 */
export function checkRead(timeline: Timeline, entry: Entry<ReadObservation>): void {
  const { read, freshness, startMs, endMs } = entry;
  const keys = keysRead(read);
  const request = { ...entry, answer: undefined };
  const revision = freshness.revision ?? entry.revision;
  if (entry.revision !== undefined && entry.revision !== revision) {
    throw violation('read-revision', 'The response names another revision than the request.', { request });
  }
  if (freshness.revision === undefined && revision !== undefined) {
    const floor = timeline.floor(keys, startMs, freshness);
    if (revision < floor)
      throw violation('stale-read', 'A read is older than its level allows.', { request, floor });
  }
  const isStrong = freshness.revision === undefined && (freshness.consistency ?? 'strong') === 'strong';
  const view = { startMs: isStrong ? startMs : 0, endMs };
  const actual = toLines(read, entry.answer);
  let closest:
    | { readonly at: number; readonly predicted: readonly string[]; readonly distance: number }
    | undefined;
  for (const at of revision === undefined ? timeline.revisionsDuring(keys, entry, freshness) : [revision]) {
    for (const snapshot of timeline.snapshots(keys, at, view)) {
      const predicted = toLines(read, predict(snapshot, read));
      if (predicted.length === actual.length && predicted.every((line, i) => line === actual[i])) return;
      const distance = without(predicted, actual).length + without(actual, predicted).length;
      if (closest === undefined || distance < closest.distance) closest = { at, predicted, distance };
    }
  }
  const { at, predicted = [] } = closest ?? {};
  const first = actual.findIndex((line, i) => line !== predicted[i]);
  throw violation(`wrong-${read.kind}`, 'No state that the read may show gives its answer.', {
    request,
    'closest revision': at,
    'rows returned and predicted': [actual.length, predicted.length],
    ...(closest?.distance === 0 && {
      'returned out of order': actual.slice(first, first + DIFFERENCES_MAX).map(parse),
      'predicted in their place': predicted.slice(first, first + DIFFERENCES_MAX).map(parse),
    }),
    missing: without(predicted, actual).slice(0, DIFFERENCES_MAX).map(parse),
    unexpected: without(actual, predicted).slice(0, DIFFERENCES_MAX).map(parse),
  });
}

function keysRead(read: Read): readonly RowKey[] {
  return 'key' in read ? [read] : keysIn(read);
}

function predict(snapshot: Snapshot, read: Read): unknown {
  switch (read.kind) {
    case 'get':
      return snapshot(read) ?? null;
    case 'head':
      return snapshot(read)?.revision ?? 0;
    case 'scan':
      return list(snapshot, read).map((row) =>
        read.keysOnly === true ? { key: row.key, revision: row.revision } : row,
      );
    case 'count':
      return list(snapshot, read).length;
    case 'select':
      return select(snapshot, read);
    case 'restored':
      // Restored rows get new revisions.
      return list(snapshot, read).map((row) => ({ ...row, revision: undefined }));
  }
}

/** One line for each row of an answer; sorted where the order of the rows is not defined. */
function toLines(read: Read, answer: unknown): readonly string[] {
  const lines = (Array.isArray(answer) ? answer : [answer]).map(canonical);
  return read.kind === 'select' && isUnordered(read) ? lines.sort() : lines;
}

/** The difference of two multisets. */
function without(lines: readonly string[], others: readonly string[]): readonly string[] {
  const left = Map.groupBy(others, (line) => line);
  return lines.filter((line) => left.get(line)?.pop() === undefined);
}

const parse = (line: string): unknown => JSON.parse(line);
