/** The arguments and the results of {@link Client.transact}. */
import type { Revision } from '@holdfast/io';
import type { ChangedRows, ResultColumn } from '@holdfast/query';
import {
  checkList,
  isWritingList,
  type ListFailure,
  type ListRequest,
  type ListResult,
  type RowBounds,
} from '@holdfast/transactions';
import type { CallOptions, Named, NewMessage } from '@holdfast/transport';
import { describeRow, HoldfastError } from '@holdfast/wire';
import { idempotencyKeyBytes } from '../idempotency-key.ts';
import { encodeParameters } from './parameters.ts';
import { parseRow, toStatement } from './query.ts';
import type { Statement } from './sql-template.ts';
import { UnreadableRowsError } from './unreadable-rows.ts';

/** A statement with the number of rows that it must change, or for a `SELECT`, return. */
export interface ExpectedStatement {
  readonly statement: string | Statement;
  /** An exact number, or inclusive bounds. */
  readonly expect: number | RowBounds;
}

/** A message for a transaction, from {@link Queue.message}. */
export type PreparedMessage = Named & NewMessage;

/** The options of {@link Client.transact}. */
export interface TransactOptions extends CallOptions {
  /** Messages that are enqueued if the transaction is applied. The id of message `i` is `<revision>-<i>`. */
  readonly enqueue?: readonly PreparedMessage[] | undefined;
  /** For a day, a repetition with this key has no effect, and gets the first results or the first failure. */
  readonly idempotencyKey?: string | undefined;
  /** As for a query. */
  readonly bigint?: boolean | undefined;
}

/** The result of one statement of {@link Client.transact}. */
export interface StatementResult<T> {
  /** Those of a `SELECT`, or of `RETURNING`. */
  readonly rows: T[];
  /** See {@link Query.columns}. */
  readonly columns: readonly ResultColumn[];
  /** The number of rows that it has changed. */
  readonly changed: number;
  /** See {@link Query.warnings}. */
  readonly warnings: readonly string[];
}

/** The result of {@link Client.transact}. */
export interface TransactResult<T> {
  /** One for each statement, in order. */
  readonly results: StatementResult<T>[];
  /** That of the commit, or that of the snapshot if there was nothing to commit. */
  readonly revision: Revision;
  /** The results are those of an earlier request with the same idempotency key. */
  readonly replayed: boolean;
}

/** A statement of a list has missed its expectation, or has failed for a row. Nothing was applied. */
export class ExpectationError extends HoldfastError {
  override readonly name: string = 'ExpectationError';
  /** Its position in the list, from 0. */
  readonly statement: number;
  /** The rows that it would have changed, or has found. */
  readonly count: number;
  /** Only if a row has failed. */
  readonly changes: ChangedRows | undefined;

  constructor({ statement, count, changes }: ListFailure) {
    const row = changes?.failures.at(0);
    const reason =
      row === undefined
        ? `its number of rows is ${count}, which was not expected`
        : `${describeRow(row.key, row.keyspace)} has failed with ${row.code}: ${row.detail}`;
    super('HF_PRECONDITION_FAILED', { detail: `statements.${statement}: ${reason}`, retryable: false });
    this.statement = statement;
    this.count = count;
    this.changes = changes;
  }
}

/** @throws HoldfastError `HF_BAD_REQUEST`, `HF_BATCH_TOO_LARGE` */
export function toListRequest(
  given: readonly (string | Statement | ExpectedStatement)[],
  { enqueue = [], idempotencyKey, deadlineMs, signal }: TransactOptions,
): ListRequest {
  const statements = given.map((item) => {
    const { statement, expect } =
      typeof item === 'object' && 'expect' in item ? item : { statement: item, expect: undefined };
    const { text, parameters } = toStatement(statement, []);
    const bounds = typeof expect === 'number' ? { min: expect, max: expect } : expect && { ...expect };
    return { text, ...encodeParameters(parameters), expect: bounds };
  });
  const request = {
    statements,
    enqueue: enqueue.map((message) => ({ ...message })),
    idempotencyKey: idempotencyKeyBytes(idempotencyKey),
    deadlineMs,
    signal,
  };
  checkList(request);
  return request;
}

/** @throws ExpectationError, UnreadableRowsError */
export function toTransactResult<T>(
  request: ListRequest,
  result: ListResult,
  bigint: boolean,
): TransactResult<T> {
  if ('failure' in result) throw new ExpectationError(result.failure);
  try {
    const results = result.results.map(({ rows, columns = [], changes, warnings = [] }) => ({
      rows: rows.map((row) => parseRow(row, bigint) as T),
      columns,
      changed: changes?.changed ?? 0,
      warnings,
    }));
    return { results, revision: result.revision, replayed: result.replayed };
  } catch (error) {
    if (!(error instanceof HoldfastError) || !isWritingList(request)) throw error;
    throw new UnreadableRowsError(
      result.results.flatMap(({ rows }) => rows),
      error,
      'applied',
    );
  }
}
