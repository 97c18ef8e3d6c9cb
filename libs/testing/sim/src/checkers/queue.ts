import type { Operation } from './history.ts';

export type QueueCall =
  /** Adds all jobs at once, with names that are never reused. */
  | { readonly kind: 'add'; readonly jobs: readonly string[] }
  /** Looks for the first job or the last one. */
  | { readonly kind: 'look'; readonly last: boolean }
  | { readonly kind: 'take'; readonly job: string }
  /** Removes all jobs before this name. */
  | { readonly kind: 'clear'; readonly before: string };
export type QueueResult =
  | { readonly kind: 'done' }
  | { readonly kind: 'seen'; readonly job: string | undefined };

type Recorded = Operation<QueueCall, QueueResult>;

/** The lifetime of a job, as positions in the sequence of events. */
interface Life {
  /** It did not exist before this. */
  readonly addedFrom: number;
  /** It exists after this, unless it was removed; infinite when that is unknown. */
  readonly addedBy: number;
  /** It exists at least until this. */
  removedFrom: number;
  /** It is gone after this. */
  removedBy: number;
  takers: number;
}

/**
 * Problems in the history of a queue, given the remaining jobs. Each look also shows that all jobs before the found one
 * had not been added yet or were gone.
 */
export function queueProblems(operations: readonly Recorded[], final: readonly string[]): readonly string[] {
  const problems: string[] = [];
  const lives = collectLives(operations);
  for (const [job, { takers }] of lives) if (takers > 1) problems.push(`${job} was taken by ${takers}`);
  const left = new Set(final);
  for (const job of left) if (!lives.has(job)) problems.push(`${job} was never added`);
  for (const [job, life] of lives) {
    if (left.has(job) && life.removedBy < Number.POSITIVE_INFINITY) problems.push(`${job} is back`);
    const isSafe = life.addedBy < Number.POSITIVE_INFINITY && life.removedFrom === Number.POSITIVE_INFINITY;
    if (!left.has(job) && isSafe) problems.push(`${job} is lost`);
  }
  for (const { call, result, invoked, completed } of operations) {
    if (call.kind !== 'look' || result?.kind !== 'seen') continue;
    const { job } = result;
    const seen = job === undefined ? undefined : lives.get(job);
    if (job !== undefined && (seen === undefined || seen.addedFrom > completed || seen.removedBy < invoked))
      problems.push(`a look finds ${job}, which is not there`);
    for (const [other, life] of lives) {
      const isThere = life.addedBy < invoked && life.removedFrom > completed;
      const isNearer = job === undefined || (call.last ? other > job : other < job);
      if (isThere && isNearer) problems.push(`a look finds ${job ?? 'nothing'} and passes over ${other}`);
    }
  }
  return problems;
}

function collectLives(operations: readonly Recorded[]): ReadonlyMap<string, Life> {
  const lives = new Map<string, Life>();
  for (const { call, outcome, invoked, completed } of operations) {
    if (call.kind !== 'add' || outcome === 'fail') continue;
    for (const job of call.jobs) {
      lives.set(job, {
        addedFrom: invoked,
        addedBy: outcome === 'ok' ? completed : Number.POSITIVE_INFINITY,
        removedFrom: Number.POSITIVE_INFINITY,
        removedBy: Number.POSITIVE_INFINITY,
        takers: 0,
      });
    }
  }
  for (const { call, outcome, invoked, completed } of operations) {
    if ((call.kind !== 'take' && call.kind !== 'clear') || outcome === 'fail') continue;
    const isDone = outcome === 'ok';
    for (const [job, life] of lives) {
      if (call.kind === 'take' ? job !== call.job : job >= call.before) continue;
      life.removedFrom = Math.min(life.removedFrom, invoked);
      if (call.kind === 'take' && isDone) life.takers++;
      // Jobs added in the meantime may be in a part that was read before.
      const isCertain = isDone && (call.kind === 'take' || life.addedBy < invoked);
      if (isCertain) life.removedBy = Math.min(life.removedBy, completed);
    }
  }
  return lives;
}
