import { concatBytes, type KeyspaceId, utf8 } from '@holdfast/io';
import type { Change } from '@holdfast/query';
import {
  asIs,
  execute,
  type Idempotency,
  type OpResult,
  toChangedRows,
  type TransactionRequest,
  type Transport,
} from '@holdfast/transport';
import { FINGERPRINT_BYTES, hasCode, type OperationRecord, OpKind } from '@holdfast/wire';
import { deriveKey } from './statement-keys.ts';

/** It is above all UTF-8. */
const PREFIX = concatBytes([new Uint8Array(8).fill(0xff), utf8('statement/')]);

/** The requests of a change that write and read records. They throw `HoldfastError`. */
export class RecordAccess {
  readonly change: Change;
  readonly idempotency: Idempotency;
  readonly #transport: Transport;
  #digest: Uint8Array | undefined;

  constructor(transport: Transport, change: Change, idempotency: Idempotency) {
    this.#transport = transport;
    this.change = change;
    this.idempotency = idempotency;
  }

  /** A key without a row at the end of the keyspace, which follows from the statement. */
  get statementKey(): Uint8Array {
    return concatBytes([PREFIX, (this.#digest ??= this.change.computeDigest())]);
  }

  get fingerprint(): Uint8Array {
    return (this.#digest ??= this.change.computeDigest()).subarray(0, FINGERPRINT_BYTES);
  }

  get leftMs(): number {
    return Math.max(1, this.change.endsAtMs - this.#transport.clock.monotonicMs());
  }

  /** The idempotency key for the cursor of the request. @param more tells apart its records in format 6 */
  async derivePageKey(purpose: 'page' | 'result', ...more: readonly number[]): Promise<Uint8Array> {
    const { change, statementKey, idempotency } = this;
    const page = utf8(JSON.stringify([await change.findKeyspaceId(), change.request.cursor, ...more]));
    return deriveKey(purpose, [statementKey, page, idempotency.idempotencyKey as Uint8Array]);
  }

  /** @param fingerprint makes it a transaction of a statement, whose record does not depend on its steps */
  send(
    transaction: TransactionRequest,
    idempotencyKey?: Uint8Array,
    fingerprint?: Uint8Array,
  ): Promise<OpResult> {
    const { tenant, meter, repeatedSince } = this.change.request;
    // A spread before other members would make the literal several times as slow.
    const { keyspace, keyspaceId } = this.change.target;
    const operation = {
      kind: OpKind.transaction,
      keyspace,
      keyspaceId,
      key: (transaction.checks.at(0) ?? transaction.success[0]).key,
      transaction,
      isStatement: fingerprint !== undefined,
      fingerprint,
      idempotencyKey,
      idempotencyScope: this.idempotency.idempotencyScope,
      repeatedSince,
      tenant,
      meter,
      deadlineMs: this.leftMs,
    };
    const sendSteps = (): Promise<OpResult> => execute(this.#transport, operation, asIs, undefined);
    const block = this.change.batchRows === undefined ? undefined : toChangedRows(operation);
    if (block === undefined) return sendSteps();
    return execute(this.#transport, block, asIs, undefined).catch((error: unknown) => {
      // A node of 0.1.0 knows no blocks.
      if (!hasCode(error, 'HF_UNSUPPORTED')) throw error;
      return sendSteps();
    });
  }

  /** Asks all ranges. */
  find(key: Uint8Array, deadlineMs = this.leftMs): Promise<OperationRecord | undefined> {
    const lookup = {
      kind: OpKind.lookup,
      keyspace: 0 as KeyspaceId,
      key,
      tenant: this.change.request.tenant,
      deadlineMs,
    };
    return execute(
      this.#transport,
      lookup,
      (result) => (result.found ? result.record() : undefined),
      undefined,
    );
  }
}
