import { buildNewDocument, isAmong, MUST_MATCH, type Pacing } from '@holdfast/expression';
import { base64Url, type Clock, decodeUtf8, EMPTY_BYTES, type KeyInterval, type KeyspaceId, keySuccessor, utf8 } from '@holdfast/io';
import { type ConflictQueues, execute, type Operation, type Transport } from '@holdfast/transport';
import { Condition, HoldfastError, OpKind, type UniqueValueConflict } from '@holdfast/wire';
import type { PlannedStatement } from '../change/plan-statement.ts';
import { type FoundRow, readFoundRow } from '../change/row-change.ts';
import { type PermitWrite, ROW_STEPS, type RowFailure, toRowError } from '../change/row-writes.ts';
import { toEvaluatedOperation } from './evaluated-write.ts';
import type { StatementRecord } from './statement-record.ts';
import { type ChangedRows, FAILED_ROWS_MAX, type FailedRow, type StatementRequest } from './statement.ts';
import { keepLifetime } from './write-operation.ts';

/** Maximum number of attempts to change a row that other clients change at the same time. */
const TRIES_MAX = 16;

type Fate = 'changed' | 'unknown' | 'gone' | HoldfastError;

/** The parameters for the changes of one page. */
export interface ChangingStatement {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly pacing: Pacing;
  readonly queues: ConflictQueues;
  readonly request: StatementRequest;
  /** Undefined without an idempotency key. */
  readonly record: StatementRecord | undefined;
  readonly planned: PlannedStatement;

  readonly keyspace: string | KeyspaceId;
  /** The keyspace in which the rows were found. They are not written to another one with its name. */
  readonly keyspaceId: number;
  /** See `GrantedRows.keys`. */
  readonly readable: readonly KeyInterval[] | undefined;
  readonly permitWrite: PermitWrite;
  readonly endsAtMs: number;
  /** The current row if it still matches the condition. */
  readonly reread: (key: Uint8Array) => Promise<string | undefined>;
}

/**
 * Changes each row independently. The write requires the revision that matched the condition; after a conflict, the row
 * is evaluated again, every other time by its range. The page is complete unless a repetition could still change one of its rows.
 *
 * @param isRepeated an earlier request with the same idempotency key has begun this page
 */
export async function changePage(
  statement: ChangingStatement,
  rows: readonly string[],
  isRepeated = false,
): Promise<{ readonly changes: ChangedRows; readonly isComplete: boolean }> {
  const begun: { readonly row: RowChange; readonly fate: Promise<Fate> }[] = [];
  for (const text of rows) {
    if (statement.pacing.isOver) await statement.pacing.wait();
    const row = new RowChange(statement, text, isRepeated);
    const fate = row.run();
    // Handled below, when all changes have begun.
    fate.catch(() => undefined);
    begun.push({ row, fate });
  }
  const fates = await Promise.all(begun.map(({ fate }) => fate));
  const failures = fates.flatMap((fate, i) =>
    fate instanceof HoldfastError ? [{ key: begun[i].row.key, error: fate }] : [],
  );
  const count = (of: Fate): number => fates.filter((fate) => fate === of).length;
  const isOpen = (fate: Fate): boolean =>
    fate === 'unknown' || (fate instanceof HoldfastError && fate.retryable);
  const counts = {
    changed: count('changed'),
    unknown: count('unknown'),
    ...describeFailures(failures, statement.readable),
    atomic: false,
  };
  return { changes: counts, isComplete: !fates.some(isOpen) };
}

/** The members of a result that are about its failed rows. */
export function describeFailures(
  failures: readonly RowFailure[],
  readable: ChangingStatement['readable'],
): Pick<ChangedRows, 'failed' | 'failures'> {
  return {
    failed: failures.length,
    failures: failures.slice(0, FAILED_ROWS_MAX).map(({ key, error }) => ({
      key: decodeUtf8(key) ?? `base64url:${base64Url(key)}`,
      code: error.code,
      detail: error.detail ?? error.message,
      ...(error.conflict && { conflict: describeConflict(error.conflict, readable) }),
    })),
  };
}

function describeConflict(
  { index, keyspace, key }: UniqueValueConflict,
  readable: ChangingStatement['readable'],
): NonNullable<FailedRow['conflict']> {
  const text = key !== undefined && isAmong(key, readable) ? decodeUtf8(key) : undefined;
  return { index, keyspace, ...(text !== undefined && { key: text }) };
}

class RowChange {
  readonly #statement: ChangingStatement;
  readonly #isRepeated: boolean;
  #text: string | undefined;
  /** Set when {@link run} begins. Finding it again would cost a pass over the whole row. */
  key: Uint8Array = EMPTY_BYTES;

  constructor(statement: ChangingStatement, text: string, isRepeated: boolean) {
    this.#statement = statement;
    this.#isRepeated = isRepeated;
    this.#text = text;
  }

