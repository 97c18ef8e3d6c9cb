import { type KeyspaceValues, REPLICA_PLACES } from '@holdfast/catalog';
import { EMPTY_BYTES } from '@holdfast/io';
import {
  addToCounter,
  changeSet,
  clearDotted,
  CONCURRENT_BYTES_MAX,
  CONCURRENT_VALUES_MAX,
  COUNTER_MAX,
  sumCounter,
  type DottedValues,
  isSetWithinLimits,
  isWithinLimits,
  SET_BYTES_MAX,
  SET_ELEMENTS_MAX,
  type SetChange,
  withoutRepeated,
  writeConcurrent,
} from '@holdfast/leaderless';
import { AnswerFlag, LEADERLESS_REPLICAS_MAX } from '@holdfast/wire';
import { contextFor } from './contexts.ts';
import type { StateChange } from './keyspace-versions.ts';
import { readContent, liveDots } from './merged-state.ts';
import type { AcceptedWrite } from './write-groups.ts';
import { nameIncrement, type RecentIncrements } from './recent-increments.ts';

/** A put or a deletion in a keyspace that keeps concurrent values. */
interface ConcurrentWrite {
  /** What the client has seen: the latest revision of each replica. Empty: nothing. */
  readonly context: readonly number[];
  /** In the format of the tree; undefined: a deletion. */
  readonly stored: Uint8Array | undefined;
}

type Change = StateChange['apply'];

/** What each value costs beside its bytes: every replica reads, compares and writes it with each change of its key. */
const VALUE_BYTES = 256;

/** What it takes to rewrite a state, in bytes. */
function estimateCost({ dots }: DottedValues): number {
  return dots.reduce((sum, { value }) => sum + value.length + VALUE_BYTES, 0);
}

/** Each replica can fill a key up to its limits before they merge, and a restore has to bring all of that back. */
function isRestorable(
  { call, op }: Pick<AcceptedWrite, 'call' | 'op'>,
  { dots }: DottedValues,
  countMax: number,
  bytesMax: number,
): boolean {
  if (!call.reader.exceedsLimits(op)) return false;
  const bytes = dots.reduce((sum, { value }) => sum + value.length, 0);
  return dots.length <= LEADERLESS_REPLICAS_MAX * countMax && bytes <= LEADERLESS_REPLICAS_MAX * bytesMax;
}

/**
 * Adds to a counter. The call is rejected when the counter would leave its range. The copy of a recent increment adds 0, so that its
 * response too waits until enough replicas have the counter.
 */
export function incrementCounter(write: AcceptedWrite, keyspace: number, recent: RecentIncrements): Change {
  const { call, op, revision } = write;
  const { reader } = call;
  const delta = reader.delta(op);
  const name =
    reader.idempotencyLength(op) > 0
      ? nameIncrement(keyspace, reader.key(op), delta, reader.idempotencyKey(op))
      : undefined;
  return (state) => {
    const first = name === undefined ? undefined : recent.get(name);
    if (first !== undefined && first.sum === undefined) {
      call.refuse(op, 'HF_TIMEOUT', {
        outcome: 'unknown',
        detail: 'the first copy of this increment has failed',
      });
      return state;
    }
    const next = addToCounter(state, revision, first === undefined ? delta : 0, REPLICA_PLACES);
    if (next === undefined) {
      const detail = `a counter of a leaderless keyspace is between -${COUNTER_MAX} and ${COUNTER_MAX}`;
      call.refuse(op, 'HF_VALUE_NOT_INTEGER', { detail });
      return state;
    }
    write.counter = first ?? { sum: sumCounter(next) };
    if (first !== undefined) write.flags = AnswerFlag.replayed;
    else if (name !== undefined) recent.set(name, write.counter);
    return next;
  };
}

/**
 * Changes the elements of a set. The call is rejected when the set has too many afterwards.
 * @param revisions one for each added element; the last one is that of the write
 */
export function changeElements(
  { call, op }: AcceptedWrite,
  change: SetChange,
  revisions: readonly number[],
): Change {
  return (state) => {
    const next = changeSet(state, change, revisions, REPLICA_PLACES);
    call.rewrote(estimateCost(next));
    if (change.added.length === 0 || isSetWithinLimits(next)) return next;
    if (isRestorable({ call, op }, next, SET_ELEMENTS_MAX, SET_BYTES_MAX)) return next;
    const detail = `a set has at most ${SET_ELEMENTS_MAX} elements with ${SET_BYTES_MAX} bytes of JSON`;
    call.refuse(op, 'HF_VALUE_TOO_LARGE', { detail });
    return state;
  };
}

/** Deletes what this replica has. What others write at the same time stays. */
export function clearValues(write: AcceptedWrite, values: KeyspaceValues, nowMs: number): Change {
  const { call, op, revision } = write;
  const isConcurrent = values === 'concurrent';
  return (state) => {
    const had = isConcurrent ? liveDots(state, nowMs) : state.dots;
    if (call.reader.returnExisted(op) && had.length > 0) write.flags = AnswerFlag.found;
    const next = clearDotted(state, revision, REPLICA_PLACES);
    if (isConcurrent) write.context = contextFor(call, op, next);
    return next;
  };
}

/** Replaces what the client has seen. The call is rejected when the key has too many values beside it. */
export function replaceValues(
  write: AcceptedWrite,
  { context, stored }: ConcurrentWrite,
  nowMs: number,
): Change {
  const { call, op, revision } = write;
  return (state) => {
    // No reader sees expired values, so they must not count.
    const had = { ...state, dots: liveDots(state, nowMs) };
    if (call.reader.returnExisted(op) && had.dots.length > 0) write.flags = AnswerFlag.found;
    const written = writeConcurrent(had, context, revision, stored, REPLICA_PLACES);
    const next = withoutRepeated(written, readContent);
    const fits =
      isWithinLimits(next) || isRestorable(write, next, CONCURRENT_VALUES_MAX, CONCURRENT_BYTES_MAX);
    if (stored !== undefined && !fits) {
      const detail = `a key has at most ${CONCURRENT_VALUES_MAX} values with ${CONCURRENT_BYTES_MAX} bytes: read them, and write with their context`;
      call.refuse(op, 'HF_CONCURRENT_VALUES', { detail });
      return state;
    }
    call.rewrote(estimateCost(next));
    // With other values beside it, the context would cover what the client has not seen.
    const hasOthers = next.dots.length > (stored === undefined ? 0 : 1);
    write.context = hasOthers ? EMPTY_BYTES : contextFor(call, op, next);
    return next;
  };
}
