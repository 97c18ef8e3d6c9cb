import { z } from 'zod';

/** Durations in buckets, from short to long: so many took at most `upToMs`, and more than the bucket before. */
const durationsSchema = z.object({
  sumMs: z.number(),
  buckets: z.array(z.tuple([z.number(), z.number()])),
});

/** What one data node has done since it started, at `/activity`. Counts only grow, until the process ends. */
export const nodeActivitySchema = z.object({
  /** Answers to clients, by the time from the arrival of the operation. */
  reads: durationsSchema,
  writes: durationsSchema,
  /** Refused operations by the code of the answer. */
  refused: z.array(z.tuple([z.string(), z.number()])),
  /** From handing entries to the log until they are durable. */
  logSyncs: durationsSchema,
  disk: z.object({ totalBytes: z.number(), freeBytes: z.number() }).optional(),
  logBytes: z.number(),
  tableBytes: z.number(),
  memtableBytes: z.number(),
  /** Written to tables from memory, and by compaction. */
  flushedBytes: z.number(),
  compactedBytes: z.number(),
  /** How long writes had to wait for flushes and compaction. */
  stalledMs: z.number(),
  watches: z.number(),
  isShortOfSpace: z.boolean(),
  process: z.object({
    /** Of all threads. */
    cpuSeconds: z.number(),
    residentBytes: z.number(),
    heapBytes: z.number(),
  }),
  /** Schedules, feeds and the other producers of messages, by kind. Only the node that runs them reports any. */
  producers: z
    .array(
      z.object({ kind: z.string(), failed: z.number(), paused: z.number().optional(), lagMs: z.number() }),
    )
    .optional(),
  ranges: z.array(
    z.object({
      id: z.number(),
      /** Operations of clients that began at this node. */
      reads: z.number(),
      writes: z.number(),
      /** Estimate of what the range takes on this node. */
      bytes: z.number(),
    }),
  ),
});

export type NodeActivity = z.output<typeof nodeActivitySchema>;

const sampledSchema = z.object({
  count: z.number(),
  /** Tree keys, maybe only their beginnings, as base64url: each stands for equally many operations. */
  keys: z.array(z.string()),
});

/**
 * Which keys clients have asked one data node for, sampled during one window of ten seconds, at `/key-heat`. Where nodes
 * require a token, the answer is sealed with it: see `sealText`.
 */
export const keyHeatSchema = z.object({
  /** Counts the windows of this process. */
  window: z.number(),
  ranges: z.array(
    z.object({
      id: z.number(),
      /** First tree key of the range, as base64url. */
      start: z.string(),
      reads: sampledSchema,
      writes: sampledSchema,
    }),
  ),
});

export type KeyHeat = z.output<typeof keyHeatSchema>;