  async run(): Promise<Fate> {
    const { pacing, planned, permitWrite } = this.#statement;
    let tries = 0;
    try {
      for (; tries < TRIES_MAX; tries++) {
        if (this.#text === undefined) return await this.#findEarlierFate(tries, 'gone');
        const row = readFoundRow(this.#text, planned.assignments.length);
        this.key = row.key;
        pacing.charge(ROW_STEPS + this.#text.length);
        if (!permitWrite(row.key)) return new HoldfastError('HF_FORBIDDEN');
        const fate = await this.#write(row, tries);
        if (fate !== undefined) return fate;
        // All rows of a page can conflict at once, and each of them then sends the whole statement again.
        if (pacing.isOver) await pacing.wait();
        pacing.charge(ROW_STEPS + planned.plan.steps);
        this.#text = await this.#statement.reread(row.key);
        if (pacing.isOver) await pacing.wait();
      }
      return new HoldfastError('HF_CONFLICT', {
        detail: `${TRIES_MAX} attempts conflicted with other writes`,
      });
    } catch (error) {
      return this.#findEarlierFate(tries, toRowError(error));
    }
  }

  /** Undefined when the row has changed. */
  async #write(row: FoundRow, tries: number): Promise<Fate | undefined> {
    const { transport } = this.#statement;
    const idempotencyKey = this.#statement.record?.rowKey(row.key, tries);
    try {
      const operation = await this.#operation(row, idempotencyKey, tries % 2 === 1);
      await execute(transport, operation, () => undefined, undefined);
      return 'changed';
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      if (error.outcome !== 'not_applied') return 'unknown';
      if (error.code === 'HF_PRECONDITION_FAILED' || error.code === 'HF_PATCH_TEST_FAILED') return undefined;
      // An earlier request with this key has changed the row at another revision.
      if (error.code !== 'HF_IDEMPOTENCY_MISMATCH' || idempotencyKey === undefined) throw error;
      const outcome = await this.#lookUp(idempotencyKey);
      return outcome === 'refused' || outcome === 'gone' ? undefined : outcome;
    }
  }

  /** A row can cease to match, or fail, because an earlier request has changed it. */
  async #findEarlierFate(firstTry: number, otherwise: Fate): Promise<Fate> {
    const { record } = this.#statement;
    if (!this.#isRepeated || record === undefined) return otherwise;
    for (let tries = firstTry; tries < TRIES_MAX; tries++) {
      const outcome = await this.#lookUp(record.rowKey(this.key, tries));
      if (outcome === 'gone') break;
      if (outcome !== 'refused') return outcome;
    }
    return otherwise;
  }

  async #operation(
    row: FoundRow,
    idempotencyKey: Uint8Array | undefined,
    isEvaluated: boolean,
  ): Promise<Operation> {
    const { clock, pacing, request, planned, keyspace, keyspaceId, endsAtMs } = this.#statement;
    const { tenant } = request;
    const checkDeadline = (): void => {
      if (clock.monotonicMs() >= endsAtMs) throw new HoldfastError('HF_DEADLINE_EXCEEDED');
    };
    // First, because it can take a part of the time until the deadline.
    const value =
      planned.kind === 'delete' ? undefined : await buildNewDocument(row, planned, pacing, checkDeadline);
    const deadlineMs = Math.max(1, endsAtMs - clock.monotonicMs());
    const call = { keyspace, keyspaceId, idempotencyKey, tenant, deadlineMs };
    const evaluated = isEvaluated && toEvaluatedOperation(planned, [{ key: row.key, guard: MUST_MATCH }]);
    if (evaluated) return { ...evaluated, ...call };
    const common = { ...call, key: row.key, condition: Condition.revisionEquals, revision: row.revision };
    if (value === undefined) return { kind: OpKind.delete, ...common };
    return {
      kind: OpKind.put,
      ...common,
      value,
      contentType: utf8(row.contentType),
      ...keepLifetime(row),
    };
  }

  /** The outcome of an attempt of an earlier request; `gone` if it has made none. */
  async #lookUp(idempotencyKey: Uint8Array): Promise<'changed' | 'refused' | 'gone' | 'unknown'> {
    const { transport, clock, request, endsAtMs } = this.#statement;
    const lookup: Operation = {
      kind: OpKind.lookup,
      keyspace: 0 as KeyspaceId,
      key: idempotencyKey,
      tenant: request.tenant,
      deadlineMs: Math.max(1, endsAtMs - clock.monotonicMs()),
    };
    try {
      const record = await execute(
        transport,
        lookup,
        (result) => (result.found ? result.record() : undefined),
        undefined,
      );
      if (record === undefined) return 'gone';
      return record.refusal === undefined ? 'changed' : 'refused';
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      return 'unknown';
    }
  }
}

/** The interval that contains only this key. */
export function spanOfKey(key: Uint8Array): KeyInterval {
  return { start: key, end: keySuccessor(key) };
}
