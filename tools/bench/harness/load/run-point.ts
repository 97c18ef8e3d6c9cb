import { createHistogram } from 'node:perf_hooks';
import { setTimeout as delay } from 'node:timers/promises';
import type { Random } from '@holdfast/io';
import { LISTING_ROWS, SCAN_ROWS, type Step, type Workload, WORKLOADS } from '../workloads.ts';
import type { Done, Driver } from './driver.ts';
import type { KeyChooser } from './key-chooser.ts';
import type { RunRequest, RunResult } from './protocol.ts';

export interface LoadParts {
  readonly driver: Driver;
  readonly chooser: KeyChooser;
  readonly random: Random;
}

/** What all clients of a run share. */
interface Run extends LoadParts {
  readonly workload: Workload;
  /** Between two operations of a client, in milliseconds; undefined without a fixed rate. */
  readonly intervalMs: number | undefined;
  /** Latencies in nanoseconds. */
  readonly histogram: ReturnType<typeof createHistogram>;
  puts: number;
  errors: number;
  error?: string;
  isOver: boolean;
}

/**
 * One logical client, with one operation in flight. At a fixed rate, it follows a schedule, and a latency counts from the time
 * at which the operation was due. A stall therefore counts for every operation that it delays (no coordinated omission, as in wrk2).
 */
class LogicalClient {
  readonly #run: Run;
  readonly #id: number;
  readonly #ended: () => void;
  #dueMs: number;
  #startedMs = 0;
  #isWrite = false;

  constructor(run: Run, id: number, firstMs: number, ended: () => void) {
    this.#run = run;
    this.#id = id;
    this.#dueMs = firstMs;
    this.#ended = ended;
  }

  next(nowMs: number): void {
    if (this.#dueMs <= nowMs) this.#start(nowMs);
    else setTimeout(() => this.#start(performance.now()), this.#dueMs - nowMs);
  }

  #start(nowMs: number): void {
    const { workload, random } = this.#run;
    const { writeShare } = workload;
    // A timer can fire up to a millisecond early.
    this.#startedMs = Math.min(nowMs, this.#dueMs);
    this.#isWrite = writeShare === 1 || (writeShare > 0 && random.nextU32() < writeShare * 2 ** 32);
    this.#send(this.#isWrite ? workload.write : workload.read);
  }

  #send(step: Step): void {
    const { driver, chooser, random, workload } = this.#run;
    const id = this.#id;
    const key = step === 'insert' ? chooser.beginInsert() : chooser.choose(workload.distribution);
    if (step === 'insert') {
      driver.start(id, 'put', key, (error) => {
        if (error === undefined) chooser.endInsert(key);
        this.#done(error);
      });
    } else if (step === 'modify') {
      driver.start(id, 'get', key, (error) => {
        if (error === undefined) driver.start(id, 'put', key, this.#done);
        else this.#done(error);
      });
    } else if (step === 'shortScan')
      driver.start(id, 'scan', key, this.#done, 1 + (random.nextU32() % SCAN_ROWS));
    else if (step === 'listing') driver.start(id, 'scan', key, this.#done, LISTING_ROWS);
    else driver.start(id, step, key, this.#done);
  }

  readonly #done: Done = (error) => {
    const run = this.#run;
    const nowMs = performance.now();
    if (run.isOver) return this.#ended();
    if (error === undefined) {
      run.histogram.record(Math.max(1, Math.round((nowMs - this.#startedMs) * 1e6)));
      if (this.#isWrite) run.puts++;
    } else {
      run.errors++;
      run.error ??= error;
    }
    this.#dueMs = run.intervalMs === undefined ? nowMs : this.#dueMs + run.intervalMs;
    this.next(nowMs);
  };
}

/** Runs one point. `measuring` is called when the warm-up is over. */
export async function runPoint(
  parts: LoadParts,
  request: RunRequest,
  measuring: () => void,
): Promise<RunResult> {
  const { clients, rate } = request;
  await parts.driver.connect(clients);
  const histogram = createHistogram();
  const intervalMs = rate === undefined ? undefined : (clients * 1000) / rate;
  const workload = WORKLOADS[request.workload];
  for (const step of [workload.read, workload.write]) await parts.driver.prepare?.(step);
  const run: Run = { ...parts, workload, intervalMs, histogram, puts: 0, errors: 0, isOver: false };
  const nowMs = performance.now();
  const ends = Array.from({ length: clients }, (_, id) => {
    const firstMs = nowMs + ((intervalMs ?? 0) * id) / clients;
    return new Promise<void>((ended) => new LogicalClient(run, id, firstMs, ended).next(nowMs));
  });
  await delay(request.warmUpSeconds * 1000);
  histogram.reset();
  [run.puts, run.errors] = [0, 0];
  measuring();
  const startedMs = performance.now();
  await delay(request.seconds * 1000);
  const seconds = (performance.now() - startedMs) / 1000;
  run.isOver = true;
  const { puts, errors, error } = run;
  const [p50Ms, p99Ms, p999Ms] = [50, 99, 99.9].map((percent) => histogram.percentile(percent) / 1e6);
  const latencies = { p50Ms, p99Ms, p999Ms, maxMs: histogram.max / 1e6 };
  const result: RunResult = {
    type: 'done',
    ops: histogram.count,
    puts,
    errors,
    error,
    seconds,
    ...latencies,
  };
  await Promise.all(ends);
  return result;
}
