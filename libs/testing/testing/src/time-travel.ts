// Imported, so that the fake timers of a test runner do not replace them.
import { clearTimeout, setImmediate, setTimeout } from 'node:timers';
import type { Activity } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { asError, type Clock } from '@holdfast/io';
import type { Deadlines } from './deadlines.ts';
import type { VirtualTime } from './virtual-time.ts';

const HOUR_MS = 60 * 60 * 1000;
/** The machines are awake for the end of a long time, in milliseconds: enough to elect leaders, and to expire values. */
const AWAKE_MS = 5000;
/** The nodes need a moment to notice that they have slept, in milliseconds. Until then, their revisions show the old time. */
const WAKING_MS = 500;
/** While workers process messages, one sleep is shorter than the longest visibility timeout. Both in milliseconds. */
const WORKING = { sleepMs: 11 * HOUR_MS, visibilityMs: 12 * HOUR_MS };
/** While a long poll waits at a gateway, the time passes in steps of so many real milliseconds. */
const TICK_MS = 100;

export interface TimeTravelParts {
  readonly time: VirtualTime;
  readonly clock: Clock;
  readonly deadlines: Deadlines;
  readonly sleep: (ms: number) => void;
  readonly hasFault: () => boolean;
  readonly report: (error: Error) => void;
}

/**
 * Lets long times pass: on request, and while the test waits for a lock or a message. The machines sleep from one deadline to the
 * next, so the cost depends on what happens, and not on the length of the time. Live holders do not notice a sleep.
 */
export class TimeTravel {
  readonly #parts: TimeTravelParts;
  readonly #clients: DirectClient[] = [];
  /** Requests of `client.coordination` that wait. */
  readonly #polls = { test: new Set<Activity>(), gateway: new Set<Activity>() };
  /** The end of the journeys that have begun or are due. They run one after the other. */
  #last: Promise<unknown> = Promise.resolve();
  #journeys = 0;
  /** Calls of `advance` in progress. They take over from a wait. */
  #advances = 0;
  /** The activities with which no time could end a wait. */
  #stalled: readonly Activity[] = [];
  #hasSlept = false;
  #tick: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(parts: TimeTravelParts) {
    this.#parts = parts;
    // After the promise callbacks, in which the test may continue.
    parts.time.onCalm = () => void setImmediate(() => this.#serveWaits());
  }

  /** Takes the holds and the waits of a client into account. */
  follow(client: DirectClient, user: 'test' | 'gateway'): DirectClient {
    this.#clients.push(client);
    const polls = this.#polls[user];
    for (const name of ['acquire', 'inspectLock', 'receive'] as const) {
      const send = Reflect.get(client.coordination, name) as (...given: unknown[]) => Promise<unknown>;
      Reflect.set(client.coordination, name, (...given: unknown[]) => {
        const poll = { kind: 'wait', hasEnd: true } as const;
        polls.add(poll);
        return send(...given).finally(() => polls.delete(poll));
      });
    }
    return client;
  }

  async advance(ms: number): Promise<void> {
    this.#advances++;
    try {
      await this.#enqueue(() => this.#travel(this.#nowMs + ms, () => this.#isClosed));
    } finally {
      this.#advances--;
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#tick);
    await this.#last;
  }

  get #nowMs(): number {
    return this.#parts.clock.wallMs();
  }

  get #activities(): readonly Activity[] {
    return [...this.#clients.flatMap(({ activities }) => [...activities]), ...this.#polls.test];
  }

