import { EMPTY_BYTES, readU53, type Revision, toDataView } from '@holdfast/io';
import type { OpResult, ReplicaRole } from '@holdfast/transport';
import {
  Consistency,
  type DataResponseReader,
  type OperationRecord,
  type Outcome,
  readOperationRecord,
  readTransactionAnswer,
  SCAN_READS_MAX,
  type ScanRowsReader,
  type StepResult,
  type TransactionAnswer,
} from '@holdfast/wire';

/** One response in a received frame. Its fields are decoded on access. */
export class OpResponse implements OpResult {
  readonly outcome: Outcome;
  readonly resumeKey: Uint8Array | undefined;
  readonly keyspaceId: number;
  readonly #reader: DataResponseReader;
  readonly #index: number;

  constructor(
    reader: DataResponseReader,
    index: number,
    write: boolean,
    resumeKey: Uint8Array | undefined,
    keyspaceId: number,
  ) {
    this.#reader = reader;
    this.#index = index;
    this.outcome = write ? 'applied' : 'not_applied';
    this.resumeKey = resumeKey;
    this.keyspaceId = keyspaceId;
  }

  get found(): boolean {
    return this.#reader.found(this.#index);
  }

  get revision(): Revision {
    return this.#reader.revision(this.#index);
  }

  get contentType(): Uint8Array {
    return this.#reader.contentType(this.#index);
  }

  get value(): Uint8Array {
    return this.#reader.value(this.#index);
  }

  get replayed(): boolean {
    return this.#reader.replayed(this.#index);
  }

  get servedLevel(): Consistency {
    return this.#reader.served(this.#index);
  }

  get stalenessMs(): number {
    return this.#reader.stalenessMs(this.#index);
  }

  get role(): ReplicaRole {
    const leads =
      this.servedLevel === Consistency.strong
        ? this.#reader.leaderHint(this.#index) === 0
        : this.#reader.leader(this.#index);
    return leads ? 'leader' : 'follower';
  }

  get expiresAtMs(): number {
    return this.#reader.expiresAtMs(this.#index);
  }

  get lease(): number | undefined {
    return this.#reader.lease(this.#index);
  }

  get context(): Uint8Array {
    return this.resumeKey === undefined ? this.#reader.resumeKey(this.#index) : EMPTY_BYTES;
  }

  get snapshot(): Revision {
    const { context } = this;
    return (context.length === 8 ? readU53(toDataView(context), 0) : 0) as Revision;
  }

  get count(): number {
    const { value } = this;
    return value.length === 8 ? readU53(toDataView(value), 0) : 0;
  }

  get succeeded(): boolean {
    return this.#reader.succeeded(this.#index);
  }

  transaction(): TransactionAnswer {
    return readTransactionAnswer(this.value);
  }

  record(): OperationRecord {
    return readOperationRecord(this.value);
  }

  get reads(): number {
    return this.#reader.exhausted(this.#index) ? SCAN_READS_MAX : 0;
  }

  get rowCount(): number {
    return this.#reader.rowCount(this.#index);
  }

  rows(): ScanRowsReader {
    return this.#reader.rows(this.#index);
  }
}

/** The response to a transaction of one step, as that to a write of its key. */
export class StepResponse extends OpResponse {
  #result: StepResult | undefined;

  get #step(): StepResult {
    return (this.#result ??= readTransactionAnswer(super.value).results[0]);
  }

  override get found(): boolean {
    return this.#step.found;
  }

  override get value(): Uint8Array {
    return this.#step.value;
  }

  override get contentType(): Uint8Array {
    return this.#step.contentType;
  }

  override get expiresAtMs(): number {
    return this.#step.expiresAtMs;
  }

  override get lease(): number | undefined {
    return this.#step.lease;
  }
}
