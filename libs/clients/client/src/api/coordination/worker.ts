import { MESSAGES_MAX, VISIBILITY_MS_DEFAULT } from '@holdfast/coordination';
import { asError } from '@holdfast/io';
import type { AbortSignalLike } from '@holdfast/transport';
import { hasCode, HoldfastError, type Outcome } from '@holdfast/wire';
import { rejectGenerator } from '../arguments/reject-generator.ts';
import { KeepAlive } from './keep-alive.ts';
import { getDeliveryState, type Message } from './message.ts';
import { type Activity, type Controller, isTransient, type Session, type Signal } from './session.ts';
import type { AcknowledgementBatcher } from './acknowledgement-batcher.ts';
import { HandlerSlots } from './handler-slots.ts';

/**
 * Processes one message. When it returns, the message is acknowledged, unless the handler has settled it itself or has called
 * `retry`. When it throws, or has taken its signal and returns after that was aborted, the message is retried.
 *
 * @param context `signal` is aborted when the visibility timeout could not be extended, so another worker may get the message.
 * It is aborted from the start if the message has arrived too late
 */
export type MessageHandler<T> = (message: Message<T>, context: { readonly signal: Signal }) => unknown;

export interface WorkOptions<T> {
  /** Messages that are processed at the same time: 1 to 10,000. Default 1. */
  readonly concurrency?: number | undefined;
  /**
   * Further messages that are received ahead while handlers are quick: 0 to 100. One that gets no handler within a second, or before
   * the worker stops, is returned without using an attempt. A crash does use one. Default: `concurrency - 1`, at most 100.
   */
  readonly prefetch?: number | undefined;
  /** How long the message of a crashed worker stays invisible, in milliseconds. It is extended while the handler runs. Default 30,000. */
  readonly visibilityMs?: number | undefined;
  /**
   * The time limit of a handler in milliseconds. After it, its signal is aborted and the attempt counts as failed. The worker does not
   * wait for such a handler any longer. Default: none.
   */
  readonly timeoutMs?: number | undefined;
  /** Stops the worker like {@link Worker.close}. */
  readonly signal?: AbortSignalLike | undefined;
  /** Gets the errors of handlers, and those of requests that the worker survives. If it throws or rejects, the worker stops, and `done` rejects. It is not awaited. */
  readonly onError?: ((error: unknown, message: Message<T> | undefined) => unknown) | undefined;
}

/** Without a reason, each abort would create an exception with a stack. */
const SETTLED = new Error('the message has been processed');

type Receive<T> = (options: {
  readonly maxMessages: number;
  readonly visibilityMs: number;
  readonly signal: AbortSignalLike;
}) => Promise<readonly Message<T>[]>;

/** The queue of a worker. */
interface Source<T> {
  readonly receive: Receive<T>;
  /** Undefined if the transport itself combines acknowledgements. */
  readonly batcher: AcknowledgementBatcher | undefined;
}

/** Receives messages and runs a handler for each one. See `Queue.work`. */
export class Worker<T> implements AsyncDisposable {
  /**
   * Resolves when the worker has stopped and its handlers have ended. It rejects if receiving fails permanently, for example because
   * the keyspace was deleted; like any other promise, it must then have a handler.
   */
  readonly done: Promise<void>;
  readonly #session: Session;
  readonly #handler: MessageHandler<T>;
  readonly #options: WorkOptions<T>;
  readonly #controller: Controller;
  readonly #slots: HandlerSlots;
  readonly #batcher: AcknowledgementBatcher | undefined;
  /** Messages that have been received, and whose acknowledgements or retries have not ended. */
  #unsettled = 0;
  #waiting: (() => void)[] = [];
  /** The first exception of `onError`. */
  #failure: Error | undefined;

  /** @internal */
  constructor(
    session: Session,
    { receive, batcher }: Source<T>,
    handler: MessageHandler<T>,
    options: WorkOptions<T>,
  ) {
    this.#session = session;
    this.#handler = handler;
    this.#options = options;
    this.#controller = session.createController(options.signal);
    this.#batcher = batcher;
    const { concurrency = 1, prefetch = Math.min(concurrency - 1, MESSAGES_MAX) } = options;
    this.#slots = new HandlerSlots(session.clock, concurrency, prefetch);
    this.#controller.signal.addEventListener('abort', () => this.#slots.stop());
    this.done = this.#run(receive, 2 * (concurrency + prefetch));
  }

