import { type Cancel, type Clock, KeyedMutex, type Random } from '@holdfast/io';
import type { CallOptions } from '@holdfast/transport';
import { hasCode, HoldfastError } from '@holdfast/wire';
import { chooseRetry, type Conflict, FIRST_ATTEMPT, type History } from './policy.ts';

/** The longest time for which one retry delays the others, in milliseconds. Its function may be slow, or wait for one of them. */
const HOLD_MS_MAX = 500;
/** A retry that runs out of less time than this is not the fault of the cluster, in milliseconds. */
const SHORT_MS = 1000;

export type LoopClock = Pick<Clock, 'monotonicMs' | 'schedule'>;

export interface Budget extends Pick<CallOptions, 'signal'> {
  /** The deadline of all attempts, on the monotonic clock. */
  readonly getEndMs: () => number;
}

export type Ending<R, C extends Conflict = Conflict> = { readonly result: R } | { readonly conflict: C };

/** Repeats the transactions of one client until they commit. */
export class ConflictLoop {
  readonly #clock: LoopClock;
  readonly #random: Random;
  /**
   * Serializes the retries after a conflict on the same key. Only one of them could commit anyway, so n transactions need about 2n
   * attempts instead of n²/2. Isolation comes from the checks of each commit.
   */
  readonly #turns: KeyedMutex;

  constructor(clock: LoopClock, random: Random) {
    this.#clock = clock;
    this.#random = random;
    this.#turns = new KeyedMutex(clock, { order: 'deadline', holdMsMax: HOLD_MS_MAX });
  }

  /** @throws HoldfastError `HF_CONFLICT` at the deadline, `HF_CANCELLED`; what `attempt` throws */
  async run<R, C extends Conflict>(
    { getEndMs, signal }: Budget,
    attempt: (history: History<C>) => Promise<Ending<R, C>>,
  ): Promise<R> {
    const clock = this.#clock;
    let endTurn: Cancel | undefined;
    try {
      for (let history: History<C> = FIRST_ATTEMPT; ;) {
        const beganMs = clock.monotonicMs();
        const ending = await attempt(history).catch((error: unknown) => {
          const isSpent = history.attempt > 1 && isLate(error) && getEndMs() - beganMs < SHORT_MS;
          throw isSpent ? conflictError(history.attempt - 1, error) : error;
        });
        if ('result' in ending) return ending.result;
        const { conflict } = ending;
        const { key = '', remedy, canReuse } = conflict;
        if (remedy === undefined) {
          endTurn?.();
          endTurn = canReuse === true ? this.#turns.tryAcquire(key) : undefined;
        }
        const nowMs = clock.monotonicMs();
        const known = { tookMs: nowMs - beganMs, leftMs: getEndMs() - nowMs, hasTurn: endTurn !== undefined };
        const retry = chooseRetry(history, conflict, known, this.#random);
        if (retry === undefined) throw conflictError(history.attempt, conflict.cause);
        if (retry.delayMs > 0) {
          endTurn?.();
          endTurn = undefined;
          await unlessAborted<void>(signal, (done) => clock.schedule(retry.delayMs, done));
        }
        if (retry.needsTurn && key !== '')
          endTurn ??= await unlessAborted<Cancel>(signal, (done) =>
            this.#turns.acquire(key, getEndMs(), done),
          );
        if (clock.monotonicMs() >= getEndMs()) throw conflictError(history.attempt, conflict.cause);
        ({ history } = retry);
      }
    } finally {
      endTurn?.();
    }
  }
}

function isLate(error: unknown): error is HoldfastError {
  return (
    hasCode(error, 'HF_DEADLINE_EXCEEDED', 'HF_TIMEOUT', 'HF_NO_QUORUM', 'HF_OVERLOADED') &&
    error.outcome === 'not_applied'
  );
}

/**
 * Waits between two attempts.
 * @param wait calls `done`, unless it is cancelled
 * @throws HoldfastError `HF_CANCELLED`
 */
function unlessAborted<T>(
  signal: CallOptions['signal'],
  wait: (done: (result: T) => void) => Cancel,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const fail = (): void =>
      reject(new HoldfastError('HF_CANCELLED', { outcome: 'not_applied', cause: signal?.reason }));
    if (signal?.aborted === true) return fail();
    const abort = (): void => {
      cancel();
      fail();
    };
    signal?.addEventListener('abort', abort);
    const cancel = wait((result) => {
      signal?.removeEventListener('abort', abort);
      resolve(result);
    });
  });
}

function conflictError(attempts: number, cause: HoldfastError | undefined): HoldfastError {
  const detail = `${attempts} attempts conflicted with other writes; nothing was applied`;
  return new HoldfastError('HF_CONFLICT', { detail, cause });
}
