import type { MasterKeys } from '@holdfast/encryption';
import { assert, shareable, type Shareable } from '@holdfast/io';
import {
  allocateCounters,
  allocateCountMap,
  allocateRateLimit,
  SharedCounters,
  SharedCountMap,
  WorkerPool,
} from '@holdfast/io-node';
import {
  CompactionAbortedError,
  type CompactionJob,
  type CompactionResult,
  type Compactor,
  type FlushJob,
} from '@holdfast/lsm';
import { packJob, unpackError, unpackResult } from './compaction-message.ts';
import { packFlush } from './flush-message.ts';
import { PREFIX_BYTES_MAX } from './key-prefix.ts';
import {
  CANCEL,
  type CompactorMemory,
  COUNTER_COUNT,
  COUNTERS,
  type WorkerAnswer,
  type WorkerJob,
} from './worker-job.ts';

/** Prefixes beyond this many are counted in the total only. */
const PREFIXES_MAX = 6_000;

export interface WorkerCompactorOptions {
  /**
   * The most threads, started on demand. A tree runs one compaction at a time; several trees may share a compactor.
   * Default 1.
   */
  readonly threads?: number;
  /**
   * The module of the threads, as for a `WorkerPool`; it calls `serveCompactions`. Default: a module with all of
   * `nodeCodecs`.
   */
  readonly module?: { readonly moduleUrl: string; readonly name: string };
  /**
   * Count written bytes by the first bytes of the keys, see {@link WorkerCompactor.bytesByPrefix}: how many of them, 0
   * .. 6. Default 0: do not count.
   */
  readonly prefixBytes?: number;
  /** The keys of the trees' `EncryptedDisk`, if they have one. */
  readonly masterKeys?: MasterKeys | undefined;
}

const DEFAULT_MODULE = { moduleUrl: import.meta.url, name: './compaction-worker' };

export interface WorkerCompactorStats {
  /** Finished compactions and flushes. */
  readonly jobs: number;
  readonly flushes: number;
  /** Bytes of tables that the threads have written so far, including those of running jobs. */
  readonly bytesWritten: number;
  /** Jobs that wait for a thread. */
  readonly queued: number;
}

/**
 * Runs merges and flushes on its own threads. The tree's thread sends a description: file names and bounds for a merge,
 * a place in shared memory for a memtable. It then installs the result. The threads open the files themselves, so this
 * needs a real file system.
 *
 * When a thread ends, its job fails with a `CompactionAbortedError`. The tree retries a compaction on a new thread, and
 * writes a memtable on its own thread. Idle threads do not keep the process alive.
 */
export class WorkerCompactor implements Compactor {
  readonly #merging: WorkerPool<WorkerJob, WorkerAnswer>;
  /** Separate threads: writes stall when a flush waits for a compaction. */
  readonly #flushing: WorkerPool<WorkerJob, WorkerAnswer>;
  readonly #memory: CompactorMemory;
  readonly #masterKeys: string | undefined;
  readonly #counters: SharedCounters;
  readonly #running = new Map<CompactionJob, Int32Array<SharedArrayBuffer>>();
  /** Memory for the addresses of records, reused by the next flush: its pages are already mapped. */
  #addresses: Shareable<SharedArrayBuffer> | undefined;

  constructor({
    threads = 1,
    module = DEFAULT_MODULE,
    prefixBytes = 0,
    masterKeys,
  }: WorkerCompactorOptions = {}) {
    assert(prefixBytes >= 0 && prefixBytes <= PREFIX_BYTES_MAX, 'prefixBytes is 0 .. 6');
    this.#memory = {
      counters: allocateCounters(COUNTER_COUNT),
      rateLimit: allocateRateLimit(),
      bytesByPrefix: allocateCountMap(prefixBytes === 0 ? 0 : PREFIXES_MAX),
      prefixBytes,
    };
    this.#masterKeys = masterKeys?.reveal();
    this.#counters = new SharedCounters(this.#memory.counters);
    this.#merging = new WorkerPool({ ...module, threads });
    this.#flushing = new WorkerPool({ ...module, threads: 1 });
  }

  get stats(): WorkerCompactorStats {
    return {
      jobs: this.#counters.read(COUNTERS.jobs),
      flushes: this.#counters.read(COUNTERS.flushes),
      bytesWritten: this.#counters.read(COUNTERS.bytesWritten),
      queued: this.#merging.queued + this.#flushing.queued,
    };
  }

  /**
   * Bytes of data blocks that flushes and compactions have written so far, including those of running jobs, by the
   * first `prefixBytes` bytes of the keys as a big-endian number. A block counts for its last key.
   */
  bytesByPrefix(): Iterable<readonly [prefix: number, bytes: number]> {
    return new SharedCountMap(this.#memory.bytesByPrefix);
  }

  async run(job: CompactionJob): Promise<CompactionResult> {
    const cancel = shareable(new Int32Array(new SharedArrayBuffer(4)));
    this.#running.set(job, cancel);
    try {
      const packed = packJob(job);
      const common = { memory: this.#memory, masterKeys: this.#masterKeys };
      const sent = this.#merging.run({ kind: 'compaction', job: packed, cancel, ...common }, [packed.keys]);
      return toResult(await awaitAnswer(sent));
    } finally {
      this.#running.delete(job);
    }
  }

  cancel(job: CompactionJob): void {
    const cancel = this.#running.get(job);
    if (cancel !== undefined) Atomics.store(cancel, CANCEL, 1);
  }

  async flush(job: FlushJob): Promise<CompactionResult> {
    const used = this.#addresses;
    this.#addresses = undefined;
    const packed = await packFlush(job, used, nextTurn);
    const common = { memory: this.#memory, masterKeys: this.#masterKeys };
    const sent = this.#flushing.run({ kind: 'flush', job: packed, ...common }, [packed.keys]);
    const answer = await awaitAnswer(sent);
    this.#addresses = packed.addresses;
    return toResult(answer);
  }

  /** Cancels running jobs and ends the threads. Close the trees first. */
  async close(): Promise<void> {
    await Promise.all([this.#merging.close(), this.#flushing.close()]);
    this.#addresses = undefined;
  }
}

/** Threads return errors as data, so a rejection means that the thread itself failed. */
async function awaitAnswer(sent: Promise<WorkerAnswer>): Promise<WorkerAnswer> {
  try {
    return await sent;
  } catch (error) {
    throw new CompactionAbortedError(error instanceof Error ? error.message : String(error), error);
  }
}

function toResult(answer: WorkerAnswer): CompactionResult {
  if ('error' in answer) throw unpackError(answer.error);
  return unpackResult(answer.result);
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
