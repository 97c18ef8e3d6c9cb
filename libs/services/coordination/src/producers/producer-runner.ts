import type { Owner } from '@holdfast/catalog';
import {
  asError,
  type BackoffRange,
  type Cancel,
  equalJitterMs,
  PeriodicTask,
  type Random,
} from '@holdfast/io';
import type { Transport } from '@holdfast/transport';
import { hasCode } from '@holdfast/wire';
import type { Queues } from '../queues/queues.ts';
import { Abort } from '../rows/abort.ts';
import { Call } from '../rows/call.ts';
import type { InternalKeyspaces } from '../rows/directory.ts';
import { Draft } from '../rows/draft.ts';
import { unregister } from './producer-counts.ts';
import { type ProducerId, readEntry, readProducer, toEntry } from './producer-rows.ts';
import { ProducerRun, type ProducerSource, Superseded } from './producer-run.ts';
import { RegistryWatch } from './registry-watch.ts';

/** Producers that are being read, or run by a source that is not continuous, at the same time. */
const STARTING_MAX = 32;
/** A producer is read at least so often, in case its keyspace was deleted while it ran, in milliseconds. */
const SLEEP_MS_MAX = 60 * 60 * 1000;
const RETRY: BackoffRange = { base: 200, cap: 5000 };
/** The pause after the watch of the registry has ended, in milliseconds. */
const RESTART_MS = 1000;
/** How often the wall clock is compared with the monotonic one, and the difference that counts as a jump, in milliseconds. */
const CLOCK_CHECK_MS = 1000;

/** The producers of one kind, as one runner sees them. */
export interface ProducerStatus {
  readonly kind: string;
  /** The number of producers that are neither paused nor have failed. */
  readonly running: number;
  /** They wait for another owner. */
  readonly paused: number;
  readonly failed: number;
  /** The longest time for which one has been due without success, or that its source reports, in milliseconds. */
  readonly lagMs: number;
}

/** The dependencies of a {@link ProducerRunner}. */
export interface RunnerParts {
  readonly transport: Transport;
  readonly keyspaces: Pick<InternalKeyspaces, 'isActive'>;
  readonly queues: Pick<Queues, 'committed'>;
  readonly random: Random;
  readonly sources: readonly ProducerSource[];
  /** Reports an error. The runner continues by itself. */
  readonly failed: ((error: Error, producer?: ProducerId) => void) | undefined;
}

/** One revision of an entry of the registry. It has nothing of the definition, which can be large. */
interface Task {
  readonly id: ProducerId;
  readonly revision: number;
  readonly source: ProducerSource;
  /** When it is or was to run, by the wall clock. Errors do not move it. */
  dueMs: number;
  errors: number;
  state: 'running' | 'paused' | 'failed';
  isDropped: boolean;
  cancelTimer?: Cancel | undefined;
  abort?: Abort | undefined;
  run?: ProducerRun<never, never> | undefined;
}

/**
 * Runs all producers of the cluster. It keeps nothing that matters, and every commit is conditional on the stored checkpoint, so any
 * number of runners can work at the same time. A producer that is not due costs one timer.
 */
export class ProducerRunner {
  readonly #parts: RunnerParts;
  readonly #tasks = new Map<string, Task>();
  /** The tasks that wait for a free slot, in the order of their arrival. */
  readonly #due = new Set<Task>();
  #starting = 0;
  #watch: RegistryWatch;
  #cancelRestart: Cancel | undefined;
  #clockChecks: PeriodicTask | undefined;

  constructor(parts: RunnerParts) {
    this.#parts = parts;
    this.#watch = this.#startWatch();
  }

  close(): void {
    this.#watch.close();
    this.#cancelRestart?.();
    this.#dropAll();
  }

