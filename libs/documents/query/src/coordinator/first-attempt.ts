import { asIs, execute, type OpResult, type TransactionRequest } from '@holdfast/transport';
import { Condition, type ErrorCode, HoldfastError, OpKind } from '@holdfast/wire';
import { type KeyspaceReader, remainingMs, type RequestScope } from './keyspace-reader.ts';
import type { StatementRecord } from './statement-record.ts';

/** The general plan would end with these errors too. */
const FINAL_ERRORS: ReadonlySet<ErrorCode> = new Set(['HF_IDEMPOTENCY_MISMATCH', 'HF_KEYSPACE_NOT_FOUND']);

/**
 * The one transaction under the idempotency key of a change (ADR 0173). Its greatest key is the *anchor* of the statement, and it has
 * the fingerprint of the statement. So all repetitions of a request meet in one record, whatever they send:
 *
 * - If the transaction has succeeded, the statement has ended with its results.
 * - Otherwise no copy of it can ever be applied, and the statement continues with the attempts of `AtomicChange`.
 */
export class FirstAttempt {
  readonly #scope: RequestScope;
  readonly #reader: KeyspaceReader;
  readonly #record: StatementRecord | undefined;
  #hasFailed = false;

  /** @param record undefined without an idempotency key */
  constructor(scope: RequestScope, reader: KeyspaceReader, record: StatementRecord | undefined) {
    this.#scope = scope;
    this.#reader = reader;
    this.#record = record;
  }

  /** Whether a failure is recorded. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  /**
   * @param transaction has the anchor as its greatest key
   * @returns the response, which can be that to an earlier request. Undefined: call {@link abort} before any other write
   * @throws HoldfastError after which a repetition can succeed, or which is not about the rows
   */
  async commit(transaction: TransactionRequest): Promise<OpResult | undefined> {
    try {
      return await this.#send(transaction);
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      if (error.outcome !== 'not_applied' || error.retryable || FINAL_ERRORS.has(error.code)) throw error;
      return undefined;
    }
  }

  /**
   * Records a failure, unless the record exists. A range does not record every refusal, and could still accept a delayed copy.
   *
   * @returns the response to an earlier request that has succeeded
   * @throws HoldfastError
   */
  async abort(): Promise<OpResult | undefined> {
    if (this.#record === undefined || this.#hasFailed) return undefined;
    const { anchor: key } = this.#record;
    const checks = [Condition.exists, Condition.absent].map((condition) => ({ key, condition }));
    return this.#send({ checks, success: [], failure: [] });
  }

  async #send(transaction: TransactionRequest): Promise<OpResult | undefined> {
    const { transport, request } = this.#scope;
    const { tenant, meter, repeatedSince, idempotencyKey, idempotencyScope } = request;
    const operation = {
      kind: OpKind.transaction,
      keyspace: this.#reader.rows.keyspace,
      keyspaceId: this.#reader.id,
      key: (transaction.checks.at(0) ?? transaction.success[0]).key,
      transaction,
      isStatement: true,
      fingerprint: this.#record?.fingerprint,
      idempotencyKey,
      idempotencyScope,
      repeatedSince,
      tenant,
      meter,
      deadlineMs: remainingMs(this.#scope),
    };
    const result = await execute(transport, operation, asIs, undefined);
    this.#hasFailed = !result.succeeded;
    return result.succeeded ? result : undefined;
  }
}
