import type { AnsweredCall } from '@holdfast/store';

/** Remembered batches. At 20,000 batches a second, these are the last 800 ms. */
const SLOTS = 16_384;
const FIELDS = 9;

/** A batch of operations on this node. Times are monotonic milliseconds. */
export interface CallTimes {
  readonly sinceMs: number;
  /** The end of the wait for other tenants. */
  readonly begunMs: number;
  /** When strong reads were allowed; 0 = it has none. */
  readonly readableMs: number;
  readonly endMs: number;
  readonly operations: number;
  /** The range of the last response. */
  readonly range: number;
  /** The entry that may have caused it; 0 for a read. */
  readonly index: number;
}

/** The last batches of all connections, in fixed memory. A newer batch replaces an older one with the same slot. */
export class CallHistory {
  /** Port, request id, and the fields of {@link CallTimes} in their order. */
  readonly #fields = new Float64Array(SLOTS * FIELDS);
  readonly #ports = new WeakMap<object, number>();
  #lastPort = 0;

  /** @param index of the entry that may have caused the last response; 0 for a read */
  add(call: AnsweredCall, endMs: number, index: number): void {
    let port = this.#ports.get(call.port);
    if (port === undefined) this.#ports.set(call.port, (port = ++this.#lastPort));
    const at = findSlot(port, call.requestId);
    const fields = this.#fields;
    fields[at] = port;
    fields[at + 1] = call.requestId;
    fields[at + 2] = call.sinceMs;
    fields[at + 3] = call.begunMs;
    fields[at + 4] = call.readableMs;
    fields[at + 5] = endMs;
    fields[at + 6] = call.operations;
    fields[at + 7] = call.last.range;
    fields[at + 8] = index;
  }

  find(port: object, requestId: number): CallTimes | undefined {
    const number = this.#ports.get(port);
    if (number === undefined) return undefined;
    const at = findSlot(number, requestId);
    const [foundPort, foundId, sinceMs, begunMs, readableMs, endMs, operations, range, index] =
      this.#fields.subarray(at, at + FIELDS);
    if (foundPort !== number || foundId !== requestId) return undefined;
    return { sinceMs, begunMs, readableMs, endMs, operations, range, index };
  }
}

/** Request ids of a connection increase by one, so that they have different slots. */
function findSlot(port: number, requestId: number): number {
  return ((port * 7919 + requestId) % SLOTS) * FIELDS;
}
