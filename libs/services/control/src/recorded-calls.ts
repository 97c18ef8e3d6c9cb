import { decodeJsonObject, EMPTY_BYTES, type Kernels, sleep, toHex, utf8 } from '@holdfast/io';
import type { CallRecordRow, RecordedCall } from '@holdfast/transactions';
import {
  type CallOptions,
  computeFingerprint,
  type RequestedStep,
  type Transport,
} from '@holdfast/transport';
import {
  afterChange,
  Condition,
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

/** What is known of a recorded call. */
export interface CallOutcome {
  readonly principal: string | undefined;
  /** `unknown` also while it is running. */
  readonly outcome: Outcome;
  /** It has a {@link CallRecordRow}. */
  readonly isTransaction: boolean;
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
  readonly isTransaction?: true | undefined;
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
    const { idempotencyKey, deadlineMs = this.#transport.deadlineMs } = call;
    if (idempotencyKey === undefined || idempotencyKey.length === 0) return change();
    const { clock } = this.#transport;
    const endsAtMs = clock.monotonicMs() + deadlineMs;
    const records = new ClusterRecords(this.#transport, decodeRecord, await call.openKeyspace?.());
    const { key, fingerprint, toStep } = this.#identify(call);
    const write = (before: number, ending?: Ending): Promise<number | undefined> =>
      records.write(key, before, [toStep(ending)], call);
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
        if (ending !== undefined) return unwrap(ending) as T;
        if (clock.monotonicMs() + POLL_MS >= endsAtMs)
          throw new HoldfastError('HF_TIMEOUT', { outcome: 'unknown', detail: REPEATED });
      }
    }
  }

  /** @param call has an idempotency key @param keyspace an internal one */
  openRow<T>(call: RecordedCall, keyspace: string): CallRecordRow<T> {
    const records = new ClusterRecords(this.#transport, decodeRecord, keyspace);
    const { key, fingerprint, toStep } = this.#identify(call, true);
    return {
      toParts: (result, code) => ({
        check: { keyspace, key, condition: Condition.absent },
        step: { ...toStep({ result, ...(code && { code, outcome: 'not_applied' }) }), keyspace },
      }),
      async refuse({ code, outcome, detail }, options) {
        const step = toStep({ code, outcome, detail });
        return (await records.write(key, 0, [step], { ...options, meter: call.meter })) !== undefined;
      },
      async read(options) {
        const stored = await records.read(key, options);
        if (stored === undefined) return undefined;
        const { record, revision } = stored;
        if (record.fingerprint !== fingerprint || record.ending === undefined)
          throw new HoldfastError('HF_IDEMPOTENCY_MISMATCH');
        return { result: unwrap(record.ending) as T, revision };
      },
    };
  }

  #identify(
    { idempotencyKey = EMPTY_BYTES, idempotencyScope, principal, request }: RecordedCall,
    isTransaction?: true,
  ): {
    readonly key: Uint8Array;
    readonly fingerprint: string;
    readonly toStep: (ending: Ending | undefined) => RequestedStep;
  } {
    const key = toRecordKey(idempotencyKey);
    const fingerprint = toHex(computeFingerprint(this.#kernels, { request, principal }));
    const ttlMs = idempotencyScope === 'call' ? IDEMPOTENCY_BRIEF_WINDOW_MS : IDEMPOTENCY_WINDOW_MS;
    const toStep = (ending: Ending | undefined): RequestedStep => {
      const value = utf8(
        JSON.stringify({ fingerprint, principal, ttlMs, isTransaction, ending } satisfies CallRecord),
      );
      return { kind: OpKind.put, key, value, ttlMs };
    };
    return { key, fingerprint, toStep };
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
      isTransaction: record.isTransaction === true,
      code,
      revision,
      expiresAtMs: wallMsOfRevision(revision) + ttlMs,
    };
  }
}

/** A refusal can have a result too, which then describes it. @throws HoldfastError the recorded one */
function unwrap(ending: Ending): unknown {
  if ('result' in ending || !('code' in ending)) return (ending as { readonly result?: unknown }).result;
  const { code, outcome, detail } = ending;
  throw new HoldfastError(code, { outcome, retryable: false, ...(detail !== undefined && { detail }) });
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
