import { EncryptedDisk, MasterKeys } from '@holdfast/encryption';
import type { Disk } from '@holdfast/io';
import {
  FileDisk,
  type JobContext,
  serveJobs,
  SharedCounters,
  SharedCountMap,
  SharedRateLimit,
  SystemClock,
  yieldToOtherThreads,
} from '@holdfast/io-node';
import {
  type BlockCodec,
  CompactionAbortedError,
  type CompactionWorld,
  RATE_BURST_MS,
  runCompaction,
  runFlush,
} from '@holdfast/lsm';
import { nodeCodecs } from './codecs.ts';
import { packError, packResult, unpackJob } from './compaction-message.ts';
import { type PackedFlush, unpackFlush } from './flush-message.ts';
import { keyPrefix } from './key-prefix.ts';
import { storageKernels } from './storage-kernels.ts';
import { CANCEL, type CompactorMemory, COUNTERS, type WorkerAnswer, type WorkerJob } from './worker-job.ts';

/**
 * Writes wait for a flush when the next memtable is full too, for a merge only when level 0 is full. A thread does
 * either flushes or merges.
 */
const FLUSH_NICENESS = 5;
const COMPACTION_NICENESS = 10;

export interface ServeCompactionsOptions {
  readonly disk?: Disk;
  /** Default: `nodeCodecs`. */
  readonly codecs?: readonly BlockCodec[];
}

/**
 * Runs the jobs that a `WorkerCompactor` sends to this thread, with the same code as `InlineCompactor`, on files that
 * the thread opens itself. The compactor's module calls it once.
 */
export function serveCompactions({
  disk: files = new FileDisk(),
  codecs = nodeCodecs,
}: ServeCompactionsOptions = {}): void {
  const clock = new SystemClock();
  let hasYielded = false;

  serveJobs<WorkerJob, WorkerAnswer>(async (job, context) => {
    if (!hasYielded) {
      yieldToOtherThreads(job.kind === 'flush' ? FLUSH_NICENESS : COMPACTION_NICENESS);
      hasYielded = true;
    }
    const counters = new SharedCounters(job.memory.counters);
    const { masterKeys } = job;
    const disk =
      masterKeys === undefined ? files : new EncryptedDisk(files, MasterKeys.parse(masterKeys, 'a job'));
    const world = { disk, kernels: storageKernels, codecs, clock, ...accounts(job.memory, counters) };
    const answer = await (job.kind === 'flush' ? flush(job.job, world) : compact(job, world, context));
    if ('result' in answer) {
      counters.add(job.kind === 'flush' ? COUNTERS.flushes : COUNTERS.jobs, 1);
      context.moves(answer.result.keys);
    }
    return answer;
  });
}

/** What a job reports to the other threads while it runs. */
function accounts(
  { rateLimit, bytesByPrefix, prefixBytes }: CompactorMemory,
  counters: SharedCounters,
): Pick<CompactionWorld, 'onWritten' | 'onBlock' | 'rateLimit'> {
  const onWritten = (bytes: number): void => counters.add(COUNTERS.bytesWritten, bytes);
  const shared = { onWritten, rateLimit: new SharedRateLimit(rateLimit, RATE_BURST_MS) };
  if (prefixBytes === 0) return shared;
  const counts = new SharedCountMap(bytesByPrefix);
  return { ...shared, onBlock: (lastKey, bytes) => void counts.add(keyPrefix(lastKey, prefixBytes), bytes) };
}

type CompactionJob = Extract<WorkerJob, { readonly kind: 'compaction' }>;

async function compact(
  { job, cancel }: CompactionJob,
  world: CompactionWorld,
  context: JobContext,
): Promise<WorkerAnswer> {
  const isCancelled = (): boolean => context.cancelled || Atomics.load(cancel, CANCEL) === 1;
  try {
    if (isCancelled()) throw new CompactionAbortedError('cancelled');
    return { result: packResult(await runCompaction(unpackJob(job), { ...world, isCancelled })) };
  } catch (error) {
    return { error: packError(error) };
  }
}

async function flush(job: PackedFlush, world: CompactionWorld): Promise<WorkerAnswer> {
  try {
    return { result: packResult(await runFlush(unpackFlush(job), world)) };
  } catch (error) {
    return { error: packError(error) };
  }
}
