import { decodeJsonObject, type Kernels, sleep, toHex, utf8 } from '@holdfast/io';
import { type CallOptions, computeFingerprint, type Idempotency, type Transport } from '@holdfast/transport';
import {
  afterChange,
  type ErrorCode,
  hasCode,
  HoldfastError,
  IDEMPOTENCY_BRIEF_WINDOW_MS,
  IDEMPOTENCY_WINDOW_MS,
  OpKind,
  type Outcome,
  wallMsOfRevision,
} from '@holdfast/wire';
import { ClusterRecords } from './cluster-records.ts';

/** The interval at which the record of a running call is polled, in milliseconds. */
const POLL_MS = 50;
const REPEATED = 'another copy of this request may have been applied';

/** A call that can arrive several times. Without an idempotency key, it is simply executed. */
export interface RecordedCall extends Idempotency, CallOptions {
  /** What the caller has asked for, as JSON data or bytes. */
  readonly request: object;
  /** Who may learn the outcome. */
  readonly principal?: string | undefined;
  /** A second execution completes the first one, as for the creation of an index. So copies need not wait for its result. */
  readonly isRepeatable?: boolean | undefined;
  /** An internal keyspace for the record. Calls whose number grows with the traffic must not use `meta`, which is the default. */
  readonly openKeyspace?: (() => Promise<string>) | undefined;
}

/** What is known of a recorded call. */
export interface CallOutcome {
  readonly principal: string | undefined;
  /** `unknown` also while it is running. */
  readonly outcome: Outcome;
  readonly code: ErrorCode | undefined;
  readonly revision: number;
  /** When the record is deleted, in milliseconds since 1970. */
  readonly expiresAtMs: number;
}

type Ending =
  | { readonly result: unknown }
  | { readonly code: ErrorCode; readonly outcome: Outcome; readonly detail?: string | undefined };

interface CallRecord {
  readonly fingerprint: string;
  readonly principal?: string | undefined;
  readonly ttlMs: number;
  /** Absent while the call is running. */
  readonly ending?: Ending | undefined;
}

/**
 * Recognizes the copies of a call that consists of several reads and writes, such as the deletion of a keyspace. Its second execution
 * would find the work done, and report that nothing was applied, or would do it to another object (docs/reference/retries.md).
 *
 * The first copy creates a record, and stores its result or its error there. Further copies wait for that until their deadline. Only an
 * error that invites a retry, and guarantees that nothing was applied, deletes the record.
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
    const { idempotencyKey, idempotencyScope, principal, deadlineMs = this.#transport.deadlineMs } = call;
    if (idempotencyKey === undefined || idempotencyKey.length === 0) return change();
    const { clock } = this.#transport;
    const endsAtMs = clock.monotonicMs() + deadlineMs;
    const records = new ClusterRecords(this.#transport, decodeRecord, await call.openKeyspace?.());
    const key = toRecordKey(idempotencyKey);
    const fingerprint = toHex(computeFingerprint(this.#kernels, { request: call.request, principal }));
    const ttlMs = idempotencyScope === 'call' ? IDEMPOTENCY_BRIEF_WINDOW_MS : IDEMPOTENCY_WINDOW_MS;
    const write = (before: number, ending?: Ending): Promise<number | undefined> => {
      const value = utf8(JSON.stringify({ fingerprint, principal, ttlMs, ending } satisfies CallRecord));
      return records.write(key, before, [{ kind: OpKind.put, key, value, ttlMs }], call);
    };
    const execute = async (revision: number, isFirst: boolean): Promise<T> => {
      // The caller gets the ending, also if it cannot be recorded.
      const ignore = (): void => undefined;
      try {
        const result = await (isFirst ? change() : afterChange(REPEATED, change));
        await write(revision, { result }).catch(ignore);
        return result;
      } catch (error) {
        const ending = toEnding(error);
        const remove = (): Promise<unknown> =>
          records.write(key, revision, [{ kind: OpKind.delete, key }], call);
        await (ending === undefined ? remove() : write(revision, ending)).catch(ignore);
        throw error;
      }
    };

    for (;;) {
      let claimed: number | undefined;
      try {
        claimed = await write(0);
      } catch (error) {
        // Deletions and further nodes must remain possible, because they free space.
        if (hasCode(error, 'HF_DISK_FULL')) return change();
        throw error;
      }
      if (claimed !== undefined) return execute(claimed, true);
      for (; ; await sleep(clock, POLL_MS)) {
        const stored = await afterChange(REPEATED, () => records.read(key, call));
        if (stored === undefined) break;
        if (stored.record.fingerprint !== fingerprint) throw new HoldfastError('HF_IDEMPOTENCY_MISMATCH');
        const { ending } = stored.record;
        if (call.isRepeatable === true && toOutcome(ending) === 'unknown')
          return execute(stored.revision, false);
        if (ending !== undefined && 'code' in ending) {
          const { code, outcome, detail } = ending;
          throw new HoldfastError(code, {
            outcome,
            retryable: false,
            ...(detail !== undefined && { detail }),
          });
        }
        if (ending !== undefined) return ending.result as T;
        if (clock.monotonicMs() + POLL_MS >= endsAtMs)
          throw new HoldfastError('HF_TIMEOUT', { outcome: 'unknown', detail: REPEATED });
      }
    }
  }

  /** Reads the outcome of a call. Undefined if there is no record. @param keyspace that of {@link RecordedCall.openKeyspace} */
  async find(
    idempotencyKey: Uint8Array,
    options: CallOptions,
    keyspace?: string,
  ): Promise<CallOutcome | undefined> {
    const stored = await new ClusterRecords(this.#transport, decodeRecord, keyspace).read(
      toRecordKey(idempotencyKey),
      options,
    );
    if (stored === undefined) return undefined;
    const { record, revision } = stored;
    const { principal, ending, ttlMs } = record;
    const code = ending !== undefined && 'code' in ending ? ending.code : undefined;
    return {
      principal,
      outcome: toOutcome(ending),
      code,
      revision,
      expiresAtMs: wallMsOfRevision(revision) + ttlMs,
    };
  }
}

function toRecordKey(idempotencyKey: Uint8Array): Uint8Array {
  return utf8(`call/${toHex(idempotencyKey)}`);
}

function toOutcome(ending: Ending | undefined): Outcome {
  if (ending === undefined) return 'unknown';
  return 'code' in ending ? ending.outcome : 'applied';
}

/**
 * What the record of a failed call stores. Undefined if the call may be executed again. A denial leaves no record, so that
 * callers without rights cannot fill the disks.
 */
function toEnding(error: unknown): Ending | undefined {
  if (!(error instanceof HoldfastError)) return { code: 'HF_INTERNAL', outcome: 'unknown' };
  const { code, outcome, detail, retryable } = error;
  return outcome === 'not_applied' && (retryable || code === 'HF_FORBIDDEN')
    ? undefined
    : { code, outcome, detail };
}

function decodeRecord(bytes: Uint8Array): CallRecord | undefined {
  return decodeJsonObject(bytes) as CallRecord | undefined;
}
