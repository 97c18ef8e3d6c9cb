import type { Operation } from './history.ts';
import type { CalledLevel } from './leaderless.ts';

/** Writes name the values that their client had read. */
export type ConcurrentCall =
  | {
      readonly kind: 'put';
      readonly value: string;
      readonly replaces: readonly string[];
      readonly level: CalledLevel;
    }
  | { readonly kind: 'delete'; readonly replaces: readonly string[]; readonly level: CalledLevel }
  | { readonly kind: 'get'; readonly level: CalledLevel };

export interface ConcurrentResult {
  /** Of a read. */
  readonly values?: readonly string[];
  /** The client has sent the write more than once, so that a replica can have it beside its replacement. */
  readonly isRepeated?: boolean;
}

/**
 * The promises of a leaderless keyspace that keeps concurrent values, each written once, after all replicas have become equal:
 *
 * - an acknowledged value is there unless a write has replaced it whose client had read it;
 * - a value that an acknowledged write has replaced is gone.
 *
 * @param last the remaining values of each key
 * @param isDiskLost a replica has lost its data: only writes of a quorum are safe
 */
export function concurrentProblems(
  operations: readonly Operation<ConcurrentCall, ConcurrentResult>[],
  last: ReadonlyMap<string, readonly string[]>,
  isDiskLost: boolean,
): readonly string[] {
  return operations.flatMap((operation) => {
    const { key, call, outcome, result } = operation;
    if (call.kind !== 'put' || outcome !== 'ok') return [];
    const replacing = operations.filter(
      (other) => other.call.kind !== 'get' && other.key === key && other.call.replaces.includes(call.value),
    );
    const isSafe = ({ call: { level } }: typeof operation): boolean => !isDiskLost || level !== 'one';
    const isThere = last.get(key)?.includes(call.value) === true;
    const mayBeGone = replacing.some((other) => other.outcome !== 'fail');
    if (!isThere && !mayBeGone && isSafe(operation)) return [`${JSON.stringify(operation)} is lost`];
    const isReplaced = replacing.some((other) => other.outcome === 'ok' && isSafe(other));
    return isThere && isReplaced && result?.isRepeated !== true
      ? [`${JSON.stringify(operation)} is back`]
      : [];
  });
}
