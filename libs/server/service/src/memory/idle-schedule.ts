/** Interval between two calls of {@link IdleSchedule.tick}, in milliseconds. */
export const IDLE_TICK_MS = 1000;
/** Ticks between two polls of the load. */
const POLL_TICKS = 10;
/** Idle polls after which memory is released: when a data node has flushed its memtable, and when its threads have ended. */
const IDLE_POLLS: readonly number[] = [4, 9];
/** Polls until an idle process releases memory again: ten minutes. */
const REPEAT_POLLS = 60;
/** Probes, metrics and the background work of a cluster stay below this many requests per second. */
const IDLE_REQUESTS_PER_SECOND = 25;
/** An idle process is active for less than this share of the time. */
const IDLE_SHARE = 0.1;
/** The length of the turn of a data node, and of its first part, in which a pause can begin. In milliseconds. */
const TURN_MS = 5000;
const TURN_START_MS = 1500;

/** The work of a process since its start. */
export interface Load {
  /** The time of this sample, by a monotonic clock. */
  readonly atMs: number;
  readonly requests: number;
  /** The active time of the event loop, which includes the time in which a turn waits for a processor. */
  readonly loopMs: number;
  /** The processor time of all threads. */
  readonly processorMs: number;
}

/** The place of a data node among the members of its cluster, which take turns to pause. */
export interface Rotation {
  readonly members: number;
  /** The number of members with a smaller id. */
  readonly position: number;
  /** The time of the cluster, in milliseconds since 1970. */
  readonly timeMs: number;
}

/**
 * Whether a process was idle between two samples. Little processor time does not show that, because a busy machine gives little
 * to a process that needs more.
 *
 * @param intervalMs the limits apply to at least this time, so that a sample shortly after the last one is conclusive
 */
export function isIdle(before: Load, after: Load, intervalMs: number): boolean {
  const elapsedMs = Math.max(intervalMs, after.atMs - before.atMs);
  const activeMs = Math.max(after.loopMs - before.loopMs, after.processorMs - before.processorMs);
  const requests = after.requests - before.requests;
  return requests < (IDLE_REQUESTS_PER_SECOND * intervalMs) / 1000 && activeMs < IDLE_SHARE * elapsedMs;
}

/** Whether no other data node depends on this process. Otherwise, a long pause can cause an election. */
export function isAlone(rotation: Rotation | undefined): boolean {
  return rotation === undefined || rotation.members === 1;
}

function mayPause(rotation: Rotation | undefined): boolean {
  if (rotation === undefined || isAlone(rotation)) return true;
  const { members, position, timeMs } = rotation;
  return Math.floor(timeMs / TURN_MS) % members === position && timeMs % TURN_MS < TURN_START_MS;
}

/** Decides when a process pauses to release memory: after it has been idle for a while, and for a data node only in its turn. */
export class IdleSchedule {
  readonly #readLoad: () => Load;
  readonly #readRotation: () => Rotation | undefined;
  #polled: Load;
  #ticks = 0;
  #idlePolls = 0;
  #isDue = false;

  /** @param readRotation returns undefined if the process has no data node */
  constructor(readLoad: () => Load, readRotation: () => Rotation | undefined) {
    this.#readLoad = readLoad;
    this.#readRotation = readRotation;
    this.#polled = readLoad();
  }

  /** Calls `release` if the process can pause now. The work of that call does not count as load. */
  tick(release: (isAlone: boolean) => void): void {
    if (++this.#ticks % POLL_TICKS === 0) this.#poll();
    if (!this.#isDue) return;
    const rotation = this.#readRotation();
    if (!mayPause(rotation) || !this.#isIdleUntil(this.#readLoad())) return;
    this.#isDue = false;
    release(isAlone(rotation));
    this.#polled = this.#readLoad();
  }

  #poll(): void {
    const load = this.#readLoad();
    this.#idlePolls = this.#isIdleUntil(load) ? this.#idlePolls + 1 : 0;
    this.#polled = load;
    this.#isDue = this.#idlePolls > 0 && (this.#isDue || IDLE_POLLS.includes(this.#idlePolls % REPEAT_POLLS));
  }

  #isIdleUntil(load: Load): boolean {
    return isIdle(this.#polled, load, POLL_TICKS * IDLE_TICK_MS);
  }
}
