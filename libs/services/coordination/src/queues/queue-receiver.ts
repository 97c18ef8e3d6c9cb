import { asError, type Cancel, decodeUtf8, type Random, randomHex, randomInteger, utf8 } from '@holdfast/io';
import type { Change, Transport, WatchHandle } from '@holdfast/transport';
import { ChangeKind, HoldfastError, wallMsOfRevision } from '@holdfast/wire';
import type { ReceivedMessage, RequestOptions } from '../coordination.ts';
import { MESSAGES_MAX } from '../limits.ts';
import { Call } from '../rows/call.ts';
import { Draft } from '../rows/draft.ts';
import { endOfPrefix } from '../rows/keys.ts';
import { cancelled } from '../rows/wait.ts';
import { drainInbox, findFirstDueMs, fireTimers } from './housekeeping.ts';
import { checkSource, formatReceipt, type Message, mustRunAlone, toMessageInfo } from './message.ts';
import { type Parked, type QueueKeys, toMessage } from './queue-keys.ts';
import { QueueWriter } from './queue-writer.ts';
import { type DueRows, scanDue } from './ready-rows.ts';
import { readOverflow, readOverflowBytes } from './overflow.ts';

/** A row can have one message or a hundred, so a poll reads few bytes at first, and more until about the second number. */
const FIRST_SCAN_BYTES = 24 * 1024;
const POLL_BYTES = 384 * 1024;
/** The watch stays open for so long after requests last had to wait, in milliseconds. */
const LINGER_MS = 1000;
/** A request whose wait is over ends after this many polls without a message, even if the inbox still has a backlog. */
const EMPTY_POLLS_MAX = 8;
/** Rows that a poll may pass over after conflicts with other processes. */
const SKIP_MAX = 16;
/** Longer delays do not fit into the timers of JavaScript, in milliseconds. */
const TIMER_MS_MAX = 60 * 60 * 1000;

/** The parameters of one receive, validated and with their defaults. */
export interface Demand {
  readonly maxMessages: number;
  readonly waitMs: number;
  readonly visibilityMs: number;
}

interface Waiter extends Demand {
  readonly tenant: number | undefined;
  readonly mayReadPrefix: RequestOptions['mayReadPrefix'];
  readonly deliveryMeter: RequestOptions['deliveryMeter'];
  /** The messages that it has paid for. They count for the next claim if one has a conflict. */
  paid: number;
  /** When the request arrived, by the monotonic clock. */
  readonly arrivedMs: number;
  /** Its wait is over, so the next poll that finds nothing ends it. */
  isLast: boolean;
  /** The polls without a message since then. */
  emptyPolls: number;
  /** Messages are being claimed for it. A cancellation then waits until they have been given back. */
  isClaiming: boolean;
  cancellation?: Error;
  /** Returns false if the request has ended already. */
  readonly settle: (result: readonly ReceivedMessage[] | Error) => boolean;
}

interface Claim extends Parked {
  readonly receipt: string;
  readonly runsAlone: boolean;
}

/**
 * Serves all receives of this process from one queue, together: one poll reads the first ready rows and claims messages for all
 * requests with one transaction. So requests of one process never conflict, and their cost is shared. While they wait, a watch
 * and the first timer start the next poll.
 */
export class QueueReceiver {
  readonly #transport: Transport;
  readonly #keys: QueueKeys;
  readonly #random: Random;
  readonly #closed: () => void;
  readonly #waiters = new Set<Waiter>();
  #isRunning = false;
  /** Something has happened since the current poll began. */
  #isDirty = false;
  #isClosed = false;
  #conflicts = 0;
  #watch: WatchHandle | undefined;
  #timer: { readonly atMs: number; readonly cancel: Cancel } | undefined;
  #cancelLinger: Cancel | undefined;

  constructor(transport: Transport, keys: QueueKeys, random: Random, closed: () => void) {
    this.#transport = transport;
    this.#keys = keys;
    this.#random = random;
    this.#closed = closed;
  }

