import { asError, type Cancel, decodeUtf8, PeriodicTask, utf8 } from '@holdfast/io';
import type { Change, Transport, WatchHandle } from '@holdfast/transport';
import { ChangeKind, OpKind } from '@holdfast/wire';
import { Call, parseValue } from '../rows/call.ts';
import { endOfPrefix } from '../rows/keys.ts';
import { Countdowns } from './countdown.ts';
import { expireLease } from './end-lease.ts';
import { ALL_RECORDS, type LeaseRecord } from './lease-rows.ts';

/** The interval between two checks for expired leases, in milliseconds. */
const POLL_MS = 200;
/** Delays of a check up to this are no interruption, in milliseconds. */
const JITTER_MS = 100;
/** The shortest of this many probes counts as the round trip of the network. */
const PROBES_KEPT = 8;
/** The pause after a failure, in milliseconds. */
const RETRY_MS = 1000;
/** Leases that are being ended at the same time. Each can read a thousand keys. */
const ENDING_MAX = 32;
/** Records in one page of the first scan. */
const PAGE_ROWS = 1000;

const START = utf8(ALL_RECORDS.key);
const END = utf8(endOfPrefix(ALL_RECORDS.key));

/** The handle of {@link startLeaseReaper}. */
export interface LeaseReaper {
  close(): void;
}

/**
 * Ends the leases that are not renewed. It keeps nothing but countdowns, and ends a lease on condition that its record is unchanged.
 * So any number of reapers can run, and a new one gives every lease a whole time to live, like a new leader of etcd.
 *
 * @param failed the reaper continues by itself
 */
export function startLeaseReaper(transport: Transport, failed?: (error: Error) => void): LeaseReaper {
  let cancelRestart: Cancel | undefined;
  const start = (): Observation =>
    new Observation(transport, failed, () => {
      cancelRestart = transport.clock.schedule(RETRY_MS, () => (observation = start()));
    });
  let observation = start();
  return {
    close() {
      observation.close();
      cancelRestart?.();
    },
  };
}

/** One watch of the records, and the countdowns that it feeds. */
class Observation {
  readonly #transport: Transport;
  readonly #failed: ((error: Error) => void) | undefined;
  readonly #restart: () => void;
  readonly #countdowns = new Countdowns();
  readonly #watch: WatchHandle;
  /** The leases that are being ended, or that wait for another attempt, and when that is due. */
  readonly #attempts = new Map<string, number>();
  #expired: (readonly [key: string, revision: number])[] = [];
  #ending = 0;
  #answeredMs = 0;
  /** The durations of the latest successful reads, in milliseconds. */
  #probesMs: readonly number[] = [];
  readonly #polls: PeriodicTask;
  #isStarted = false;
  #isClosed = false;

  constructor(transport: Transport, failed: ((error: Error) => void) | undefined, restart: () => void) {
    this.#transport = transport;
    this.#failed = failed;
    this.#restart = restart;
    this.#polls = new PeriodicTask({
      clock: transport.clock,
      intervalMs: POLL_MS,
      run: () => this.#poll(),
      failed: (error) => failed?.(error),
    });
    this.#watch = transport.watch(
      { keyspace: ALL_RECORDS.keyspace, start: START, end: END, after: 0 },
      {
        change: (change) => this.#change(change),
        progress: () => this.#start(),
        ended: (error) => this.#fail(error),
      },
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#watch.cancel();
    this.#polls.close();
  }

  get #nowMs(): number {
    return this.#transport.clock.monotonicMs();
  }

  /** The longest usual time between two answers. A read can wait for the round of earlier reads before its own begins. */
  get #usualGapMs(): number {
    return POLL_MS + 2 * Math.min(...this.#probesMs);
  }

  #change(change: Change): void {
    const { kind, key, revision, value } = change.record;
    const name = decodeUtf8(key) ?? '';
    if (kind === ChangeKind.put)
      this.#countdowns.renewed(name, revision, parseValue<LeaseRecord>(value).ttlMs, this.#nowMs);
    else this.#countdowns.ended(name);
    this.#watch.taken(change);
  }

  #start(): void {
    if (this.#isStarted) return;
    this.#isStarted = true;
    this.#load().then(
      () => this.#polls.start(),
      (error: unknown) => this.#fail(asError(error)),
    );
  }

  async #load(): Promise<void> {
    for (let after: string | undefined; !this.#isClosed;) {
      const beganMs = this.#nowMs;
      const { rows, isComplete } = await new Call(this.#transport, {}).scan<LeaseRecord>(ALL_RECORDS, {
        after,
        rowsMax: PAGE_ROWS,
      });
      this.#answeredMs = this.#nowMs;
      this.#probesMs = [this.#answeredMs - beganMs];
      for (const { key, revision, value } of rows)
        this.#countdowns.renewed(key, revision, value.ttlMs, this.#answeredMs);
      if (isComplete) return;
      after = rows.at(-1)?.key;
    }
  }

  async #poll(): Promise<void> {
    const usualGapMs = this.#usualGapMs;
    if (this.#countdowns.size > 0) await this.#probe();
    const nowMs = this.#nowMs;
    const gapMs = nowMs - this.#answeredMs - usualGapMs;
    this.#answeredMs = nowMs;
    if (gapMs > JITTER_MS) this.#countdowns.interrupted(gapMs, nowMs);
    for (const [key, dueMs] of this.#attempts) if (dueMs <= nowMs) this.#attempts.delete(key);
    this.#expired = this.#countdowns.findExpired(nowMs).filter(([key]) => !this.#attempts.has(key));
    this.#endExpired();
  }

  /** A strong read in every range with records shows that holders could renew their leases now. */
  async #probe(): Promise<void> {
    const { keyspace } = ALL_RECORDS;
    const call = new Call(this.#transport, {});
    const parts = this.#transport.parts(keyspace, START, END) ?? [{ start: START }];
    const beganMs = this.#nowMs;
    await Promise.all(
      parts.map(({ start }) => call.execute({ kind: OpKind.getRevision, keyspace, key: start })),
    );
    this.#probesMs = [...this.#probesMs, this.#nowMs - beganMs].slice(-PROBES_KEPT);
  }

  /** Begins nothing while the answer to a probe is overdue, because that can be an outage. */
  #endExpired(): void {
    while (
      this.#ending < ENDING_MAX &&
      !this.#isClosed &&
      this.#nowMs - this.#answeredMs <= this.#usualGapMs + JITTER_MS
    ) {
      const next = this.#expired.pop();
      if (next === undefined) return;
      void this.#end(...next);
    }
  }

  async #end(key: string, revision: number): Promise<void> {
    this.#ending++;
    this.#attempts.set(key, Number.POSITIVE_INFINITY);
    try {
      if (await expireLease({ ...ALL_RECORDS, key }, revision, new Call(this.#transport, {})))
        this.#countdowns.ended(key);
      this.#attempts.delete(key);
    } catch (error) {
      this.#attempts.set(key, this.#nowMs + RETRY_MS);
      if (!this.#isClosed) this.#failed?.(asError(error));
    }
    this.#ending--;
    this.#endExpired();
  }

  #fail(error: Error): void {
    if (this.#isClosed) return;
    this.close();
    this.#failed?.(error);
    this.#restart();
  }
}
