import { decodeJsonObject, type Kernels, sleep, toHex, utf8 } from '@holdfast/io';
import { type CallOptions, computeFingerprint, type Idempotency, type Transport } from '@holdfast/transport';
import {
  afterChange,
  hasCode,
  HoldfastError,
  IDEMPOTENCY_BRIEF_WINDOW_MS,
  IDEMPOTENCY_WINDOW_MS,
  OpKind,
} from '@holdfast/wire';
import { ClusterRecords } from './cluster-records.ts';

/** The pause between two looks at the record of a call that is in progress, in milliseconds. */
const POLL_MS = 50;

/** A call that can arrive several times. Without an idempotency key, it is simply executed. */
export interface RecordedCall extends Idempotency, CallOptions {
  /** What the caller has asked for, as JSON data or bytes. */
  readonly request: object;
  /** An internal keyspace for the record. Calls whose number grows with the traffic must not use `meta`, which is the default. */
  readonly openKeyspace?: (() => Promise<string>) | undefined;
}

interface CallRecord {
  readonly fingerprint: string;
  /** `interrupted`: an execution has ended with an unknown outcome. */
  readonly state: 'running' | 'interrupted' | 'done';
  readonly result?: unknown;
}

/**
 * Recognizes the copies of a call that consists of several reads and writes, such as the deletion of a keyspace. Its second execution
 * would find the work done, and report that nothing was applied (docs/retries.md).
 *
 * The first copy creates a record, and stores its result there. Further copies return that result. If there is none after half of their
 * deadline, they execute the call too, and from then on every failure has the outcome `unknown`.
 */
export class RecordedCalls {
  readonly #transport: Transport;
  readonly #kernels: Pick<Kernels, 'sha256'>;

  constructor(transport: Transport, kernels: Pick<Kernels, 'sha256'>) {
    this.#transport = transport;
    this.#kernels = kernels;
  }

  /**
   * @param change returns JSON data, or nothing
   * @throws HoldfastError `HF_IDEMPOTENCY_MISMATCH` if the key belongs to another request; the errors of `change`
   */
  async run<T>(call: RecordedCall, change: () => Promise<T>): Promise<T> {
    const { idempotencyKey, idempotencyScope, deadlineMs = this.#transport.deadlineMs } = call;
    if (idempotencyKey === undefined || idempotencyKey.length === 0) return change();
    const { clock } = this.#transport;
    const waitsUntilMs = clock.monotonicMs() + deadlineMs / 2;
    const records = new ClusterRecords(this.#transport, decodeRecord, await call.openKeyspace?.());
    const key = utf8(`call/${toHex(idempotencyKey)}`);
    const fingerprint = toHex(computeFingerprint(this.#kernels, call.request));
    const ttlMs = idempotencyScope === 'call' ? IDEMPOTENCY_BRIEF_WINDOW_MS : IDEMPOTENCY_WINDOW_MS;
    const write = (before: number, record?: Omit<CallRecord, 'fingerprint'>): Promise<number | undefined> => {
      const value = utf8(JSON.stringify({ fingerprint, ...record }));
      const step =
        record === undefined ? { kind: OpKind.delete, key } : { kind: OpKind.put, key, value, ttlMs };
      return records.write(key, before, [step], call);
    };

    for (let before = 0; ;) {
      let claimed: number | undefined;
      try {
        claimed = await write(before, { state: 'running' });
      } catch (error) {
        // Deletions and further nodes must remain possible, because they free space.
        if (before === 0 && hasCode(error, 'HF_DISK_FULL')) return change();
        throw error;
      }
      if (claimed !== undefined) {
        const revision = claimed;
        // The result of the call counts, also if it cannot be recorded.
        const settle: Settle = (record) => write(revision, record).then(Boolean, () => undefined);
        return execute(change, before === 0, settle);
      }
      for (before = 0; ; await sleep(clock, POLL_MS)) {
        const stored = await afterChange(REPEATED, () => records.read(key, call));
        if (stored === undefined) break;
        const { record, revision } = stored;
        if (record.fingerprint !== fingerprint) throw new HoldfastError('HF_IDEMPOTENCY_MISMATCH');
        if (record.state === 'done') return record.result as T;
        if (record.state === 'running' && clock.monotonicMs() < waitsUntilMs) continue;
        before = revision;
        break;
      }
    }
  }
}

const REPEATED = 'another copy of this request may have been applied';

/** Replaces or deletes the record of an execution. Returns false if another one has taken it over, and undefined after an error. */
type Settle = (record?: Omit<CallRecord, 'fingerprint'>) => Promise<boolean | undefined>;

/** @param isFirst no other execution has begun before */
async function execute<T>(change: () => Promise<T>, isFirst: boolean, settle: Settle): Promise<T> {
  let result: T;
  try {
    result = await change();
  } catch (error) {
    const hadNoEffect = isFirst && error instanceof HoldfastError && error.outcome === 'not_applied';
    const isOwn = await settle(hadNoEffect ? undefined : { state: 'interrupted' });
    if (isFirst && isOwn !== false) throw error;
    return afterChange(REPEATED, () => Promise.reject(error as Error));
  }
  await settle({ state: 'done', result });
  return result;
}

function decodeRecord(bytes: Uint8Array): CallRecord | undefined {
  return decodeJsonObject(bytes) as CallRecord | undefined;
}