  /** One element for each source. */
  status(): readonly ProducerStatus[] {
    const nowMs = this.#parts.transport.clock.wallMs();
    return this.#parts.sources.map((source) => {
      const status = { kind: source.kind, running: 0, paused: 0, failed: 0, lagMs: 0 };
      for (const task of this.#tasks.values()) {
        if (task.source !== source) continue;
        status[task.state]++;
        const lagMs = source.isContinuous && task.run !== undefined ? task.run.lagMs : nowMs - task.dueMs;
        status.lagMs = Math.max(status.lagMs, lagMs);
      }
      return status;
    });
  }

  #startWatch(): RegistryWatch {
    const { transport, failed } = this.#parts;
    return new RegistryWatch(transport, {
      written: (key, revision) => this.#written(key, revision),
      deleted: (key) => this.#drop(key),
      // A producer counts towards the limit of the cluster until a run has found that it is gone.
      companionChanged: (name) => {
        for (const task of this.#tasks.values())
          if (task.id.companion === name && task.cancelTimer !== undefined) this.#sleep(task, 0);
      },
      ended: (error) => {
        this.#dropAll();
        if (error !== undefined) failed?.(error);
        this.#cancelRestart = transport.clock.schedule(RESTART_MS, () => (this.#watch = this.#startWatch()));
      },
    });
  }

  #written(key: string, revision: number): void {
    const id = readEntry(key);
    // A later release can have further kinds.
    const source = this.#parts.sources.find(({ kind }) => kind === id.kind);
    if (source === undefined || (this.#tasks.get(key)?.revision ?? 0) >= revision) return;
    this.#drop(key);
    const dueMs = this.#parts.transport.clock.wallMs();
    const task: Task = { id, revision, source, dueMs, errors: 0, state: 'running', isDropped: false };
    this.#tasks.set(key, task);
    this.#clockChecks ??= this.#startClockChecks();
    this.#due.add(task);
    this.#startDue();
  }

  #drop(key: string): void {
    const task = this.#tasks.get(key);
    if (task === undefined) return;
    this.#tasks.delete(key);
    this.#due.delete(task);
    task.isDropped = true;
    task.cancelTimer?.();
    task.abort?.abort();
    if (this.#tasks.size > 0) return;
    this.#clockChecks?.close();
    this.#clockChecks = undefined;
  }

  #dropAll(): void {
    this.#due.clear();
    for (const key of this.#tasks.keys()) this.#drop(key);
  }

  /** Timers follow the monotonic clock, which stands still while a machine is suspended. */
  #startClockChecks(): PeriodicTask {
    const { clock } = this.#parts.transport;
    let offsetMs = clock.wallMs() - clock.monotonicMs();
    const run = (): void => {
      const previousMs = offsetMs;
      offsetMs = clock.wallMs() - clock.monotonicMs();
      if (offsetMs - previousMs < CLOCK_CHECK_MS) return;
      for (const task of this.#tasks.values())
        if (task.cancelTimer !== undefined) this.#sleep(task, task.dueMs - clock.wallMs());
    };
    return new PeriodicTask({ clock, intervalMs: CLOCK_CHECK_MS, run }).start();
  }

  #sleep(task: Task, delayMs: number): void {
    task.cancelTimer?.();
    task.cancelTimer = this.#parts.transport.clock.schedule(
      Math.max(0, Math.min(delayMs, SLEEP_MS_MAX)),
      () => {
        task.cancelTimer = undefined;
        this.#due.add(task);
        this.#startDue();
      },
    );
  }

  #startDue(): void {
    for (const task of this.#due) {
      if (this.#starting >= STARTING_MAX) return;
      this.#due.delete(task);
      void this.#start(task);
    }
  }

  async #start(task: Task): Promise<void> {
    const { transport, random, failed } = this.#parts;
    const abort = new Abort();
    let hasSlot = true;
    const releaseSlot = (): void => {
      if (hasSlot) this.#starting--;
      hasSlot = false;
      this.#startDue();
    };
    this.#starting++;
    task.abort = abort;
    let delayMs: number;
    try {
      delayMs = await this.#run(task, abort, releaseSlot);
      [task.dueMs, task.errors] = [transport.clock.wallMs() + delayMs, 0];
    } catch (error) {
      // A continuous source that has made progress has not been failing since its start.
      if (task.run?.hasCommitted === true)
        [task.dueMs, task.errors] = [transport.clock.wallMs() - task.run.lagMs, 0];
      delayMs = equalJitterMs(RETRY, task.errors++, random);
      if (!task.isDropped && !(error instanceof Superseded)) failed?.(asError(error), task.id);
    }
    abort.abort();
    [task.abort, task.run] = [undefined, undefined];
    if (!task.isDropped) this.#sleep(task, delayMs);
    releaseSlot();
  }

  /** @returns the milliseconds until the next run */
  async #run(task: Task, signal: Abort, releaseSlot: () => void): Promise<number> {
    const { transport, queues, keyspaces } = this.#parts;
    const { id, source } = task;
    const call = new Call(transport, { signal });
    const reading = await readProducer<never, never>(id, call).catch(async (error: unknown) => {
      // The map of this client can be older than the keyspace.
      if (
        !hasCode(error, 'HF_KEYSPACE_NOT_FOUND') ||
        (await keyspaces.isActive(id.companion, call.remaining))
      )
        throw error;
    });
    if (reading?.record === undefined) {
      const entry = toEntry(id);
      const owner = (await call.read<Owner | null>(entry))?.value ?? undefined;
      await call.commit(unregister(new Draft().check(entry, task.revision), id, owner, ['cluster']));
      if (!task.isDropped) this.#drop(entry.key);
      return Number.POSITIVE_INFINITY;
    }
    const { failure, pauseReason } = reading.record;
    task.state = failure === undefined ? (pauseReason === undefined ? 'running' : 'paused') : 'failed';
    if (task.state !== 'running' || task.isDropped) return Number.POSITIVE_INFINITY;
    task.run = new ProducerRun(id, reading.record, reading.nowMs, { transport, queues, signal });
    if (source.isContinuous) releaseSlot();
    return source.run(task.run);
  }
}
