import { assert } from '@holdfast/io';

/** An element of a {@link TimerWheel}, with at most one time. */
export interface Timed<T> {
  /** Its time, in milliseconds of a monotonic clock. */
  wakeAtMs: number;
  /** Slot of the wheel, -1 when it is not in the wheel. */
  wheelSlot: number;
  wheelPrevious: T | undefined;
  wheelNext: T | undefined;
}

const SLOTS = 2048;
/** Width of a slot in milliseconds: an element is due at most this late, and never early. */
export const WHEEL_STEP_MS = 4;

/**
 * Many timeouts with one timer: adding and removing take constant time (Varghese and Lauck 1987, scheme 6), because
 * nearly all timeouts are removed before they are due. Times after more than 8 seconds wait in the last slot and are
 * added again from there.
 */
export class TimerWheel<T extends Timed<T>> {
  readonly #slots: (T | undefined)[] = new Array<T | undefined>(SLOTS).fill(undefined);
  /** All steps up to this one were processed. */
  #step = 0;
  #count = 0;

  get count(): number {
    return this.#count;
  }

  /** @returns when {@link advance} must be called at the latest, in milliseconds */
  add(element: T, wakeAtMs: number, nowMs: number): number {
    assert(element.wheelSlot === -1, 'an element waits for one moment at most');
    if (this.#count === 0) this.#step = Math.max(this.#step, Math.floor(nowMs / WHEEL_STEP_MS));
    element.wakeAtMs = wakeAtMs;
    const wanted = Math.ceil(wakeAtMs / WHEEL_STEP_MS);
    const step = Math.min(Math.max(wanted, this.#step + 1), this.#step + SLOTS - 1);
    const slot = step % SLOTS;
    const head = this.#slots[slot];
    element.wheelSlot = slot;
    element.wheelPrevious = undefined;
    element.wheelNext = head;
    if (head !== undefined) head.wheelPrevious = element;
    this.#slots[slot] = element;
    this.#count++;
    return step * WHEEL_STEP_MS;
  }

  remove(element: T): void {
    const slot = element.wheelSlot;
    if (slot === -1) return;
    const { wheelPrevious, wheelNext } = element;
    if (wheelPrevious === undefined) this.#slots[slot] = wheelNext;
    else wheelPrevious.wheelNext = wheelNext;
    if (wheelNext !== undefined) wheelNext.wheelPrevious = wheelPrevious;
    element.wheelSlot = -1;
    element.wheelPrevious = undefined;
    element.wheelNext = undefined;
    this.#count--;
  }

  /** Removes all due elements and calls `onDue` for each, which can add and remove elements. */
  advance(nowMs: number, onDue: (element: T) => void): void {
    const target = Math.floor(nowMs / WHEEL_STEP_MS);
    // After a long pause, one full turn covers all slots.
    this.#step = Math.max(this.#step, target - SLOTS);
    while (this.#step < target && this.#count > 0) {
      const step = ++this.#step;
      const slot = step % SLOTS;
      // An element that is added to the empty wheel moves the step to the present, and can be in this slot for the next turn.
      let element = this.#slots[slot];
      while (element !== undefined && this.#step === step) {
        this.remove(element);
        if (element.wakeAtMs > nowMs) this.add(element, element.wakeAtMs, nowMs);
        else onDue(element);
        element = this.#slots[slot];
      }
    }
    this.#step = Math.max(this.#step, target);
  }

  /** Removes all elements and calls `each` for them. */
  drain(each: (element: T) => void): void {
    for (let slot = 0; slot < SLOTS; slot++) {
      for (let element = this.#slots[slot]; element !== undefined; element = this.#slots[slot]) {
        this.remove(element);
        each(element);
      }
    }
  }

  /** When the next element can be due, in milliseconds; undefined when there is none. */
  nextMs(): number | undefined {
    if (this.#count === 0) return undefined;
    for (let step = this.#step + 1; step < this.#step + SLOTS; step++) {
      if (this.#slots[step % SLOTS] !== undefined) return step * WHEEL_STEP_MS;
    }
    return undefined;
  }
}
