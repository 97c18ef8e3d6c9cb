import type { Operation } from './history.ts';

/**
 * Every key has one writer. `ttlMs` 0: no expiry. A counter keeps the time to live of the increment that created it.
 */
export type ExpiryCall =
  | { readonly kind: 'write'; readonly value: string; readonly ttlMs: number }
  | { readonly kind: 'count'; readonly ttlMs: number }
  | { readonly kind: 'delete' }
  | { readonly kind: 'read' };

export interface ExpiryResult {
  /** The value of the key, as read or written; undefined for none. */
  readonly value: string | undefined;
}

type Recorded = Operation<ExpiryCall, ExpiryResult>;

/** How much too early a value may expire: clocks run up to 1 % fast, are corrected, and differ slightly. */
const EARLY = { share: 0.05, us: 300_000 } as const;
/** How much too late a value may expire: when nodes start without a majority, the earlier clock counts. */
const LATE_US = 8_000_000;

/** The value of a key from one write on. */
interface Version {
  readonly value: string | undefined;
  readonly invoked: number;
  readonly completed: number;
  /** True time from which it may be gone, and until which it must be gone. */
  readonly endsFromUs: number;
  readonly endsByUs: number;
}

/**
 * Problems in a history by true time, whatever the clocks of the machines show: a value exists until its time is over,
 * is gone soon afterwards, and stays hidden once it was hidden. After a write with an unknown outcome the key is not
 * checked any more.
 */
export function expiryProblems(operations: readonly Recorded[]): readonly string[] {
  return [...Map.groupBy(operations, ({ key }) => key).values()].flatMap(findProblems);
}

/** Keys that had an expiring value after the last write, and no write with an unknown outcome. */
export function expiring(operations: readonly Recorded[]): ReadonlyMap<string, number> {
  const keys = new Map<string, number>();
  for (const [key, own] of Map.groupBy(operations, (operation) => operation.key)) {
    const { versions, knownUntil } = buildHistory(own, []);
    const last = versions.at(-1);
    if (last?.value === undefined || knownUntil !== Number.POSITIVE_INFINITY) continue;
    if (Number.isFinite(last.endsByUs)) keys.set(key, last.endsByUs);
  }
  return keys;
}

function buildHistory(
  operations: readonly Recorded[],
  problems: string[],
): { readonly versions: readonly Version[]; readonly knownUntil: number } {
  const versions: Version[] = [];
  for (const operation of operations) {
    const { call, outcome, invoked, completed, result, startUs, endUs } = operation;
    if (call.kind === 'read' || outcome === 'fail') continue;
    if (outcome !== 'ok') return { versions, knownUntil: invoked };
    const before = versions.at(-1);
    const value = result?.value;
    const goesOn = call.kind === 'count' && value !== '1';
    if (goesOn && (before === undefined || startUs > before.endsByUs + LATE_US))
      problems.push(`${JSON.stringify(operation)} counts on what has expired`);
    if (call.kind === 'count' && !goesOn && before?.value !== undefined && endUs < earliest(before))
      problems.push(`${JSON.stringify(operation)} begins anew too early`);
    const ttlUs = call.kind === 'delete' || call.ttlMs === 0 ? Number.POSITIVE_INFINITY : call.ttlMs * 1000;
    const ends = {
      endsFromUs: startUs + ttlUs - ttlUs * (Number.isFinite(ttlUs) ? EARLY.share : 0),
      endsByUs: endUs + ttlUs,
    };
    const { endsFromUs, endsByUs } = goesOn && before !== undefined ? before : ends;
    versions.push({ value, invoked, completed, endsFromUs, endsByUs });
  }
  return { versions, knownUntil: Number.POSITIVE_INFINITY };
}

function earliest({ endsFromUs }: Version): number {
  return endsFromUs - EARLY.us;
}

function findProblems(operations: readonly Recorded[]): readonly string[] {
  const problems: string[] = [];
  const { versions, knownUntil } = buildHistory(operations, problems);
  /** The first read that did not find each version. */
  const hidden = new Map<Version, Recorded>();
  const reads = operations.filter(
    ({ call, outcome, completed }) => call.kind === 'read' && outcome === 'ok' && completed < knownUntil,
  );
  for (const read of reads) {
    const last = versions.findLastIndex(({ completed }) => completed < read.invoked);
    const possible = versions.slice(Math.max(0, last)).filter(({ invoked }) => invoked < read.completed);
    const value = read.result?.value;
    if (value === undefined) {
      const mayBeAbsent =
        last < 0 ||
        possible.some((version) => version.value === undefined || read.endUs >= earliest(version));
      if (!mayBeAbsent) problems.push(`${JSON.stringify(read)} finds nothing, too early`);
      const [only] = possible;
      if (possible.length === 1 && last >= 0 && !hidden.has(only)) hidden.set(only, read);
      continue;
    }
    // A counter that begins anew during the read has the same values as the one that has expired.
    const seen = possible.filter((version) => version.value === value);
    if (seen.length === 0) {
      problems.push(`${JSON.stringify(read)} sees what is not there`);
    } else if (seen.every(({ endsByUs }) => read.startUs > endsByUs + LATE_US)) {
      problems.push(`${JSON.stringify(read)} sees what has expired`);
    }
  }
  for (const [version, first] of hidden) {
    // A new counter has the same values again.
    const next = versions.find(({ value, invoked }) => value === version.value && invoked > version.invoked);
    const again = reads.find(
      ({ invoked, completed, result }) =>
        invoked > first.completed &&
        result?.value === version.value &&
        completed < (next?.invoked ?? Number.POSITIVE_INFINITY),
    );
    if (version.value !== undefined && again !== undefined)
      problems.push(`${JSON.stringify(again)} after ${JSON.stringify(first)}`);
  }
  return problems;
}
