import type { Clock } from '@holdfast/io';
import type { Replica } from './replica.ts';

/** The sockets are read between two turns, so pings and requests wait for at most this many replicas. */
const TURN_REPLICAS_MAX = 512;

/**
 * The current turn of the event loop. Input only wakes replicas and collects responses; the work is done once, at the
 * end.
 */
export class Turn {
  readonly #clock: Pick<Clock, 'defer'>;
  #awake = new Set<Replica>();
  #isPlanned = false;
  #work: (() => void) | undefined;

  constructor(clock: Pick<Clock, 'defer'>) {
    this.#clock = clock;
  }

  /** @param work called at the end of every turn with work; undefined: never again */
  onEnd(work: (() => void) | undefined): void {
    this.#work = work;
  }

  /** The replica has work for this turn. */
  wake(replica: Replica): void {
    this.#awake.add(replica);
    this.plan();
  }

  /** Schedules the end of the turn for responses or messages. */
  plan(): void {
    if (this.#isPlanned || this.#work === undefined) return;
    this.#isPlanned = true;
    this.#clock.defer(() => {
      this.#isPlanned = false;
      this.#work?.();
    });
  }

  /** The replicas with work. Replicas that wake after this call belong to the next turn, like those beyond the limit. */
  take(): ReadonlySet<Replica> {
    const awake = this.#awake;
    if (awake.size <= TURN_REPLICAS_MAX) {
      this.#awake = new Set();
      return awake;
    }
    const first = new Set([...awake].slice(0, TURN_REPLICAS_MAX));
    for (const replica of first) awake.delete(replica);
    this.plan();
    return first;
  }
}
