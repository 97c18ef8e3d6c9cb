import { compareBytes, type DiskSpace, type Latencies, type LatencyBucket, type RangeId } from '@holdfast/io';
import type { TreeEvent } from '@holdfast/lsm';
import type { ErrorCode } from '@holdfast/wire';
import type { NodeLog } from '../../log/node-log.ts';
import type { DiskSpaceMonitor } from '../space/disk-space-monitor.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { Service } from '../../base/service.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { ServedOperations } from './served-operations.ts';
import { localKeys } from '../../base/tree-keys.ts';
import type { SampledOperations } from '../../range/range-load.ts';

/** Length of a window of sampled keys, in milliseconds. */
export const HEAT_WINDOW_MS = 10_000;
/** Sampled keys of all ranges together, and of one: few ranges are seen more finely than many. */
const SAMPLED_KEYS = { all: 16_384, rangeMin: 32, rangeMax: 512 } as const;
/** Age at which the sizes of ranges are estimated anew, in milliseconds. */
const SIZES_MS = 10_000;

/** What a node has done since it started, in counts that only grow, and what it holds. */
export interface NodeActivity {
  /** Served reads and writes of clients, by the time from arrival to response. */
  readonly reads: OperationLatencies;
  readonly writes: OperationLatencies;
  /** Operations that were refused, by the code of the response. Clients repeat some of them elsewhere. */
  readonly refused: readonly (readonly [code: ErrorCode, count: number])[];
  /** From handing entries to the log until they are durable: waiting, writing and fsync. */
  readonly logSyncs: OperationLatencies;
  /** Of the file system of the data; undefined where that cannot be found out. */
  readonly disk: DiskSpace | undefined;
  readonly logBytes: number;
  /** Files that are kept for later segments of the log. */
  readonly logSpareBytes: number;
  readonly tableBytes: number;
  /** In memory, and in no table yet. */
  readonly memtableBytes: number;
  /** Written to tables from memory, and by compaction. */
  readonly flushedBytes: number;
  readonly compactedBytes: number;
  /** How long writes had to wait for flushes and compaction, in milliseconds. */
  readonly stalledMs: number;
  readonly ranges: readonly RangeActivity[];
}

interface OperationLatencies {
  readonly sumMs: number;
  readonly buckets: readonly LatencyBucket[];
}

interface RangeActivity {
  readonly id: RangeId;
  /** Operations of clients that this node has served. */
  readonly reads: number;
  readonly writes: number;
  /** Estimate of what the range takes on this node, old versions and indexes included. */
  readonly bytes: number;
}

/** The keys that clients request, sampled during one window. */
export interface KeyHeat {
  /** Counts the windows of this node. */
  readonly window: number;
  readonly ranges: readonly {
    readonly id: RangeId;
    /** First tree key of the range. */
    readonly start: Uint8Array;
    readonly reads: SampledOperations;
    readonly writes: SampledOperations;
  }[];
}

/** Where the figures come from. */
export interface ActivityParts {
  readonly ranges: Pick<Ranges, 'values'>;
  readonly requests: { readonly served: ServedOperations };
  readonly turnLoop: { readonly syncs: Latencies };
  readonly diskSpace: Pick<DiskSpaceMonitor, 'space'>;
  readonly log: Pick<NodeLog, 'diskBytes' | 'spareBytes'>;
}

/** Puts together what the parts of a node count. */
export class Activity implements Service {
  readonly #context: Pick<NodeContext, 'clock' | 'tree'>;
  readonly #parts: ActivityParts;
  #sizes: ReadonlyMap<RangeId, number> = new Map();
  #sizedMs = Number.NEGATIVE_INFINITY;
  #stalls = 0;
  #stalledMs = 0;
  #stalledSinceMs = 0;
  #windowSinceMs: number;
  #heat: KeyHeat = { window: 0, ranges: [] };

