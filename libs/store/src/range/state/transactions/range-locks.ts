import { BytesMap, type Clock, type KeyInterval } from '@holdfast/io';
import { decodeKeyspaceId } from '../../../base/tree-keys.ts';
import { type Lock, LockTable, type UsedKeys } from './lock-table.ts';
import type { PreparedPart } from './records.ts';

/** The locks of a range, and the requests on this node that wait for them. */
export class RangeLocks {
  /** Equal on all replicas. */
  readonly held = new LockTable<PreparedPart>();
  /** Locks that this leader has proposed and not applied yet: later requests wait instead of failing in the log. */
  readonly proposed = new LockTable();
  /** Requests by the transaction that they wait for, in order of arrival. */
  readonly #waiting = new BytesMap<(() => void)[]>();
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
  findBlocker(keys: UsedKeys): Lock | undefined {
    return this.held.findBlocker(keys) ?? this.proposed.findBlocker(keys);
  }

  /** A transaction that a write of any key in the interval has to wait for. */
  holderIn(interval: KeyInterval): Lock | undefined {
    return this.held.holderIn(interval) ?? this.proposed.holderIn(interval);
  }

  /** Calls `resume` once when the transaction has no lock here any more, or this node no longer leads the range. */
  wait({ id }: Lock, resume: () => void): void {
    const waiting = this.#waiting.get(id);
    if (waiting === undefined) this.#waiting.set(id, [resume]);
    else waiting.push(resume);
    this.join();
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

  /** The transaction has released its locks, and its writes are visible. */
  ended(id: Uint8Array): void {
    const waiting = this.#waiting.delete(id);
    if (waiting !== undefined) this.#awake.push(...waiting);
  }

  /**
   * This node does not lead the range, or its state was replaced: every request checks again. Proposed locks can be lost
   * without an outcome, when data that their entry reads are damaged here.
   */
  restart(): void {
    this.proposed.clear();
    this.#late = [];
    for (const waiting of this.#waiting.values()) this.#awake.push(...waiting);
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
