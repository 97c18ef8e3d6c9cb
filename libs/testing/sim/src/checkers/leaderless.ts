import type { Operation } from './history.ts';

/** Levels by number of replicas. */
export type CalledLevel = 'one' | 'quorum' | 'all';

export type LeaderlessCall =
  | { readonly kind: 'put'; readonly value: string; readonly level: CalledLevel }
  | { readonly kind: 'delete'; readonly level: CalledLevel }
  | { readonly kind: 'get'; readonly level: CalledLevel };

export interface LeaderlessResult {
  /** Of the write, or of the value; 0: the key has none. */
  readonly revision: number;
  readonly value: string | undefined;
}

type Recorded = Operation<LeaderlessCall, LeaderlessResult>;

/**
 * The promises of a leaderless keyspace, after all replicas have become equal:
 *
 * - a revision belongs to one write, whichever replica has assigned it;
 * - what two quorums have confirmed does not go back: a read sees every write and every read before it, or later ones;
 * - the last version is at or above every acknowledged write, so none is lost and no deleted value comes back.
 *
 * @param last the last revision of each key; a missing key was deleted, and the record of that is gone
 * @param isDiskLost a replica has lost its data: only writes of a quorum are safe
 */
export function leaderlessProblems(
  operations: readonly Recorded[],
  last: ReadonlyMap<string, number>,
  isDiskLost: boolean,
): readonly string[] {
  return [
    ...sharedRevisions(operations),
    ...wentBack(operations),
    ...lostWrites(operations, last, isDiskLost),
  ];
}

function sharedRevisions(operations: readonly Recorded[]): readonly string[] {
  const values = new Map<string, string | undefined>();
  return operations.flatMap((operation) => {
    const { key, call, result } = operation;
    if (result === undefined || result.revision === 0) return [];
    const value = call.kind === 'put' ? call.value : result.value;
    const name = `${key}@${result.revision}`;
    if (values.has(name) && values.get(name) !== value)
      return [`two versions have the revision of ${JSON.stringify(operation)}: ${values.get(name)}`];
    values.set(name, value);
    return [];
  });
}

function wentBack(operations: readonly Recorded[]): readonly string[] {
  const isQuorum = ({ call, outcome }: Recorded): boolean => outcome === 'ok' && call.level !== 'one';
  const confirmed = operations.filter(isQuorum);
  return confirmed.flatMap((read) => {
    if (read.call.kind !== 'get') return [];
    const { revision = 0 } = read.result ?? {};
    const before = confirmed.filter(({ key, completed }) => key === read.key && completed < read.invoked);
    const floor = before.reduce((highest, { result }) => Math.max(highest, result?.revision ?? 0), 0);
    if (revision >= floor || (revision === 0 && mayBeDeleted(operations, read.key, read.completed)))
      return [];
    return [`${JSON.stringify(read)} is behind revision ${floor}`];
  });
}

function lostWrites(
  operations: readonly Recorded[],
  last: ReadonlyMap<string, number>,
  isDiskLost: boolean,
): readonly string[] {
  const keys = new Set(operations.map(({ key }) => key));
  return [...keys].flatMap((key) => {
    let latest: Recorded | undefined;
    for (const operation of operations) {
      const { call, outcome, result } = operation;
      if (operation.key !== key || outcome !== 'ok' || call.kind === 'get') continue;
      if (isDiskLost && call.level === 'one') continue;
      if ((result?.revision ?? 0) > (latest?.result?.revision ?? 0)) latest = operation;
    }
    if (latest === undefined) return [];
    const found = last.get(key);
    if (found === undefined) {
      const isExplained =
        latest.call.kind === 'delete' || mayBeDeleted(operations, key, Number.POSITIVE_INFINITY);
      return isExplained ? [] : [`${key} is gone after ${JSON.stringify(latest)}`];
    }
    if (found >= (latest.result?.revision ?? 0)) return [];
    return [`${key} has revision ${found} after ${JSON.stringify(latest)}`];
  });
}

/** Whether a deletion has begun by then that may have been applied. */
function mayBeDeleted(operations: readonly Recorded[], key: string, by: number): boolean {
  return operations.some(
    (operation) =>
      operation.key === key &&
      operation.call.kind === 'delete' &&
      operation.outcome !== 'fail' &&
      operation.invoked < by,
  );
}
