/** The record of a call, as a list of statements needs it. `RecordedCalls` of the control plane stores it. */
import type { Revision } from '@holdfast/io';
import type { CallOptions, Idempotency, Operation, RequestedCheck, RequestedStep } from '@holdfast/transport';
import type { ErrorCode, HoldfastError } from '@holdfast/wire';

/** A call that can arrive several times. Without an idempotency key, it is simply executed. */
export interface RecordedCall extends Idempotency, CallOptions, Pick<Operation, 'meter'> {
  /** What the caller has asked for, as JSON data or bytes. */
  readonly request: object;
  /** Who may learn the outcome. */
  readonly principal?: string | undefined;
  /** A second execution completes the first one, as for the creation of an index. So copies need not wait for its result. */
  readonly isRepeatable?: boolean | undefined;
  /** An internal keyspace for the record. Calls whose number grows with the traffic must not use `meta`, which is the default. */
  readonly openKeyspace?: (() => Promise<string>) | undefined;
}

/** The record of a call that is one transaction, which writes the record itself. Its result is JSON data. */
export interface CallRecordRow<T> {
  /** The check and the step for the commit. @param code the result describes a refusal, and nothing else is committed */
  toParts(result: T, code?: ErrorCode): { readonly check: RequestedCheck; readonly step: RequestedStep };
  /** Records an error, unless the call has a record. Returns whether it has done so. */
  refuse(error: HoldfastError, options: CallOptions): Promise<boolean>;
  /** @throws HoldfastError `HF_IDEMPOTENCY_MISMATCH` if the key belongs to another request; a recorded error */
  read(options: CallOptions): Promise<{ readonly result: T; readonly revision: Revision } | undefined>;
}
