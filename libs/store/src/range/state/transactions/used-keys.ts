import { intersectSpans, joinSpans } from '@holdfast/index';
import { BytesMap, compareBytes, countWhile, type KeyInterval, maxKey, minKey, overlaps } from '@holdfast/io';
import { allSteps, type ReadSpan } from '@holdfast/wire';
import { dataKey, decodeKeyspaceId } from '../../../base/tree-keys.ts';
import { isChange, type MutationKind } from '../../../log/commands/command.ts';

/** The entries of an index that a check has read. */
export interface IndexIntervals {
  /** The id of the index. */
  readonly index: number;
  /** Tree keys. The entries of other rows do not count, so that none of a hidden row does (ADR 0117). */
  readonly rows: KeyInterval;
  /** Of the entries: in order, without overlaps. */
  readonly spans: readonly KeyInterval[];
}

/** What the checks of scans and statements depend on. */
export interface UsedIntervals {
  /** Of tree keys. */
  readonly intervals: readonly KeyInterval[];
  readonly entries: readonly IndexIntervals[];
}

/** What a transaction uses in one range, and therefore locks until it is decided. */
export interface UsedKeys extends UsedIntervals {
  /** Keys that it only reads or checks. */
  readonly reads: readonly Uint8Array[];
  readonly writes: readonly Uint8Array[];
}

export const NO_KEYS: UsedKeys = { reads: [], intervals: [], entries: [], writes: [] };

interface UsingStep {
  readonly kind: MutationKind;
  readonly key: Uint8Array;
  readonly compared?: UsedIntervals | undefined;
}

/** The keys that a mutation reads and writes, each once, and the intervals that it has compared. */
export function usedKeys(
  unit: Readonly<Record<'checks' | 'success' | 'failure', readonly UsingStep[]>>,
): UsedKeys {
  const reads: Uint8Array[] = [];
  const writes: Uint8Array[] = [];
  const compared: UsedKeys[] = [];
  for (const { kind, key } of allSteps(unit)) (isChange(kind) ? writes : reads).push(key);
  for (const check of unit.checks) {
    if (check.compared === undefined) reads.push(check.key);
    else compared.push({ ...NO_KEYS, ...check.compared });
  }
  return joinUsedKeys([{ ...NO_KEYS, reads, writes }, ...compared]);
}

/** Each key once: among the writes if any of the parts writes it. */
export function joinUsedKeys(parts: readonly UsedKeys[]): UsedKeys {
  const [read, written] = [new BytesMap<Uint8Array>(), new BytesMap<Uint8Array>()];
  const intervals: KeyInterval[] = [];
  const entries: IndexIntervals[] = [];
  for (const { writes } of parts) for (const key of writes) written.set(key, key);
  for (const part of parts) {
    for (const key of part.reads) if (!written.has(key)) read.set(key, key);
    for (const interval of part.intervals) intervals.push(interval);
    for (const ofIndex of part.entries) entries.push(ofIndex);
  }
  return { reads: read.values(), intervals, entries, writes: written.values() };
}

/**
 * What one check depends on: at most one interval of keys, and the entries that it reads in each index.
 *
 * @param rows the tree keys of its rows
 * @param spans those of a statement; undefined: it reads all the rows
 */
export function toUsedIntervals(rows: KeyInterval, spans: readonly ReadSpan[] | undefined): UsedIntervals {
  if (spans === undefined) return { intervals: [rows], entries: [] };
  const keyspace = decodeKeyspaceId(rows.start);
  const intervals: KeyInterval[] = [];
  const entries: IndexIntervals[] = [];
  const nonEmpty = spans.filter(({ start, end }) => compareBytes(start, end) < 0);
  for (const [index, read] of Map.groupBy(nonEmpty, (span) => span.index)) {
    if (index !== undefined) {
      entries.push({ index, rows, spans: joinSpans(read) });
      continue;
    }
    const start = dataKey(keyspace, read.map((span) => span.start).reduce(minKey));
    const end = dataKey(keyspace, read.map((span) => span.end).reduce(maxKey));
    const keys = intersectSpans(rows, { start, end });
    if (keys !== undefined) intervals.push(keys);
  }
  return { intervals, entries };
}

/** With the keys of all rows that could have an entry in its intervals of indexes, in place of those. */
export function widen(used: UsedKeys): UsedKeys {
  if (used.entries.length === 0) return used;
  return { ...used, intervals: [...used.intervals, ...used.entries.map(({ rows }) => rows)], entries: [] };
}

/** Whether both have read some of the same keys or entries in intervals. */
export function shareIntervals(a: UsedIntervals, b: UsedIntervals): boolean {
  const shareEntries = (one: IndexIntervals, other: IndexIntervals): boolean =>
    one.index === other.index &&
    overlaps(one.rows, other.rows) &&
    one.spans.some((span) => {
      const next = findSpanAfter(other, span.start);
      return next !== undefined && overlaps(next, span);
    });
  return (
    a.intervals.some((one) => b.intervals.some((other) => overlaps(one, other))) ||
    a.entries.some((one) => b.entries.some((other) => shareEntries(one, other)))
  );
}

/** The first span that ends after the entry. */
export function findSpanAfter({ spans }: IndexIntervals, entry: Uint8Array): KeyInterval | undefined {
  return spans.at(countWhile(spans, ({ end }) => compareBytes(end, entry) <= 0));
}
