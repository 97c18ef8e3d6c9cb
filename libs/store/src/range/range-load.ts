import {
  allSteps,
  changesKey,
  type DataRequestReader,
  isOfRange,
  isWrite,
  type Transaction,
} from '@holdfast/wire';
import type { ProcessorAccount } from '../base/time/processor-meter.ts';
import type { AccessSamples } from './access-samples.ts';
import { KeySample } from './key-sample.ts';

/** Operations of one kind in one range, at one node. */
class OperationLoad {
  /** Since the node started. */
  count = 0;
  readonly sample: KeySample;
  #counted = 0;

  constructor(seed: number) {
    this.sample = new KeySample(seed);
  }

  /** What has come since the last call. @param keysMax keys of the next sample */
  drain(keysMax: number): SampledOperations {
    const count = this.count - this.#counted;
    this.#counted = this.count;
    return { count, keys: this.sample.drain(keysMax) };
  }
}

export interface SampledOperations {
  readonly count: number;
  /** Tree keys, maybe only their beginnings: each stands for equally many of the operations. */
  readonly keys: readonly Uint8Array[];
}

/** The load of one range on this node. */
export class RangeLoad {
  readonly reads: OperationLoad;
  readonly writes: OperationLoad;
  /** The time of its queries, and that of its other requests and its log. */
  readonly queryTime: ProcessorAccount = { processorMs: 0 };
  readonly otherTime: ProcessorAccount = { processorMs: 0 };
  /** Set by `LoadMonitor`. */
  samples: AccessSamples | undefined;

  constructor(range: number) {
    this.reads = new OperationLoad(2 * range);
    this.writes = new OperationLoad(2 * range + 1);
  }

  /** The time that was measured since the replica was opened, in milliseconds. It excludes the work that ranges share. */
  get processorMs(): number {
    return this.queryTime.processorMs + this.otherTime.processorMs;
  }

  /** Samples an operation that begins here. */
  begin(reader: DataRequestReader, op: number): void {
    if (!isOfRange(reader.kind(op))) this.samples?.count(reader, op);
  }

  /** Counts an operation that was served here. Requests to the range itself name no key of it. */
  count(reader: DataRequestReader, op: number): void {
    const kind = reader.kind(op);
    if (isOfRange(kind)) return;
    const load = isWrite(kind) ? this.writes : this.reads;
    load.count++;
    if (load.sample.isNext()) load.sample.take(reader.keyspaceId(op), reader.key(op));
  }

  /** Counts the part of a transaction that another range decides. Otherwise a range with only such work would seem idle. */
  beginPart(part: Transaction): void {
    const steps = allSteps(part);
    const written = steps.find(({ kind }) => changesKey(kind));
    const first = written ?? steps.at(0) ?? part.checks.at(0);
    const load = written === undefined ? this.reads : this.writes;
    load.count++;
    if (first !== undefined && load.sample.isNext()) load.sample.take(first.keyspace, first.key);
    this.samples?.countPart(part);
  }
}