  /** Receives no further messages, and waits until the running handlers have ended and their messages are settled. A handler must not await it. */
  close(): Promise<void> {
    this.#controller.abort(undefined);
    return this.done;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #run(receive: Receive<T>, unsettledMax: number): Promise<void> {
    const { visibilityMs = VISIBILITY_MS_DEFAULT } = this.#options;
    const { signal } = this.#controller;
    // The next messages are received while the previous ones are being settled.
    const countFree = (): number => Math.min(this.#slots.demand, unsettledMax - this.#unsettled);
    try {
      for (let failures = 0; !signal.aborted; await this.#until(() => countFree() > 0)) {
        const maxMessages = Math.min(MESSAGES_MAX, countFree());
        // A slow handler can have lowered the demand in this turn.
        if (maxMessages <= 0) continue;
        try {
          const messages = await receive({ maxMessages, visibilityMs, signal });
          for (const message of messages) void this.#process(message, visibilityMs);
          if (messages.some((message) => getDeliveryState(message).runsAlone))
            await this.#until(() => this.#unsettled === 0);
          failures = 0;
        } catch (error) {
          if (signal.aborted) break;
          this.#report(error, undefined);
          await this.#session.backOff(error, failures++, signal);
        }
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      this.#controller.abort(undefined);
      await this.#until(() => this.#unsettled === 0);
    }
    if (this.#failure !== undefined) throw this.#failure;
  }

  #report(error: unknown, message: Message<T> | undefined): void {
    const report = new Promise((resolve) => resolve(this.#options.onError?.(error, message)));
    report.catch((failure: unknown) => {
      this.#failure ??= asError(failure);
      this.#controller.abort(undefined);
    });
  }

  /** Continues at the end of a turn, so that one receive serves all handlers that end in it. */
  async #until(isMet: () => boolean): Promise<void> {
    while (!isMet()) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    await new Promise<void>((resolve) => this.#session.clock.defer(resolve));
  }

  #wake(): void {
    for (const resume of this.#waiting.splice(0)) resume();
  }

  /** Rejects when the time limit has passed, and aborts the signal of the handler. */
  async #inTime(result: unknown, abort: (reason: unknown) => void): Promise<unknown> {
    const { timeoutMs } = this.#options;
    if (timeoutMs === undefined) return result;
    const { promise, reject } = Promise.withResolvers<never>();
    const cancel = this.#session.clock.schedule(timeoutMs, () => {
      const error = new HoldfastError('HF_DEADLINE_EXCEEDED', {
        detail: `the handler has not ended within ${timeoutMs} ms`,
      });
      reject(error);
      abort(error);
    });
    return Promise.race([result, promise]).finally(cancel);
  }

  /** Repeats an acknowledgement or a retry while the delivery lasts, so that an outage does not make a finished job run again. */
  async #persist(
    settle: () => Promise<unknown>,
    keepAlive: KeepAlive,
    earlier: Outcome = 'not_applied',
  ): Promise<void> {
    for (let [failures, mayBeApplied] = [0, earlier === 'unknown']; ; failures++) {
      try {
        await settle();
        return;
      } catch (error) {
        if (mayBeApplied && hasCode(error, 'HF_RECEIPT_STALE')) return;
        if (!isTransient(error) || keepAlive.signal.aborted) throw error;
        mayBeApplied ||= error.outcome === 'unknown';
        // When the signal is aborted, there is time for a last attempt.
        await this.#session.backOff(error, failures, keepAlive.signal).catch(() => undefined);
      }
    }
  }

  async #process(message: Message<T>, visibilityMs: number): Promise<void> {
    this.#unsettled++;
    const state = getDeliveryState(message);
    state.hasWorker = true;
    const { keyspace, name, receipt } = message;
    const of: Activity = { kind: 'delivery', delivery: message, visibilityMs };
    const keepAlive = new KeepAlive(this.#session, {
      of,
      ttlMs: visibilityMs,
      endsAtMs: state.endsAtMs,
      code: 'HF_RECEIPT_STALE',
      renew: async (options) => {
        if (state.isSettled) return;
        await this.#session.coordination.extend(
          { keyspace, name, receipt },
          of.extensionMs ?? visibilityMs,
          options,
        );
      },
    });
    const slot = this.#slots.acquire(() => !keepAlive.signal.aborted);
    try {
      if (slot === true || (await slot)) await this.#handle(message, keepAlive);
      else await this.#persist(() => message.defer(0).catch(unlessStale), keepAlive);
    } catch (error) {
      this.#report(error, message);
    }
    keepAlive.stop(SETTLED);
    this.#unsettled--;
    this.#wake();
  }

  /** Runs the handler in its slot, and settles the message. @throws HoldfastError if that fails */
  async #handle(message: Message<T>, keepAlive: KeepAlive): Promise<void> {
    const state = getDeliveryState(message);
    const startMs = this.#session.clock.monotonicMs();
    let retry: (() => Promise<unknown>) | undefined;
    const given: { signal?: Signal; limited?: Controller } = {};
    const limit = (): Controller => (given.limited ??= this.#session.createController(keepAlive.signal));
    const hasLimit = this.#options.timeoutMs !== undefined;
    try {
      if (state.runsAlone) await this.#until(() => this.#unsettled === 1);
      const context = {
        get signal() {
          const { signal } = keepAlive;
          return (given.signal = hasLimit ? limit().signal : signal);
        },
      };
      const result: unknown = await this.#inTime(this.#handler(message, context), (reason) =>
        limit().abort(reason),
      );
      rejectGenerator(result, 'a handler');
      // The handler may have returned because of its signal, with its work undone.
      if (given.signal?.aborted === true && !state.isSettled) throw given.signal.reason;
    } catch (error) {
      this.#report(error, message);
      retry = () => message.retry({ error: describeFailure(error) }).catch(unlessStale);
    }
    this.#slots.release(this.#session.clock.monotonicMs() - startMs);
    this.#wake();
    if (state.isSettled) return;
    if (retry !== undefined) return this.#persist(retry, keepAlive);
    if (state.isRejected) return;
    const outcome = await this.#batcher?.add(message);
    if (outcome === 'applied') state.isSettled = true;
    else await this.#persist(() => message.acknowledge(), keepAlive, outcome);
  }
}

/** The handler has probably failed because its delivery was stale, which has been reported. */
function unlessStale(error: unknown): void {
  if (!hasCode(error, 'HF_RECEIPT_STALE')) throw error;
}

/** An application can give its errors any message. */
function describeFailure(error: unknown): string {
  return asError(asError(error).message).message;
}
