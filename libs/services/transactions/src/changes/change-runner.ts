import type { Random } from '@holdfast/io';
import {
  BATCH_ROWS_MAX,
  type Change,
  type ChangeCommitter,
  type Committed,
  type Evaluation,
  ExcessError,
  type StatementPage,
} from '@holdfast/query';
import type { Idempotency, TransactionRequest, Transport } from '@holdfast/transport';
import { hasCode, HoldfastError, TRANSACTION_KEY_BYTES_MAX } from '@holdfast/wire';
import { BatchSize } from '../batches/batch-size.ts';
import { type BatchAttempt, type BatchEnding, commitBatch } from '../batches/commit-batch.ts';
import { ConflictLoop } from '../retry/conflict-loop.ts';
import { chooseReservation, type Conflict } from '../retry/policy.ts';
import { type Admit, BatchAdmission } from './batch-admission.ts';
import { ChangeRecord, NO_WRITES, type Recorder, withoutRecord } from './change-record.ts';
import { RecordAccess } from './record-access.ts';
import { generateStatementKey } from './statement-keys.ts';

/** Commits each INSERT, UPDATE and DELETE that is not part of a transaction, or its next batch, as one transaction (ADR 0173). */
export class ChangeRunner implements ChangeCommitter {
  readonly #transport: Transport;
  readonly #random: Random;
  readonly #loop: ConflictLoop;
  readonly #admission: BatchAdmission;

  constructor(transport: Transport, random: Random) {
    this.#transport = transport;
    this.#random = random;
    this.#loop = new ConflictLoop(transport.clock, random);
    this.#admission = new BatchAdmission(transport.clock);
  }

  async commit(change: Change): Promise<StatementPage> {
    const access = new RecordAccess(this.#transport, change, this.#chooseKey(change));
    const record = access.idempotency.idempotencyKey ? new ChangeRecord(access) : withoutRecord(access);
    const committed =
      (await this.#writeKeys(access, record)) ??
      (await record.begin()) ??
      (await this.#writeSelected(access, record));
    const page = await change.readResult(committed);
    await record.end(page);
    return page;
  }

  /** A caller that wants to repeat a batch needs a key. */
  #chooseKey({ request, batchRows }: Change): Idempotency {
    const needsKey =
      request.onRepeatable !== undefined && request.idempotencyKey === undefined && batchRows !== undefined;
    return needsKey ? generateStatementKey(this.#random) : request;
  }

  /** Undefined: the statement needs the general plan, which also finds the reason of a refusal. */
  async #writeKeys(access: RecordAccess, record: Recorder): Promise<Committed | undefined> {
    const transaction = await access.change.planKeyWrite();
    if (transaction === undefined) return undefined;
    announceRepeatable(access, 0);
    try {
      return await record.commit(transaction, undefined);
    } catch (error) {
      if (!isRefusalOfRows(error)) throw error;
      return undefined;
    }
  }

  async #writeSelected(access: RecordAccess, record: Recorder): Promise<Committed> {
    const { change } = access;
    const size = change.batchRows === undefined ? undefined : new BatchSize(change.batchRows);
    try {
      return await commitBatch(this.#loop, { getEndMs: () => change.endsAtMs }, size, (how) =>
        this.#admission.run(
          change.request.tenant,
          () => access.leftMs,
          (admit) => this.#attempt(access, record, how, size?.keys, admit),
        ),
      );
    } catch (error) {
      if (error instanceof HoldfastError && !isRefusalOfRows(error)) throw error;
      // The error can follow from what an earlier request has written, or from what has changed since.
      const earlier = await record.find();
      if (earlier === undefined) throw error;
      return earlier;
    }
  }

  async #attempt(
    access: RecordAccess,
    record: Recorder,
    { history, isInRanges }: BatchAttempt,
    batchRows: number | undefined,
    admit: Admit,
  ): Promise<BatchEnding<Committed>> {
    const { change } = access;
    const { clock } = this.#transport;
    const beganMs = clock.monotonicMs();
    let evaluation: Evaluation;
    try {
      evaluation = await change.evaluate(isInRanges, batchRows, () => admit(false));
    } catch (error) {
      if (!(error instanceof ExcessError)) throw error;
      return { excess: error };
    }
    const { transaction = NO_WRITES, saved, count: keys } = evaluation;
    if (history.attempt === 1) announceRepeatable(access, evaluation.revision);
    // Where the ranges cannot evaluate the statement, only a reservation keeps busy rows from starving it.
    const reserves =
      !change.hasLimit &&
      saved.isInRanges === false &&
      (isInRanges || history.conflict?.remedy === 'reserved');
    const retryOf = reserves ? chooseReservation(history, clock.monotonicMs() - beganMs) : undefined;
    const checks =
      retryOf === undefined ? transaction.checks : transaction.checks.map((check) => ({ ...check, retryOf }));
    const conflict: Conflict = change.hasLimit
      ? // The parameters often differ only in who takes the rows.
        { remedy: 'queued', key: JSON.stringify([change.request.tenant, change.target, change.request.text]) }
      : {
          remedy: retryOf === undefined ? (history.attempt === 1 ? 'avoided' : undefined) : 'reserved',
          failedAt: evaluation.revision,
        };
    let result: Committed | undefined;
    try {
      if (keys > (batchRows === undefined ? BATCH_ROWS_MAX : 0)) await admit(true);
      result = await record.commit({ ...transaction, checks }, saved);
    } catch (error) {
      if (!isRefusalOfRows(error) || keys === 0) throw error;
      if (error.code === 'HF_BATCH_TOO_LARGE' && (batchRows === undefined || keys > 1))
        return { excess: new ExcessError(describeExcess(error, transaction), change.advice), keys };
      // Only the next attempt can tell why a range cannot evaluate a row.
      if (error.code === 'HF_PRECONDITION_FAILED' || saved.isInRanges === true)
        return { conflict: { ...conflict, remedy: conflict.remedy ?? 'avoided' }, keys };
      if (await evaluation.isOvertaken(error)) return { conflict, keys };
      result = await record.commit(NO_WRITES, evaluation.refuse(error));
    }
    return result === undefined ? { conflict, keys } : { result };
  }
}

/** The limit that a change exceeds. That of the keys is given in terms of rows. */
function describeExcess({ detail, message }: HoldfastError, { checks, success }: TransactionRequest): string {
  const sumKeys = (parts: readonly { readonly key: Uint8Array }[]): number =>
    parts.reduce((sum, { key }) => sum + key.length, 0);
  const bytes = sumKeys(success);
  if (bytes + sumKeys(checks) <= TRANSACTION_KEY_BYTES_MAX) return detail ?? message;
  // The key of a row is in its check and in its step, and the record of the statement has keys too.
  return `the keys of its ${success.length} rows have ${bytes} bytes, and the limit is about ${TRANSACTION_KEY_BYTES_MAX / 2}`;
}

/** Whether a transaction was refused for what it writes, so that it is no use to send it again. */
function isRefusalOfRows(error: unknown): error is HoldfastError {
  if (!(error instanceof HoldfastError) || error.outcome !== 'not_applied' || error.retryable) return false;
  return !hasCode(error as unknown, 'HF_IDEMPOTENCY_MISMATCH', 'HF_KEYSPACE_NOT_FOUND');
}

/** @param repeatedSince a revision from before the first write, or 0 */
function announceRepeatable({ change, idempotency }: RecordAccess, repeatedSince: number): void {
  const { idempotencyKey, idempotencyScope } = idempotency;
  if (idempotencyKey !== undefined)
    change.request.onRepeatable?.({ idempotencyKey, idempotencyScope, repeatedSince });
}
