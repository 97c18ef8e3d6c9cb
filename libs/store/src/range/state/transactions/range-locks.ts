import { BytesMap, type Clock, equalBytes, isWithin, type KeyInterval } from '@holdfast/io';
import { decodeKeyspaceId } from '../../../base/tree-keys.ts';
import { type Lock, LockTable } from './lock-table.ts';
import { type Priority, Waiting } from './priority.ts';
import type { PreparedPart } from './records.ts';
import { shareIntervals, type UsedKeys, widen } from './used-keys.ts';

/**
 * A leader does not know the index entries of a write, so it cannot keep later requests from overtaking one that waits because of
 * them. After this many refusals by the log, a request therefore waits as if intervals of indexes covered all their rows.
 */
export const INDEX_REFUSALS_MAX = 2;

/** A request that waits to use these keys. */
export interface QueuedRequest {
  readonly used: UsedKeys;
  /** It has reached {@link INDEX_REFUSALS_MAX}. */
  readonly isWide: boolean;
  /** Undefined for a write within the range. */
  readonly priority?: Priority | undefined;
}

/** The locks of a range, and the requests on this node that wait for them. */
export class RangeLocks {
  /** Equal on all replicas. */
  readonly held = new LockTable<PreparedPart>();
  /** Locks that this leader has proposed and not applied yet: later requests wait instead of failing in the log. */
  readonly proposed = new LockTable();
  /**
   * Requests by the transaction that they wait for. Reads and writes within the range take no lock, so they delay nobody, and go first,
   * in order of arrival. Transactions follow, the oldest first.
   */
  readonly #waiting = new BytesMap<{ readonly beganAt: number; readonly resume: () => void }[]>();
  /** Those of them that later transactions must not overtake, by the same key. */
  readonly #queued = new BytesMap<{ readonly lock: Lock; readonly requests: QueuedRequest[] }>();
  /** Of the locks that this leader has proposed, with a key of the range that decides. */
  readonly priorities = new BytesMap<Priority & Pick<PreparedPart, 'anchor'>>();
  /** Locks whose outcome this leader knows. Their holders wait for nothing, so anybody may wait for them. */
  readonly #ending = new BytesMap<true>();
  #awake: (() => void)[] = [];
  /** Add ops that need no entry of their own. */
  #late: (() => void)[] = [];
  /** When the next timer adds them, in monotonic milliseconds. */
  #joinAtMs = Number.POSITIVE_INFINITY;

  /** False: no write has to wait. */
  get isOpen(): boolean {
    return this.held.size > 0 || this.proposed.size > 0;
  }

  /** A transaction that a request which reads and writes these keys has to wait for. */
  findBlocker(keys: UsedKeys, isWide = false): Lock | undefined {
    return this.held.findBlocker(keys, isWide) ?? this.proposed.findBlocker(keys, isWide);
  }

  /** A transaction that a write of any key in the interval has to wait for. */
  holderIn(interval: KeyInterval): Lock | undefined {
    return this.held.holderIn(interval) ?? this.proposed.holderIn(interval);
  }

  /** Calls `resume` once when the transaction has no lock here any more, or this node no longer leads the range. */
  wait(lock: Lock, resume: () => void, request?: QueuedRequest): void {
    const { id } = lock;
    if (request !== undefined) {
      const queue = this.#queued.get(id);
      if (queue === undefined) this.#queued.set(id, { lock, requests: [request] });
      else queue.requests.push(request);
    }
    const waiting = this.#waiting.get(id) ?? [];
    this.#waiting.set(id, waiting);
    const beganAt = request?.priority?.beganAt ?? 0;
    waiting.splice(waiting.findLastIndex((other) => other.beganAt <= beganAt) + 1, 0, { beganAt, resume });
    this.join();
  }

  /**
   * A transaction that has begun another attempt here, with some of the same intervals. They could share this lock, but would then all
   * ask their other ranges at once, where only one of them can win.
   */
  findRival(id: Uint8Array, used: UsedKeys): Lock | undefined {
    if (used.intervals.length + used.entries.length === 0) return undefined;
    const isRival = (lock: Lock): boolean =>
      this.priorities.get(lock.id)?.waiting === Waiting.first &&
      !equalBytes(lock.id, id) &&
      shareIntervals(lock, used);
    return this.held.values().find(isRival) ?? this.proposed.values().find(isRival);
  }

