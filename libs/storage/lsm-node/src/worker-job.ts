import type { Shareable } from '@holdfast/io';
import type { PackedAnswer, PackedJob } from './compaction-message.ts';
import type { PackedFlush } from './flush-message.ts';

/** The counters of a `WorkerCompactor`, which all its threads increase. */
export const COUNTERS = { bytesWritten: 0, jobs: 1, flushes: 2 } as const;
export const COUNTER_COUNT = 3;

/** Index of the word that is 1 when the job is cancelled. */
export const CANCEL = 0;

/** Shared memory that all threads of a `WorkerCompactor` change while they work. */
export interface CompactorMemory {
  /** `SharedCounters`, by {@link COUNTERS}. */
  readonly counters: Shareable<SharedArrayBuffer>;
  /** `SharedRateLimit` of all writes. */
  readonly rateLimit: Shareable<SharedArrayBuffer>;
  /** `SharedCountMap`: bytes of data blocks by key prefix. */
  readonly bytesByPrefix: Shareable<SharedArrayBuffer>;
  /** Bytes of a key that make its prefix; 0: nothing is counted by prefix. */
  readonly prefixBytes: number;
}

/** A message to a thread of `WorkerCompactor`. */
export type WorkerJob = {
  readonly memory: CompactorMemory;
  /** From `MasterKeys.reveal`; undefined without encryption. */
  readonly masterKeys: string | undefined;
} & (
  | { readonly kind: 'compaction'; readonly job: PackedJob; readonly cancel: Int32Array<SharedArrayBuffer> }
  | { readonly kind: 'flush'; readonly job: PackedFlush }
);

/** The response. */
export type WorkerAnswer = PackedAnswer;
