import type { Operation, RegisterCall, RegisterResult } from './history.ts';

/** A sequential object. States are strings, so that they can be compared and stored. */
export interface Model<Call, Result> {
  readonly initial: string;
  /**
   * The state after `call` returned `result`, or undefined when that is impossible in `state`. An undefined `result`
   * means an unknown outcome, which allows any result.
   */
  step(state: string, call: Call, result: Result | undefined): string | undefined;
  /** True when the effect of `call` depends on the previous state. A blind write does not. */
  observes(call: Call): boolean;
  /** If two results have a rank, `step` must reject the smaller one after the greater one. This prunes the search. */
  rank?(result: Result): number | undefined;
}

const ABSENT = '-';
const present = (value: string): string => `=${value}`;

/**
 * One key: get, put, delete, compare-and-set. The state is the value and the newest revision seen. Revisions never
 * decrease, which leaves few orders to try.
 */
export const registerModel: Model<RegisterCall, RegisterResult> = {
  initial: `0 ${ABSENT}`,
  rank: ({ revision }) => (revision === 0 ? undefined : revision),
  observes: (call) => call.kind === 'get' || call.kind === 'cas',
  step(state, call, result) {
    const space = state.indexOf(' ');
    const newest = Number(state.slice(0, space));
    const content = state.slice(space + 1);
    const revision = result?.revision ?? 0;
    if (revision !== 0 && revision < newest) return undefined;
    const seen = Math.max(newest, revision);
    const written = (after: string): string | undefined =>
      revision !== 0 && revision === newest ? undefined : `${seen} ${after}`;
    switch (call.kind) {
      case 'get':
        if (result?.kind !== 'value') return state;
        return describeContent(result.value) === content ? `${seen} ${content}` : undefined;
      case 'put':
        return written(present(call.value));
      case 'delete':
        return written(ABSENT);
      case 'cas': {
        const holds = content === describeContent(call.expected);
        if (result === undefined) return holds ? `${newest} ${present(call.value)}` : state;
        if (holds !== (result.kind === 'done')) return undefined;
        if (holds) return written(present(call.value));
        return result.revision === 0 && content !== ABSENT ? undefined : `${seen} ${content}`;
      }
    }
  },
};

function describeContent(value: string | undefined): string {
  return value === undefined ? ABSENT : present(value);
}

export interface Verdict {
  readonly verdict: 'ok' | 'violation' | 'unknown';
  /** Number of examined configurations. */
  readonly explored: number;
  /** For a violation: the operation that fits into no order, as far as the search went. */
  readonly stuckAt: Operation<unknown, unknown> | undefined;
  readonly key: string | undefined;
}

interface Frame {
  readonly state: string;
  /** Definite operations in order of completion: all before this one are in the order. */
  readonly placedPrefix: number;
  /** Unknown operations in the order so far, one bit each. */
  readonly usedUnknown: bigint;
  readonly candidates: readonly number[];
  next: number;
  /** The last operation added to the order; -1 at the root. */
  readonly placed: number;
}

/**
 * Checks the linearizability of one object: Wing and Gong's search (1993) with Lowe's cache of configurations (2017).
 * An unknown operation can be anywhere after its invocation, or nowhere. A configuration with a superset of the unknown
 * operations of another, all else equal, is skipped, because it cannot succeed where the other fails.
 *
 * @param exploredMax limits time and memory; above it the verdict is `unknown`.
 */
