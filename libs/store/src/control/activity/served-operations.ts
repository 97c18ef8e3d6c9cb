import { Latencies } from '@holdfast/io';
import type { ErrorCode } from '@holdfast/wire';
import type { DataCall } from '../../base/peers/data-call.ts';

/** The operations that a node has served, and apart from them those that it has refused. */
export class ServedOperations {
  /** From the arrival of an operation to its response. */
  readonly reads = new Latencies();
  readonly writes = new Latencies();
  readonly refused = new Map<ErrorCode, number>();

  /** Sends the completed responses of a call. */
  count(call: DataCall, nowMs: number): void {
    const { answered } = call;
    if (answered.reads > 0) this.reads.add(nowMs - call.sinceMs, answered.reads);
    if (answered.writes > 0) this.writes.add(nowMs - call.sinceMs, answered.writes);
    answered.reads = 0;
    answered.writes = 0;
  }

  refuse(code: ErrorCode): void {
    this.refused.set(code, (this.refused.get(code) ?? 0) + 1);
  }
}