  /**
   * A waiting request that a transaction would overtake, and the lock that it waits for. Several transactions can lock an interval, or
   * keys in it, at the same time. If they kept overlapping, the request would never get its turn.
   *
   * @param mayOvertake whether the transaction need not wait for this request
   */
  findQueued(
    id: Uint8Array,
    used: UsedKeys,
    mayOvertake: (request: QueuedRequest) => boolean,
  ): readonly [Lock, QueuedRequest] | undefined {
    if (this.#queued.size === 0) return undefined;
    const isAhead = (other: QueuedRequest): boolean => {
      const [own, theirs] = other.isWide ? [widen(used), widen(other.used)] : [used, other.used];
      return (writesInto(own, theirs) || writesInto(theirs, own)) && !mayOvertake(other);
    };
    for (const { lock, requests } of this.#queued.values()) {
      const request = equalBytes(lock.id, id) ? undefined : requests.find(isAhead);
      if (request !== undefined) return [lock, request];
    }
    return undefined;
  }

  /**
   * Waits until the transactions that have locked rows of a keyspace now have ended. Others begin meanwhile.
   * @returns false when this node has lost the range instead
   */
  async outlast(keyspace: number): Promise<boolean> {
    const earlier = this.held
      .values()
      .filter(({ writes }) => writes.some((key) => decodeKeyspaceId(key) === keyspace));
    await Promise.all(earlier.map((lock) => new Promise<void>((resolve) => this.wait(lock, resolve))));
    return earlier.every(({ id }) => this.held.get(id) === undefined);
  }

  /** Calls `add` before the next entry of the range, as soon as a request waits for a lock, or after `withinMs`. */
  withNext(add: () => void, clock: Pick<Clock, 'monotonicMs' | 'schedule'>, withinMs: number): void {
    this.#late.push(add);
    const dueMs = clock.monotonicMs() + withinMs;
    if (dueMs >= this.#joinAtMs) return;
    this.#joinAtMs = dueMs;
    clock.schedule(withinMs, () => {
      if (this.#joinAtMs === dueMs) this.#joinAtMs = Number.POSITIVE_INFINITY;
      this.join();
    });
  }

  /** Adds everything from {@link withNext} to the open command. */
  join(): void {
    if (this.#late.length === 0) return;
    const late = this.#late;
    this.#late = [];
    for (const add of late) add();
  }

  /** A request waits for the transaction. */
  isAwaited(id: Uint8Array): boolean {
    return this.#waiting.has(id);
  }

  /** The outcome of the transaction has arrived, and will be proposed. Keeps `id`. */
  markEnding(id: Uint8Array): void {
    if ((this.held.get(id) ?? this.proposed.get(id)) !== undefined) this.#ending.set(id, true);
  }

  isEnding(id: Uint8Array): boolean {
    return this.#ending.has(id);
  }

  /** The transaction has released its locks, and its writes are visible. */
  ended(id: Uint8Array): void {
    this.#queued.delete(id);
    this.priorities.delete(id);
    this.#ending.delete(id);
    const waiting = this.#waiting.delete(id);
    if (waiting !== undefined) this.#awake.push(...waiting.map(({ resume }) => resume));
  }

  /**
   * This node does not lead the range, or its state was replaced: every request checks again. Proposed locks can be lost
   * without an outcome, when data that their entry reads are damaged here.
   */
  restart(): void {
    this.proposed.clear();
    this.#queued.clear();
    this.priorities.clear();
    this.#ending.clear();
    this.#late = [];
    for (const waiting of this.#waiting.values()) this.#awake.push(...waiting.map(({ resume }) => resume));
    this.#waiting.clear();
  }

  /** Resumes requests whose transaction has ended, the oldest first. Between two commands. */
  resume(): void {
    while (this.#awake.length > 0) {
      const awake = this.#awake;
      this.#awake = [];
      for (const resume of awake) resume();
    }
  }
}

function writesInto({ writes }: UsedKeys, { intervals }: UsedKeys): boolean {
  return intervals.some((interval) => writes.some((key) => isWithin(interval, key)));
}