export function checkObject<Call, Result>(
  operations: readonly Operation<Call, Result>[],
  model: Model<Call, Result>,
  exploredMax = 300_000,
): Verdict {
  const definite = operations
    .filter(({ outcome }) => outcome === 'ok')
    .sort((a, b) => a.completed - b.completed);
  const unknown = operations
    .filter(({ outcome }) => outcome === 'info' || outcome === 'open')
    .sort((a, b) => a.invoked - b.invoked);
  const all = [...definite, ...unknown];
  const seen = new Map<string, bigint[]>();
  const placed = new Uint8Array(all.length);
  const ranks = definite.map(({ result }) => (result === undefined ? undefined : model.rank?.(result)));
  const twinBefore = twins(all, definite.length);
  // The earliest invocation from each definite operation on.
  const invokedFrom = Float64Array.from(definite, ({ invoked }) => invoked);
  for (let i = definite.length - 2; i >= 0; i--)
    invokedFrom[i] = Math.min(invokedFrom[i], invokedFrom[i + 1]);
  let explored = 0;
  let furthest = 0;
  /** The furthest definite operation that was ever added. */
  let horizon = 0;

  const listCandidates = (prefix: number, state: string): number[] => {
    const deadline = definite[prefix].completed;
    const pending: number[] = [];
    for (let i = prefix; i < definite.length && invokedFrom[i] < deadline; i++) {
      if (placed[i] === 1 || definite[i].invoked >= deadline) continue;
      const { call, result } = definite[i];
      // An observation of the current state has no effect, so no order is lost by placing it at once.
      if (model.observes(call) && model.step(state, call, result) === state) return [i];
      pending.push(i);
    }
    const lowestRank = Math.min(...pending.map((i) => ranks[i] ?? Number.POSITIVE_INFINITY));
    const candidates = pending.filter((i) => (ranks[i] ?? lowestRank) === lowestRank);
    for (let i = definite.length; i < all.length; i++) {
      if (all[i].invoked >= deadline) break;
      if (placed[i] === 0 && (twinBefore[i] < 0 || placed[twinBefore[i]] === 1)) candidates.push(i);
    }
    return candidates;
  };

  /** True when this configuration, or a better one, was examined before. */
  const known = (state: string, prefix: number, usedUnknown: bigint): boolean => {
    let key = `${prefix}`;
    for (let i = prefix + 1; i <= horizon; i++) if (placed[i] === 1) key += `,${i}`;
    key += `|${state}`;
    const used = seen.get(key);
    if (used === undefined) {
      seen.set(key, [usedUnknown]);
      return false;
    }
    for (const mask of used) if ((mask & usedUnknown) === mask) return true;
    used.push(usedUnknown);
    return false;
  };

  const done = (verdict: Verdict['verdict']): Verdict => ({
    verdict,
    explored,
    stuckAt: verdict === 'ok' ? undefined : definite[furthest],
    key: operations[0]?.key,
  });

  if (definite.length === 0) return done('ok');
  const stack: Frame[] = [
    {
      state: model.initial,
      placedPrefix: 0,
      usedUnknown: 0n,
      candidates: listCandidates(0, model.initial),
      next: 0,
      placed: -1,
    },
  ];
  for (let frame = stack.at(-1); frame !== undefined; frame = stack.at(-1)) {
    const index = frame.candidates[frame.next++];
    if (index === undefined) {
      stack.pop();
      if (frame.placed >= 0) placed[frame.placed] = 0;
      continue;
    }
    const { call, result, outcome } = all[index];
    // An unknown write that is never observed before it is overwritten is irrelevant.
    if (frame.placed >= definite.length && !model.observes(call)) continue;
    const state = model.step(frame.state, call, outcome === 'ok' ? result : undefined);
    if (state === undefined) continue;
    const isUnknown = index >= definite.length;
    if (!isUnknown && index > horizon) horizon = index;
    if (isUnknown && state === frame.state) continue; // Useless now, but maybe not later.
    placed[index] = 1;
    let prefix = frame.placedPrefix;
    while (prefix < definite.length && placed[prefix] === 1) prefix++;
    if (prefix === definite.length) return done('ok');
    furthest = Math.max(furthest, prefix);
    const usedUnknown = isUnknown
      ? frame.usedUnknown | (1n << BigInt(index - definite.length))
      : frame.usedUnknown;
    if (known(state, prefix, usedUnknown)) {
      placed[index] = 0;
      continue;
    }
    if (++explored > exploredMax) return done('unknown');
    stack.push({
      state,
      placedPrefix: prefix,
      usedUnknown,
      candidates: listCandidates(prefix, state),
      next: 0,
      placed: index,
    });
  }
  return done('violation');
}

/**
 * For each unknown operation the previous one with the same call, or -1. They are interchangeable, because none of them
 * must be used, so only the first free one is tried.
 */
function twins(operations: readonly Operation<unknown, unknown>[], firstUnknown: number): Int32Array {
  const before = new Int32Array(operations.length).fill(-1);
  const latest = new Map<string, number>();
  for (let i = firstUnknown; i < operations.length; i++) {
    const call = JSON.stringify(operations[i].call);
    before[i] = latest.get(call) ?? -1;
    latest.set(call, i);
  }
  return before;
}

/**
 * Linearizability is local (Herlihy and Wing 1990, theorem 1): a history is linearizable when that of each key is.
 * Returns the worst verdict: a violation, then `unknown`, then `ok`.
 */
export function checkRegisters(operations: readonly Operation[], exploredMax?: number): Verdict {
  const byKey = new Map<string, Operation[]>();
  for (const operation of operations) {
    if (operation.outcome === 'fail') continue;
    const list = byKey.get(operation.key);
    if (list === undefined) byKey.set(operation.key, [operation]);
    else list.push(operation);
  }
  let explored = 0;
  let worst: Verdict | undefined;
  for (const list of byKey.values()) {
    const verdict = checkObject(withoutUseless(list), registerModel, exploredMax);
    explored += verdict.explored;
    if (verdict.verdict === 'violation') return { ...verdict, explored };
    if (verdict.verdict === 'unknown') worst = verdict;
  }
  return { verdict: 'ok', stuckAt: undefined, key: undefined, ...worst, explored };
}

/**
 * Removes operations that cannot change the verdict: reads without a result, and unknown writes of values that were
 * never read. The latter only if no comparison failed, because such a value could explain that.
 */
function withoutUseless(operations: readonly Operation[]): readonly Operation[] {
  const seen = new Set<string>();
  let mismatches = false;
  for (const { call, result, outcome } of operations) {
    if (outcome === 'ok' && result?.kind === 'value' && result.value !== undefined) seen.add(result.value);
    if (call.kind === 'cas' && call.expected !== undefined) seen.add(call.expected);
    mismatches ||= result?.kind === 'mismatch';
  }
  const useful: Operation[] = [];
  for (const operation of operations) {
    const { call, outcome } = operation;
    if (outcome === 'ok' || call.kind === 'delete') useful.push(operation);
    else if (call.kind === 'get') continue;
    else if (seen.has(call.value)) useful.push(operation);
    // All values that were never read are interchangeable.
    else if (mismatches) useful.push({ ...operation, call: { ...call, value: UNSEEN } });
  }
  return useful;
}

/** Represents all possibly written values that were never read. */
const UNSEEN = '\u0000';