  receive(
    demand: Demand,
    { signal, tenant, mayReadPrefix, deliveryMeter, deadlineMs = this.#transport.deadlineMs }: RequestOptions,
  ): Promise<readonly ReceivedMessage[]> {
    const { clock } = this.#transport;
    return new Promise((resolve, reject) => {
      if (signal?.aborted === true) throw cancelled(signal, 'not_applied');
      const settle: Waiter['settle'] = (result) => {
        if (!this.#waiters.delete(waiter)) return false;
        cancelTimer();
        signal?.removeEventListener('abort', abort);
        if (result instanceof Error) reject(result);
        else resolve(result);
        return true;
      };
      const waiter: Waiter = {
        ...demand,
        tenant,
        mayReadPrefix,
        deliveryMeter,
        paid: 0,
        arrivedMs: clock.monotonicMs(),
        isLast: demand.waitMs === 0,
        emptyPolls: 0,
        isClaiming: false,
        settle,
      };
      const abort = (): void => {
        waiter.cancellation = cancelled(signal, 'not_applied');
        if (!waiter.isClaiming) settle(waiter.cancellation);
      };
      const startDeadline = (): Cancel =>
        clock.schedule(deadlineMs, () => settle(new HoldfastError('HF_DEADLINE_EXCEEDED')));
      const endWait = (): void => {
        waiter.isLast = true;
        cancelTimer = startDeadline();
        this.wake();
      };
      let cancelTimer = waiter.isLast ? startDeadline() : clock.schedule(demand.waitMs, endWait);
      signal?.addEventListener('abort', abort);
      this.#waiters.add(waiter);
      this.wake();
    });
  }

  /** Starts a poll, after the current one. Without requests, it only does the housekeeping. */
  wake(): void {
    this.#isDirty = true;
    if (this.#isRunning || this.#isClosed) return;
    this.#isRunning = true;
    this.#transport.clock.defer(() => void this.#run());
  }

  close(error: Error): void {
    this.#isClosed = true;
    this.#stopWatching();
    this.#cancelLinger?.();
    this.#closed();
    for (const waiter of this.#waiters) waiter.settle(error);
  }

  async #run(): Promise<void> {
    while (this.#isDirty && !this.#isClosed) {
      this.#isDirty = false;
      const waiters = [...this.#waiters];
      try {
        await this.#poll(waiters);
      } catch (error) {
        // Housekeeping that has failed is done by the next receive.
        for (const waiter of waiters) waiter.settle(waiter.cancellation ?? asError(error));
      }
    }
    this.#isRunning = false;
    if (this.#isClosed) return;
    if (this.#waiters.size > 0) this.#startWatching();
    else if (this.#watch === undefined) this.close(new Error('the queue has no receivers'));
  }

  async #poll(waiters: readonly Waiter[]): Promise<void> {
    const keys = this.#keys;
    const beganMs = this.#transport.clock.monotonicMs();
    const call = new Call(this.#transport, { tenant: waiters[0]?.tenant });
    const last = waiters.filter(({ isLast }) => isLast);
    const wanted = Math.min(
      MESSAGES_MAX,
      waiters.reduce((sum, { maxMessages }) => sum + maxMessages, 0),
    );
    const skip = randomInteger(this.#random, 0, Math.min(SKIP_MAX, 2 ** this.#conflicts - 1));
    const scanReady = (): Promise<DueRows | undefined> =>
      wanted === 0 ? Promise.resolve(undefined) : this.#scanReady(wanted, skip, call);
    const [inbox, timers, unkept] = await Promise.all([
      call.scan(keys.in('inbox'), { rowsMax: 1 }),
      call.scan(keys.in('timers'), { rowsMax: 1 }),
      scanReady(),
    ]);
    const dueInMs = findFirstDueMs(keys, timers) - timers.nowMs;
    let isComplete = dueInMs > 0;
    if (isComplete) this.#wakeIn(dueInMs);
    else await fireTimers(keys, call);
    if (inbox.rows.length > 0) isComplete = (await drainInbox(keys, call)) && isComplete;
    const ready = dueInMs <= 0 || inbox.rows.length > 0 ? await scanReady() : unkept;
    if (ready !== undefined && Number.isFinite(ready.nextDueMs)) this.#wakeIn(ready.nextDueMs - ready.nowMs);
    if (ready !== undefined && ready.rows.length > 0) {
      const succeeded = await this.#claim(waiters, ready, skip, beganMs, call);
      this.#conflicts = succeeded ? 0 : this.#conflicts + 1;
      if (waiters.some((waiter) => this.#waiters.has(waiter))) isComplete = false;
    } else {
      for (const waiter of last) waiter.emptyPolls++;
    }
    for (const waiter of last) if (isComplete || waiter.emptyPolls >= EMPTY_POLLS_MAX) waiter.settle([]);
    if (!isComplete) this.#isDirty = true;
  }

  /** Reads rows until they have `wanted` messages, or all that fit into a poll. */
  async #scanReady(wanted: number, skip: number, call: Call): Promise<DueRows> {
    for (let bytesMax = FIRST_SCAN_BYTES * (1 + skip); ; bytesMax *= 4) {
      const ready = await scanDue(this.#keys, call, {
        rowsMax: wanted + skip,
        bytesMax,
      });
      const messages = ready.rows.reduce((sum, { value }) => sum + value.length, 0);
      if (
        ready.isComplete ||
        messages >= wanted ||
        Number.isFinite(ready.nextDueMs) ||
        bytesMax >= POLL_BYTES
      )
        return ready;
    }
  }

  /**
   * Returns false after a conflict with another process.
   *
   * @param beganMs a monotonic time before the rows were read, and so before the visibility timeouts begin
   */
  async #claim(
    waiters: readonly Waiter[],
    { rows, nowMs }: DueRows,
    skip: number,
    beganMs: number,
    call: Call,
  ): Promise<boolean> {
    const writer = new QueueWriter(new Draft(), this.#keys);
    const unread = rows.slice(skip % rows.length);
    const claims = new Map<Waiter, Claim[]>();
    let segment: Message[] = [];
    let left = MESSAGES_MAX;
    let overflowBytes = 0;
    const peek = (): Message | undefined => {
      const row = segment.length === 0 ? unread.shift() : undefined;
      if (row !== undefined) {
        writer.draft.check(row, row.revision).delete(row);
        segment = row.value.map((message) => toMessage(message, row));
      }
      return segment.at(0);
    };
    for (const waiter of waiters.filter((each) => this.#waiters.has(each))) {
      const own: Claim[] = [];
      for (let next; left > 0 && own.length < waiter.maxMessages && (next = peek()) !== undefined; left--) {
        const runsAlone = mustRunAlone(next);
        if (own.length > 0 && (runsAlone || own[0].runsAlone)) break;
        if (overflowBytes > POLL_BYTES || !permits(waiter, next, own.length === 0)) break;
        if (!pay(waiter, own.length + 1)) break;
        overflowBytes += readOverflowBytes(next.overflow);
        segment.shift();
        writer.forgetPlace(next);
        const message = { ...next, attempts: (next.attempts ?? 0) + 1 };
        const parked = { message, dueMs: nowMs + 1 + waiter.visibilityMs };
        const receipt = formatReceipt(message, randomHex(this.#random, 16), parked.dueMs);
        writer.park(receipt, parked);
        own.push({ ...parked, receipt, runsAlone });
      }
      if (own.length > 0) claims.set(waiter, own);
    }
    if (claims.size === 0) return true;
    writer.makeReady(segment);
    for (const waiter of claims.keys()) waiter.isClaiming = true;
    try {
      const bodies = await this.#readBodies([...claims.values()].flat(), call);
      if (!(await call.commit(writer.finish())).succeeded) return false;
      await this.#deliver(claims, bodies, beganMs, call);
      return true;
    } finally {
      for (const waiter of claims.keys()) {
        waiter.isClaiming = false;
        if (waiter.cancellation !== undefined) waiter.settle(waiter.cancellation);
      }
    }
  }

  /** The bodies in overflow rows, by receipt. If one is missing, its message has left its row, and the claim fails. */
  async #readBodies(claims: readonly Claim[], call: Call): Promise<ReadonlyMap<string, string | undefined>> {
    const bodies = new Map<string, string | undefined>();
    for (const { receipt, message } of claims)
      if (message.overflow !== undefined)
        bodies.set(receipt, await readOverflow(this.#keys, message.overflow, call));
    return bodies;
  }

  async #deliver(
    claims: ReadonlyMap<Waiter, readonly Claim[]>,
    bodies: ReadonlyMap<string, string | undefined>,
    beganMs: number,
    call: Call,
  ): Promise<void> {
    const unwanted = [...claims].flatMap(([waiter, own]) => {
      const validForMs = Math.floor(beganMs - waiter.arrivedMs) + waiter.visibilityMs;
      const received = own.map(({ message, receipt, runsAlone }) => ({
        ...toMessageInfo(message, {}),
        body: bodies.get(receipt) ?? message.body,
        receipt,
        validForMs,
        ...(runsAlone && { runsAlone }),
      }));
      return waiter.cancellation === undefined && waiter.settle(received) ? [] : own;
    });
    if (unwanted.length > 0) await this.#giveBack(unwanted, call.restart());
  }

  /** Undoes the claims for requests that were cancelled in the meantime. If this fails, their visibility timeouts end them. */
  async #giveBack(claims: readonly Claim[], call: Call): Promise<void> {
    const writer = new QueueWriter(new Draft(), this.#keys);
    for (const claim of claims) {
      writer.draft.check(this.#keys.in('parked', claim.receipt), true);
      writer.unpark(claim.receipt, claim.dueMs);
      writer.makeReady([{ ...claim.message, attempts: (claim.message.attempts ?? 1) - 1 }]);
    }
    await call.commit(writer.finish());
    this.#isDirty = true;
  }

  #startWatching(): void {
    const keys = this.#keys;
    this.#linger();
    if (this.#watch !== undefined) return;
    let isEstablished = false;
    const interval = { start: utf8(keys.in('inbox').key), end: utf8(endOfPrefix(keys.in('ready').key)) };
    const [{ tenant }] = this.#waiters;
    // From now on, followed by another poll: older changes would be searched among the versions of all finished messages.
    this.#watch = this.#transport.watch(
      { keyspace: keys.keyspace, ...interval, after: 0, tenant },
      {
        change: (change) => this.#change(change),
        progress: () => {
          if (!isEstablished) this.wake();
          isEstablished = true;
        },
        ended: (error) => this.close(error),
      },
    );
  }

  #change(change: Change): void {
    const { kind, key, revision } = change.record;
    this.#watch?.taken(change);
    if (kind !== ChangeKind.put || this.#waiters.size === 0) return;
    const text = decodeUtf8(key) ?? '';
    const dueInMs =
      ((this.#keys.readTimer(text) ?? this.#keys.readReady(text))?.dueMs ?? 0) - wallMsOfRevision(revision);
    if (dueInMs > 0) this.#wakeIn(dueInMs);
    else this.wake();
  }

  #wakeIn(delayMs: number): void {
    const { clock } = this.#transport;
    const waitMs = Math.min(Math.max(1, delayMs), TIMER_MS_MAX);
    const atMs = clock.monotonicMs() + waitMs;
    if (this.#isClosed || (this.#timer !== undefined && this.#timer.atMs <= atMs)) return;
    this.#timer?.cancel();
    const cancel = clock.schedule(waitMs, () => {
      this.#timer = undefined;
      if (this.#waiters.size > 0) this.wake();
    });
    this.#timer = { atMs, cancel };
  }

  /** A queue with a backlog needs no watch, which would deliver every message once more. */
  #linger(): void {
    this.#cancelLinger?.();
    this.#cancelLinger = this.#transport.clock.schedule(LINGER_MS, () => {
      if (this.#isRunning) this.#stopWatching();
      else if (this.#waiters.size > 0) this.#linger();
      else this.close(new Error('the queue has no receivers'));
    });
  }

  #stopWatching(): void {
    this.#watch?.cancel();
    this.#timer?.cancel();
    [this.#watch, this.#timer] = [undefined, undefined];
  }
}

/** Whether the request may see the message. If not, it fails, unless it has got others. */
function permits(waiter: Waiter, message: Message, isEmpty: boolean): boolean {
  try {
    checkSource(message, waiter);
    return true;
  } catch (error) {
    if (isEmpty) waiter.settle(asError(error));
    return false;
  }
}

/** Whether the request has paid for so many messages, or can pay for the last of them now. */
function pay(waiter: Waiter, messages: number): boolean {
  if (messages <= waiter.paid) return true;
  if (waiter.deliveryMeter?.payForMessage(messages === 1) === false) return false;
  waiter.paid = messages;
  return true;
}
