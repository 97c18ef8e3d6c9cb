import type { Operation } from './history.ts';

/** Operations on a name: keys are added to the keyspace that has it, which is sometimes deleted and created again. */
export type NameCall =
  | { readonly kind: 'add'; readonly key: string }
  | { readonly kind: 'list' }
  | { readonly kind: 'delete' }
  | { readonly kind: 'create' };
export type NameResult =
  | { readonly kind: 'added' | 'deleted' | 'created' }
  | { readonly kind: 'keys'; readonly keys: readonly string[] };

type Recorded = Operation<NameCall, NameResult>;

/** The time in which a deletion can remove keys: from its beginning until it certainly has no more effect. */
interface Deletion {
  readonly from: number;
  readonly until: number;
  /** It removed everything that existed before it began. */
  readonly done: boolean;
}

/**
 * Problems in the history of a name: a key whose addition was acknowledged exists, unless a deletion may have followed;
 * a key that existed at a deletion never returns.
 *
 * @param final the final keys, when nothing changes any more
 */
export function nameProblems(operations: readonly Recorded[], final: readonly string[]): readonly string[] {
  const problems: string[] = [];
  const deletions = collectDeletions(operations);
  const adds = new Map<string, Recorded>();
  for (const add of operations) if (add.call.kind === 'add') adds.set(add.call.key, add);
  const polls = operations.flatMap(({ result, invoked, completed }) =>
    result?.kind === 'keys' ? [{ keys: new Set(result.keys), invoked, completed }] : [],
  );
  const last = {
    keys: new Set(final),
    invoked: Number.POSITIVE_INFINITY,
    completed: Number.POSITIVE_INFINITY,
  };
  for (const { keys, invoked, completed } of [...polls, last]) {
    for (const [key, add] of adds) {
      if (keys.has(key)) {
        if (add.outcome === 'fail') problems.push(`${key} is there, its addition had failed for certain`);
        const isGone = deletions.some(
          ({ done, from, until }) => done && add.completed < from && until < invoked,
        );
        if (isGone) problems.push(`${key} is back: its keyspace was deleted`);
      } else if (add.outcome === 'ok' && add.completed < invoked) {
        const isExplained = deletions.some(({ from, until }) => add.invoked < until && from < completed);
        if (!isExplained) problems.push(`acknowledged ${key} is lost`);
      }
    }
    for (const key of keys) if (!adds.has(key)) problems.push(`${key} was never added`);
  }
  return problems;
}

/**
 * An abandoned deletion may still change the keyspace record that it has read, unless a later deletion has removed that
 * keyspace.
 */
function collectDeletions(operations: readonly Recorded[]): readonly Deletion[] {
  const deletions = operations.filter(({ call, outcome }) => call.kind === 'delete' && outcome !== 'fail');
  const done = deletions.filter(({ outcome }) => outcome === 'ok');
  return deletions.map(({ outcome, invoked: from, completed }) => {
    if (outcome === 'ok') return { from, until: completed, done: true };
    const later = done.filter(({ invoked }) => invoked > completed);
    const until = Math.min(Number.POSITIVE_INFINITY, ...later.map((deletion) => deletion.completed));
    return { from, until, done: false };
  });
}
