import type { Client } from '@holdfast/client';
import { type Prng, type Random, randomChance, randomInteger } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import type { History, Operation } from '../checkers/history.ts';
import { Violation } from '../checkers/violation.ts';
import type { Mask } from '../runs/mask.ts';
import { Phase, type Scheduler } from '../world/scheduler.ts';

/** Activity of the workers. */
export interface Pace {
  /** Longest pause between two operations of a worker. */
  readonly thinkMs: number;
  readonly deadlineMs: number;
}

/** The environment of a worker. */
export interface WorkerWorld {
  /** Unique among all workers of a run. */
  readonly process: number;
  readonly client: Client;
  readonly scheduler: Scheduler;
  readonly random: Prng;
  readonly pace: Pace;
  readonly mask: Mask;
}

/** After errors without any waiting, a client without a reachable node pauses this long, to avoid a busy loop. */
const PAUSE_US = 100_000;

/** A sequence of operations. The next one begins a while after the previous one has ended. */
export abstract class Worker<H = unknown> {
  readonly process: number;
  protected readonly history: H;
  protected readonly client: Client;
  protected readonly pace: Pace;
  readonly #scheduler: Scheduler;
  readonly #random: Prng;
  readonly #mask: Mask;
  #stopped = false;
  #paused = false;
  /** Number of steps begun, including those that the mask omits. */
  steps = 0;
  /** An operation is in progress. */
  busy = false;
  /** Number of writes that were acknowledged or decided by the log. */
  writes = 0;

  constructor({ process, client, scheduler, random, pace, mask }: WorkerWorld, history: H) {
    this.history = history;
    this.process = process;
    this.client = client;
    this.pace = pace;
    this.#scheduler = scheduler;
    this.#random = random;
    this.#mask = mask;
  }

  /** No more steps will follow. */
  get ended(): boolean {
    return this.#stopped || this.steps >= this.#mask.stepLimit(this.process);
  }

  start(): void {
    const thinkUs = randomInteger(this.#random, 0, this.pace.thinkMs * 1000);
    this.#scheduler.schedule(this.#paused ? PAUSE_US : thinkUs, Phase.input, undefined, () => this.#begin());
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Chooses and performs one operation. All random choices use `random`. */
  protected abstract step(random: Random): Promise<void>;

  /**
   * Performs and records one operation.
   * @param perform undefined when the operation certainly had no effect
   * @param expected converts an error that is a result
   */
  protected async record<Call, Result>(
    this: Worker<History<Call, Result>>,
    operation: Operation<Call, Result>,
    isRead: boolean,
    perform: () => Promise<Result | undefined>,
    expected: (error: HoldfastError) => Result | undefined = () => undefined,
  ): Promise<Result | undefined> {
    const { history } = this;
    try {
      const result = await perform();
      if (result === undefined) history.fail(operation);
      else history.ok(operation, result);
      return result;
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      const result = expected(error);
      if (result !== undefined) {
        history.ok(operation, result);
        return result;
      }
      if (!isExplained(error))
        throw new Violation('unexpected-answer', `${JSON.stringify(operation)} got ${error.message}`);
      if (isRead || error.outcome === 'not_applied') history.fail(operation);
      else history.info(operation);
      this.#paused = randomChance(this.#random, 0.1);
      return undefined;
    }
  }

  #begin(): void {
    if (this.ended) return;
    // Each step has its own random stream, so that omitting one does not change the others.
    const random = this.#random.fork();
    this.#paused = false;
    if (!this.#mask.keepsStep(this.process, this.steps++)) {
      this.start();
      return;
    }
    this.busy = true;
    this.step(random).then(
      () => {
        this.busy = false;
        this.start();
      },
      (error: unknown) => this.#scheduler.fail(error),
    );
  }
}

/** A fault can cause this error. Unplanned exceptions are reported by the node itself. */
function isExplained({ retryable, outcome, code }: HoldfastError): boolean {
  return retryable || outcome === 'unknown' || code === 'HF_CANCELLED' || code === 'HF_INTERNAL';
}