  constructor(context: Pick<NodeContext, 'clock' | 'tree'>, parts: ActivityParts) {
    this.#context = context;
    this.#parts = parts;
    this.#windowSinceMs = context.clock.monotonicMs();
  }

  /** The last window that is complete. */
  get heat(): KeyHeat {
    return this.#heat;
  }

  /** The operations that the node has served, and the syncs of its log, which are the work of a follower. */
  get requestCount(): number {
    const { requests, turnLoop } = this.#parts;
    return requests.served.reads.count + requests.served.writes.count + turnLoop.syncs.count;
  }

  /** Estimate of what the range takes on this node, old versions and indexes included. */
  rangeBytes(range: RangeId): number {
    this.#estimateSizes(this.#context.clock.monotonicMs());
    return this.#sizes.get(range) ?? 0;
  }

  treeEvent({ type }: TreeEvent): void {
    if (type !== 'stall-begin' && type !== 'stall-end') return;
    const nowMs = this.#context.clock.monotonicMs();
    if (this.#stalls > 0) this.#stalledMs += nowMs - this.#stalledSinceMs;
    this.#stalledSinceMs = nowMs;
    this.#stalls += type === 'stall-begin' ? 1 : -1;
  }

  tick(): void {
    const nowMs = this.#context.clock.monotonicMs();
    if (nowMs - this.#windowSinceMs < HEAT_WINDOW_MS) return;
    this.#windowSinceMs = nowMs;
    const { all, rangeMin, rangeMax } = SAMPLED_KEYS;
    const replicas = [...this.#parts.ranges.values()];
    const keysMax = Math.min(rangeMax, Math.max(rangeMin, Math.floor(all / replicas.length)));
    const ranges = replicas.map(({ id, load, descriptor }) => ({
      id,
      start: descriptor.start,
      reads: load.reads.drain(keysMax),
      writes: load.writes.drain(keysMax),
    }));
    this.#heat = { window: this.#heat.window + 1, ranges };
  }

  report(): NodeActivity {
    const { requests, turnLoop, diskSpace, log, ranges } = this.#parts;
    const { served } = requests;
    const { levels, flushedBytes, compaction, memtableBytes } = this.#context.tree.stats();
    const nowMs = this.#context.clock.monotonicMs();
    this.#estimateSizes(nowMs);
    return {
      reads: summarizeLatencies(served.reads),
      writes: summarizeLatencies(served.writes),
      refused: [...served.refused],
      logSyncs: summarizeLatencies(turnLoop.syncs),
      disk: diskSpace.space,
      logBytes: log.diskBytes,
      logSpareBytes: log.spareBytes,
      tableBytes: levels.reduce((sum, { bytes }) => sum + bytes, 0),
      memtableBytes,
      flushedBytes,
      compactedBytes: compaction.bytesWritten,
      stalledMs: this.#stalledMs + (this.#stalls > 0 ? nowMs - this.#stalledSinceMs : 0),
      ranges: Array.from(ranges.values(), ({ id, load }) => ({
        id,
        reads: load.reads.count,
        writes: load.writes.count,
        bytes: this.#sizes.get(id) ?? 0,
      })),
    };
  }

  #estimateSizes(nowMs: number): void {
    if (nowMs - this.#sizedMs < SIZES_MS) return;
    this.#sizedMs = nowMs;
    const spans = Array.from(this.#parts.ranges.values(), ({ descriptor }) => descriptor);
    const local = spans.map(({ id }) => ({ id, ...localKeys(id) }));
    const all = [...spans, ...local].sort((a, b) => compareBytes(a.start, b.start));
    const bytes = this.#context.tree.spanBytes(all);
    const sizes = new Map<RangeId, number>();
    for (const [i, { id }] of all.entries()) sizes.set(id, Math.round((sizes.get(id) ?? 0) + bytes[i]));
    this.#sizes = sizes;
  }
}

function summarizeLatencies(latencies: Latencies): OperationLatencies {
  return { sumMs: latencies.sumMs, buckets: latencies.buckets() };
}