  /** A wait with an end is counted by a monotonic clock, so the machines cannot sleep. */
  get #hasTimedWait(): boolean {
    return this.#activities.some((activity) => activity.kind === 'wait' && activity.hasEnd);
  }

  #enqueue(journey: () => Promise<void>): Promise<void> {
    const { time } = this.#parts;
    this.#journeys++;
    const done = this.#last.then(() => time.calm()).then(journey);
    this.#last = done
      .catch(() => undefined)
      .then(() => {
        this.#journeys--;
        time.onCalm?.();
      });
    return done;
  }

  /** The test has nothing else to do. If it waits, the time passes up to the next moment at which a wait can end. */
  #serveWaits(): void {
    if (this.#journeys > 0 || this.#isClosed) return;
    const { time, deadlines, report } = this.#parts;
    const begin = (journey: () => Promise<void>): void =>
      void this.#enqueue(journey).catch((error: unknown) => report(asError(error)));
    const activities = this.#activities;
    const waits = activities.filter(({ kind }) => kind === 'wait');
    if (waits.length > 0 && !areSame(activities, this.#stalled)) {
      const isOver = (): boolean =>
        this.#isClosed || this.#advances > 0 || !areSame(activities, this.#activities);
      begin(async () => {
        if (isOver()) return;
        if (this.#hasTimedWait) return this.#travel(this.#nowMs + HOUR_MS, isOver);
        const dueMs = await deadlines.findNextMs(activities, 'leases');
        if (Number.isFinite(dueMs)) return this.#travel(dueMs + 1, isOver);
        this.#stalled = activities;
        return time.calm();
      });
    } else if (this.#polls.gateway.size > 0) {
      this.#tick ??= setTimeout(() => {
        this.#tick = undefined;
        begin(() => time.pass(TICK_MS));
      }, TICK_MS).unref();
    }
  }

  async #travel(endMs: number, isOver: () => boolean): Promise<void> {
    const { time, deadlines, hasFault } = this.#parts;
    if (hasFault()) await time.pass(endMs - this.#nowMs, () => isOver() || !hasFault());
    // Before the first sleep, all clocks agree, and the cluster needs no help.
    while (this.#nowMs < endMs - (this.#hasSlept ? 0 : AWAKE_MS) && !isOver()) {
      const dueMs = await deadlines.findNextMs(this.#activities);
      await time.calm();
      if (isOver()) return;
      let isLast = dueMs > endMs;
      if (this.#hasTimedWait) {
        await time.pass(Math.min(dueMs, endMs) - this.#nowMs, () => isOver() || !this.#hasTimedWait);
        if (isOver()) return;
        if (this.#hasSlept) await this.#catchUp();
        continue;
      }
      const wakeMs = isLast ? endMs - AWAKE_MS : dueMs;
      if (wakeMs > this.#nowMs) isLast = (await this.#sleepUntil(wakeMs)) && isLast;
      else if (!isLast) await this.#catchUp();
      if (isLast) break;
    }
    if (!isOver()) await time.pass(endMs - this.#nowMs, isOver);
  }

  /** @returns false if the machines had to wake earlier */
  async #sleepUntil(wakeMs: number): Promise<boolean> {
    const { time, deadlines, sleep } = this.#parts;
    const before = this.#activities;
    const working = before.filter(({ kind }) => kind === 'delivery');
    await deadlines.extend(working, WORKING.visibilityMs);
    await time.calm();
    const ms = Math.max(0, wakeMs - this.#nowMs);
    const sleepMsMax = working.length > 0 ? WORKING.sleepMs : ms;
    // A worker may have received or settled a message in the meantime.
    const sleptMs = areSame(before, this.#activities) ? Math.min(ms, sleepMsMax) : 0;
    sleep(Math.max(0, sleptMs - WAKING_MS));
    await time.pass(Math.min(sleptMs, WAKING_MS));
    this.#hasSlept = true;
    await deadlines.extend(working);
    await this.#catchUp();
    return sleptMs === ms;
  }

  async #catchUp(): Promise<void> {
    await this.#parts.deadlines.catchUp(this.#activities);
    await this.#parts.time.calm();
  }
}

function areSame(some: readonly Activity[], others: readonly Activity[]): boolean {
  return some.length === others.length && some.every((activity, i) => activity === others[i]);
}
