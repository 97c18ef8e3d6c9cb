import { asError, type Cancel, decodeUtf8, utf8 } from '@holdfast/io';
import type { Change, WatchHandle, WatchSink } from '@holdfast/transport';
import { ChangeKind, type HoldfastError } from '@holdfast/wire';
import { type Call, parseValue } from '../rows/call.ts';
import { endOfPrefix, type Place, splitRevision } from '../rows/keys.ts';
import { wait } from '../rows/wait.ts';
import { LockQueue, type LockRequest, type QueuedRequest } from './lock-queue.ts';

/** A watch stays open for so long after its last waiter, in milliseconds, because a contended lock soon has another one. */
const LINGER_MS = 1000;

/** Reads all requests for a lock at one revision. */
export async function readLockQueue(call: Call, lock: Place): Promise<LockQueue> {
  const { rows, revision } = await call.scan<LockRequest>(lock);
  return new LockQueue(
    rows.map((row) => ({ ...row.value, token: splitRevision(row.key).revision })),
    revision,
  );
}

/** Follows the requests for one lock, for all waiters of this process. */
export class LockWatch implements WatchSink {
  readonly #call: Call;
  readonly #lock: Place;
  readonly #closed: () => void;
  readonly #handle: WatchHandle;
  readonly #waiters = new Set<() => void>();
  /** Changes that are not part of {@link queue} yet. */
  #changes: Change[] = [];
  /** All changes up to this revision have arrived. */
  #revision = 0;
  #error: Error | undefined;
  #cancelLinger: Cancel | undefined;
  /** Undefined until the lock has been read. It can lag behind the cluster, but shows no part of a transaction. */
  queue: LockQueue | undefined;

  constructor(call: Call, lock: Place, closed: () => void) {
    this.#call = call;
    this.#lock = lock;
    this.#closed = closed;
    // From now on, and not from the revision of a scan: older changes would be searched among all versions of the rows.
    const interval = { start: utf8(lock.key), end: utf8(endOfPrefix(lock.key)) };
    this.#handle = call.transport.watch(
      { keyspace: lock.keyspace, ...interval, after: 0, tenant: call.options.tenant },
      this,
    );
  }

  /**
   * Waits for a state that satisfies `isDone`. Returns undefined if there was none within `delayMs`.
   *
   * @throws HoldfastError `HF_CANCELLED`, and the error that has ended the watch
   */
  async until(
    isDone: (queue: LockQueue) => boolean,
    delayMs: number,
    call: Call,
  ): Promise<LockQueue | undefined> {
    let found = this.queue !== undefined && isDone(this.queue) ? this.queue : undefined;
    const { clock } = call.transport;
    this.#cancelLinger?.();
    const subscribe = (wake: () => void): Cancel => {
      const waiter = (): void => {
        if (this.queue !== undefined && isDone(this.queue)) found = this.queue;
        if (found !== undefined || this.#error !== undefined) wake();
      };
      this.#waiters.add(waiter);
      return () => this.#waiters.delete(waiter);
    };
    try {
      if (found === undefined) await wait(clock, delayMs, call.options.signal, subscribe);
    } finally {
      this.#cancelLinger?.();
      if (this.#waiters.size === 0 && this.#error === undefined)
        this.#cancelLinger = clock.schedule(LINGER_MS, () =>
          this.close(new Error('the lock has no waiters')),
        );
    }
    if (found === undefined && this.#error !== undefined) throw this.#error;
    return found;
  }

  change(change: Change): void {
    this.#changes.push(change);
    this.#handle.taken(change);
    this.#advance(change.resume);
  }

  progress(revision: number): void {
    if (this.#revision === 0) void this.#load();
    this.#advance(revision);
  }

  ended(error: HoldfastError): void {
    this.close(error);
  }

  close(error: Error): void {
    if (this.#error !== undefined) return;
    this.#error = error;
    this.#cancelLinger?.();
    this.#handle.cancel();
    this.#closed();
    this.#notify();
  }

  async #load(): Promise<void> {
    try {
      this.queue = await readLockQueue(
        this.#call.restart({ signal: undefined, deadlineMs: undefined }),
        this.#lock,
      );
      this.#advance(0);
      this.#notify();
    } catch (error) {
      this.close(asError(error));
    }
  }

  #advance(revision: number): void {
    this.#revision = Math.max(this.#revision, revision);
    const { queue } = this;
    if (queue === undefined || this.#revision <= queue.revision) return;
    let requests: readonly QueuedRequest[] = queue.requests;
    for (const { record } of this.#changes) {
      if (record.revision <= queue.revision || record.revision > this.#revision) continue;
      const token = splitRevision(decodeUtf8(record.key) ?? '').revision;
      requests =
        record.kind === ChangeKind.put
          ? [...requests, { ...parseValue<LockRequest>(record.value), token }]
          : requests.filter((request) => request.token !== token);
    }
    this.#changes = this.#changes.filter(({ record }) => record.revision > this.#revision);
    this.queue = new LockQueue(requests, this.#revision);
    this.#notify();
  }

  #notify(): void {
    for (const waiter of this.#waiters) waiter();
  }
}
