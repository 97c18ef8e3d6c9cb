import { type DataRequestReader, isOfRange, isWrite } from '@holdfast/wire';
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

/** The load of one range by clients of this node. */
export class RangeLoad {
  readonly reads: OperationLoad;
  readonly writes: OperationLoad;

  constructor(range: number) {
    this.reads = new OperationLoad(2 * range);
    this.writes = new OperationLoad(2 * range + 1);
  }

  /** Counts an operation that begins here. Requests to the range itself name no key of it. */
  begin(reader: DataRequestReader, op: number): void {
    const kind = reader.kind(op);
    if (isOfRange(kind)) return;
    const load = isWrite(kind) ? this.writes : this.reads;
    load.count++;
    if (load.sample.isNext()) load.sample.take(reader.keyspaceId(op), reader.key(op));
  }
}
