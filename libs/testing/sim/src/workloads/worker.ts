import type { Client } from '@holdfast/client';
import {
  type Prng,
  type Random,
  randomChance,
  randomFraction,
  randomInteger,
  randomPick,
} from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import type { History, Operation } from '../checkers/history.ts';
import { Violation } from '../checkers/violation.ts';
import type { Cluster } from '../rig/cluster.ts';
import { KEEP_ALL, type Mask } from '../runs/mask.ts';

/** Activity of the workers. */
export interface Pace {
  /** Longest pause between two operations of a worker. */
  readonly thinkMs: number;
  readonly deadlineMs: number;
  /** The period of the bursts in which most operations begin. Default: half of `thinkMs`. */
  readonly burstMs?: number;
  /** How far from a burst an operation can begin, as shares of the period. Each operation draws one of them. */
  readonly burstSpreads?: readonly number[];
}

/** The environment of a worker. */
export interface WorkerWorld {
  /** Unique among all workers of a run. */
  readonly process: number;
  readonly client: Client;
  readonly cluster: Pick<Cluster, 'clock' | 'fail' | 'tolerates'>;
  readonly random: Prng;
  readonly pace: Pace;
  /** Default: every step is kept. */
  readonly mask?: Mask | undefined;
}

/** After errors without any waiting, a client without a reachable node pauses this long, to avoid a busy loop. */
const PAUSE_MS = 100;
/** The share of the operations that begin at any time. */
const UNALIGNED_CHANCE = 0.1;
const BURST_SPREADS = [0, 0, 0, 0, 0, 0.1];

/** A sequence of operations. The next one begins a while after the previous one has ended. */
export abstract class Worker<H = unknown> {
  readonly process: number;
  protected readonly history: H;
  protected readonly client: Client;
  protected readonly pace: Pace;
  readonly #cluster: WorkerWorld['cluster'];
  readonly #random: Prng;
  readonly #mask: Mask;
  #isStopped = false;
  #isBackingOff = false;
  /** Number of steps begun, including those that the mask omits. */
  steps = 0;
  /** An operation is in progress. */
  isBusy = false;
  /** Number of writes that were acknowledged or decided by the log. */
  writes = 0;

  constructor({ process, client, cluster, random, pace, mask = KEEP_ALL }: WorkerWorld, history: H) {
    this.history = history;
    this.process = process;
    this.client = client;
    this.pace = pace;
    this.#cluster = cluster;
    this.#random = random;
    this.#mask = mask;
  }

  /** No more steps will follow. */
  get hasEnded(): boolean {
    return this.#isStopped || this.steps >= this.#mask.stepLimit(this.process);
  }

  start(): void {
    const thinkMs = this.#drawThinkMs(this.#random);
    this.#cluster.clock.schedule(this.#isBackingOff ? PAUSE_MS : thinkMs, () => this.#begin());
  }

  stop(): void {
    this.#isStopped = true;
  }

  /**
   * The pause before the next operation. Most pauses end at a multiple of the period of bursts, or close to one. Races need
   * requests within milliseconds of each other, which independent pauses would produce only with many times as many requests.
   * Requests that arrive together also share frames, log entries and syncs, as they do under real load.
   */
  #drawThinkMs(random: Random): number {
    const { thinkMs, burstMs = thinkMs / 2 } = this.pace;
    const pauseMs = randomInteger(random, 0, thinkMs * 1000) / 1000;
    if (thinkMs < burstMs / 2 || randomChance(random, UNALIGNED_CHANCE)) return pauseMs;
    const nowMs = this.#cluster.clock.nowMs();
    const offsetMs =
      burstMs *
      randomPick(random, this.pace.burstSpreads ?? BURST_SPREADS) *
      (2 * randomFraction(random) - 1);
    const startMs = Math.round((nowMs + pauseMs) / burstMs) * burstMs + offsetMs;
    return startMs - nowMs + (startMs > nowMs ? 0 : burstMs);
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
      if (!this.#cluster.tolerates(error))
        throw new Violation('unexpected-answer', `${JSON.stringify(operation)} got ${error.message}`);
      if (isRead || error.outcome === 'not_applied') history.fail(operation);
      else history.info(operation);
      this.#isBackingOff = randomChance(this.#random, 0.1);
      return undefined;
    }
  }

  #begin(): void {
    if (this.hasEnded) return;
    // Each step has its own random stream, so that omitting one does not change the others.
    const random = this.#random.fork();
    this.#isBackingOff = false;
    if (!this.#mask.keepsStep(this.process, this.steps++)) {
      this.start();
      return;
    }
    this.isBusy = true;
    this.step(random).then(
      () => {
        this.isBusy = false;
        this.start();
      },
      (error: unknown) => {
        this.isBusy = false;
        this.#cluster.fail(error);
      },
    );
  }
}
