import { Phase, type Scheduler } from '@holdfast/sim';

/** Virtual time that passes after the last operation, in milliseconds, so that watches get their changes. */
const CALM_MS = 200;
/** Operations that timers begin, such as renewals, never end. They keep the time going for at most so many idle milliseconds. */
const BACKGROUND_MS_MAX = 1000;
/** A wait without any operation in progress ends after this virtual time, in milliseconds. */
const WAIT_MS_MAX = 60_000;

/**
 * Lets the time of the simulation pass while there is work, and stand still otherwise. So tests do not depend on the speed of
 * their machine, and a test that computes for a minute finds the same cluster as before.
 */
export class VirtualTime {
  readonly #scheduler: Scheduler;
  readonly #isBusy: () => boolean;
  #running: Promise<void> | undefined;
  #isClosed = false;
  /** Idle time since the last operation that no timer has begun. */
  #backgroundUs = 0;
  /** Called when the time has come to a stop. */
  onCalm: (() => void) | undefined;

  /** @param isBusy operations are in progress */
  constructor(scheduler: Scheduler, isBusy: () => boolean) {
    this.#scheduler = scheduler;
    this.#isBusy = isBusy;
    // Only clients of the test plan anything while the time stands still.
    scheduler.onOutside = () => {
      this.#backgroundUs = 0;
      void this.#begin();
    };
  }

  /** Resolves when all work is done and the time stands still. */
  async calm(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
  }

  /** Lets time pass until `isDone`. */
  async until(isDone: () => boolean): Promise<void> {
    await this.calm();
    const scheduler = this.#scheduler;
    await scheduler.runUntil(scheduler.nowUs + WAIT_MS_MAX * 1000, isDone);
    if (!isDone()) throw new Error(`nothing has happened in ${WAIT_MS_MAX} ms of the cluster`);
  }

  /** Lets everything that is planned in the next time happen, or until `isDone`. Work that is under way then is completed. */
  async pass(ms: number, isDone: () => boolean = () => false): Promise<void> {
    await this.calm();
    const scheduler = this.#scheduler;
    const endUs = scheduler.nowUs + Math.max(0, ms) * 1000;
    await this.#occupy(async () => {
      await scheduler.runUntil(endUs, () => this.#isClosed || isDone());
      if (this.#isBusy() || isDone()) await this.#run();
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#scheduler.onOutside = undefined;
  }

  #begin(): Promise<void> {
    return this.#running ?? this.#occupy(() => this.#run());
  }

  #occupy(run: () => Promise<void>): Promise<void> {
    this.#backgroundUs = 0;
    this.#running = run().finally(() => {
      this.#running = undefined;
      this.onCalm?.();
    });
    return this.#running;
  }

  async #run(): Promise<void> {
    const scheduler = this.#scheduler;
    let calmUs = scheduler.nowUs;
    while (!this.#isClosed && (this.#backgroundUs < BACKGROUND_MS_MAX * 1000 || this.#isBusy())) {
      await scheduler.runUntil(calmUs + CALM_MS * 1000, () => this.#isClosed || this.#isBusy());
      if (!this.#isBusy()) break;
      const isBackground = scheduler.phase === Phase.timer;
      this.#backgroundUs = isBackground ? this.#backgroundUs + scheduler.nowUs - calmUs : 0;
      await scheduler.runUntil(Number.POSITIVE_INFINITY, () => this.#isClosed || !this.#isBusy());
      calmUs = scheduler.nowUs;
    }
  }
}
