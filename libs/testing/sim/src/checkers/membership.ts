import type { Operation } from './history.ts';

export type MembershipCall =
  /** Begins a change and waits for its end. */
  | { readonly kind: 'change'; readonly add: readonly number[]; readonly remove: readonly number[] }
  /** Cancels the current change. */
  | { readonly kind: 'take back' }
  /** Reads the members of the cluster. */
  | { readonly kind: 'look' };

export type MembershipResult =
  | { readonly kind: 'done' }
  /** The change began, but its end was not observed. */
  | { readonly kind: 'begun' }
  /** Another change was in progress, or the change was invalid. */
  | { readonly kind: 'refused' }
  | { readonly kind: 'members'; readonly ids: readonly number[] };

type Recorded = Operation<MembershipCall, MembershipResult>;

/**
 * Problems in the history of a cluster's members, given the final members. A node that was added and not removed is a
 * member, a removed node never returns, and every member was requested.
 */
export function membershipProblems(
  founders: readonly number[],
  operations: readonly Recorded[],
  final: readonly number[],
): readonly string[] {
  const changes = operations.flatMap(toChanges);
  const undone = operations.filter(({ call }) => call.kind === 'take back');
  const problemsAt = (ids: readonly number[], from: number, to: number): readonly string[] => {
    const present = new Set(ids);
    const asked = new Set(founders);
    const problems: string[] = [];
    const settledBefore = changes.filter(({ done }) => done < from);
    for (const { add, begun } of changes) if (begun < to) for (const id of add) asked.add(id);
    for (const id of present)
      if (!asked.has(id)) problems.push(`node ${id} is a member, but was never added`);
    for (const { remove } of settledBefore) {
      for (const id of remove) if (present.has(id)) problems.push(`node ${id} is a member, it was taken out`);
    }
    const added = [
      ...founders.map((id) => ({ id, done: 0 })),
      ...settledBefore.flatMap(({ add, done }) => add.map((id) => ({ id, done }))),
    ];
    for (const { id, done } of added) {
      const mayBeGone =
        changes.some(({ remove, begun }) => begun < to && remove.includes(id)) ||
        undone.some(({ invoked, completed }) => completed > done && invoked < done);
      if (!present.has(id) && !mayBeGone) problems.push(`node ${id} is not a member, but was never removed`);
    }
    return problems;
  };
  const polls = operations.flatMap(({ result, invoked, completed }) =>
    result?.kind === 'members' ? problemsAt(result.ids, invoked, completed) : [],
  );
  const end = Number.POSITIVE_INFINITY;
  return [...polls, ...problemsAt(final, end, end).map((problem) => `in the end ${problem}`)];
}

interface Change {
  readonly add: readonly number[];
  readonly remove: readonly number[];
  readonly begun: number;
  /** When it had certainly ended; infinite when that is unknown. */
  readonly done: number;
}

/** Changes that may have happened. */
function toChanges({ call, result, outcome, invoked, completed }: Recorded): readonly Change[] {
  if (call.kind !== 'change' || outcome === 'fail' || result?.kind === 'refused') return [];
  const done = result?.kind === 'done' ? completed : Number.POSITIVE_INFINITY;
  return [{ add: call.add, remove: call.remove, begun: invoked, done }];
}
