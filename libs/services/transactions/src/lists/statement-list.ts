/** Several statements in one request (ADR 0174). */
import type { Revision } from '@holdfast/io';
import type { CallOptions, Idempotency, Named, NewMessage } from '@holdfast/transport';
import { badRequest, HoldfastError } from '@holdfast/wire';
import {
  type ChangedRows,
  classifyStatement,
  type StatementPage,
  type StatementRequest,
  type TransactionState,
} from '@holdfast/query';

/** The most statements of one list. */
export const LIST_STATEMENTS_MAX = 100;

export type ListedStatement = Pick<StatementRequest, 'text' | 'parameters' | 'parameterTypes'>;

/** Statements of an interactive transaction. Each sees the pending writes, and those of the statements before it. */
export interface ListPagesRequest extends CallOptions {
  readonly statements: readonly ListedStatement[];
  /** The snapshot. Default: the first statement that reads rows determines it. */
  readonly revision?: number | undefined;
  /** With `isPartial`, it has the steps of the keys among the parameters of all statements. */
  readonly transaction: Pick<TransactionState, 'writes' | 'isPartial' | 'isChecked'>;
}

/** How many rows a statement must change, or else return. Both bounds are inclusive. */
export interface RowBounds {
  readonly min?: number | undefined;
  readonly max?: number | undefined;
}

/** A whole transaction. */
export interface ListRequest extends CallOptions, Idempotency {
  readonly statements: readonly (ListedStatement & { readonly expect?: RowBounds | undefined })[];
  readonly enqueue: readonly (Named & NewMessage)[];
}

/** The first statement that has missed its expectation, or has failed for a row. */
export interface ListFailure {
  /** Its position, from 0. */
  readonly statement: number;
  /** The rows that it would have changed, or has found. */
  readonly count: number;
  /** Only if a row has failed. */
  readonly changes?: ChangedRows | undefined;
}

/** All rows of one statement. */
export type ListedResult = Pick<StatementPage, 'rows' | 'columns' | 'changes' | 'warnings'>;

/** After a failure, nothing has been applied. */
export type ListEnding = { readonly results: readonly ListedResult[] } | { readonly failure: ListFailure };

export type ListResult = ListEnding & {
  /** That of the commit, or that of the snapshot if there was nothing to commit. */
  readonly revision: Revision;
  /** The ending is that of an earlier request with the same idempotency key. */
  readonly replayed: boolean;
};

/** Executes lists of statements, on the nodes or through a gateway. */
export interface ListRunner {
  /**
   * Returns the first page of each statement. It can end early, with at least one page: after many rows, and after a page with
   * `needsAllWrites`.
   *
   * @throws HoldfastError that of the first statement that has failed
   */
  pages(request: ListPagesRequest): Promise<readonly StatementPage[]>;
  /** Runs the statements as one transaction, again after each conflict. @throws HoldfastError */
  transact(request: ListRequest): Promise<ListResult>;
}

/** Whether a list can have an effect. */
export function isWritingList({ statements, enqueue }: ListRequest): boolean {
  return enqueue.length > 0 || statements.some(({ text }) => classifyStatement(text) === 'write');
}

/** @throws HoldfastError `HF_BAD_REQUEST`, `HF_BATCH_TOO_LARGE` */
export function checkList({ statements }: ListRequest): void {
  if (statements.length === 0) throw badRequest('a list needs at least one statement');
  if (statements.length > LIST_STATEMENTS_MAX) {
    const detail = `the list has ${statements.length} statements; the limit is ${LIST_STATEMENTS_MAX}`;
    throw new HoldfastError('HF_BATCH_TOO_LARGE', { detail });
  }
  for (const [i, { text, expect: { min = 0, max = min } = {} }] of statements.entries()) {
    if (min > max) throw badRequest(`statements.${i}: expect.min is greater than expect.max`);
    if (classifyStatement(text) === 'explain')
      throw badRequest(`statements.${i}: EXPLAIN cannot be in a list`);
  }
}
