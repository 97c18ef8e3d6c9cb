import type { Scheduler } from '@holdfast/sim';

/** Virtual time that passes after the last operation, in milliseconds, so that watches get their changes. */
const CALM_MS = 200;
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

  /** @param isBusy operations are in progress */
  constructor(scheduler: Scheduler, isBusy: () => boolean) {
    this.#scheduler = scheduler;
    this.#isBusy = isBusy;
    // Only clients of the test plan anything while the time stands still.
    scheduler.onOutside = () => void this.#begin();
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

  /** Lets everything that is planned in the next time happen. */
  async pass(ms: number): Promise<void> {
    await this.calm();
    await this.#scheduler.runUntil(this.#scheduler.nowUs + ms * 1000);
  }

  close(): void {
    this.#isClosed = true;
    this.#scheduler.onOutside = undefined;
  }

  #begin(): Promise<void> {
    this.#running ??= this.#run().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  async #run(): Promise<void> {
    const scheduler = this.#scheduler;
    let calmUs = scheduler.nowUs;
    while (!this.#isClosed && scheduler.nowUs < calmUs + CALM_MS * 1000) {
      await scheduler.runUntil(calmUs + CALM_MS * 1000, () => this.#isClosed || this.#isBusy());
      if (!this.#isBusy()) break;
      await scheduler.runUntil(Number.POSITIVE_INFINITY, () => this.#isClosed || !this.#isBusy());
      calmUs = scheduler.nowUs;
    }
  }
}
