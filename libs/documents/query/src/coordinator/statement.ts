import type { KeyInterval, KeyspaceId, Revision } from '@holdfast/io';
import type {
  AbortSignalLike,
  Fence,
  IdempotencyScope,
  RequestedCheck,
  RequestedStep,
  WriteMeter,
} from '@holdfast/transport';
import type { Consistency } from '@holdfast/wire';
import type { Parameters } from '../bind/bindings.ts';
import type { ResultColumn } from '../bind/result-columns.ts';
import type { StatementKind } from '../change/plan-statement.ts';
import type { PlanStep } from '../plan/explain.ts';
import type { PendingWrites } from '../change/pending-writes.ts';

export interface StatementRequest extends Parameters {
  readonly text: string;
  /** The cursor of the previous page, for the same statement and parameters. */
  readonly cursor?: string | undefined;
  /**
   * Rows per page; the default is also the maximum: {@link STATEMENT_ROWS_MAX}. A page can have fewer rows, or none,
   * and still have a cursor. A change takes it only for its batches, which have at most 500.
   */
  readonly rowsMax?: number | undefined;
  /** For callers that pass on rows immediately: without `rowsMax`, a page of a SELECT has up to 50,000 rows. */
  readonly isStreamed?: boolean | undefined;
  /**
   * For a batch of a change that directly follows the one before: its rows can have been read while that one was committed, and it reads
   * those of the next one. @internal
   */
  readonly readsAhead?: boolean | undefined;
  /**
   * False: an UPDATE or DELETE runs in batches, one for each request. By default, it is one transaction, and is refused if its rows
   * do not fit.
   */
  readonly atomic?: false | undefined;
  /** Default strong. */
  readonly consistency?: Consistency | undefined;
  readonly maxStalenessMs?: number | undefined;
  readonly minRevision?: number | undefined;
  /** Reads the state at this revision; default: the latest one. */
  readonly revision?: number | undefined;
  readonly deadlineMs?: number | undefined;
  /** Cancels the request to a gateway, and its retries. The coordinator itself finishes a page that it has begun. */
  readonly signal?: AbortSignalLike | undefined;
  /** For gateways: whether the caller has left. A `SELECT` then ends as at its deadline, and a change is finished. */
  readonly isAbandoned?: (() => boolean) | undefined;
  /**
   * For INSERT, UPDATE and DELETE: each row is changed once, even if the statement is repeated with this key. With the key of another
   * request, the statement fails with `HF_IDEMPOTENCY_MISMATCH`.
   */
  readonly idempotencyKey?: Uint8Array | undefined;
  /** See `Operation.repeatedSince`. */
  readonly repeatedSince?: number | undefined;
  readonly idempotencyScope?: IdempotencyScope | undefined;
  /** Called before a change can have an effect, if the request can be repeated safely with these fields. */
  readonly onRepeatable?: ((repetition: Repetition) => void) | undefined;
  readonly tenant?: number | undefined;
  /** As for an operation. */
  readonly meter?: WriteMeter | undefined;
  /** Is told of each part of {@link StatementPage.reads} when it happens, also if the page fails. No effect over HTTP. */
  readonly onReads?: ((count: number) => void) | undefined;
  /** Only for `CREATE INDEX` and `DROP INDEX`: they fail with `HF_LOCK_NOT_HELD` if this grant has ended. */
  readonly fence?: Fence | undefined;
  /** The statement is a part of a transaction, whose snapshot is `revision`. It returns its writes instead of applying them. */
  readonly transaction?: TransactionState | undefined;
  /**
   * Returns the rows that exist for the caller.
   *
   * @throws HoldfastError when the caller has no such right in the keyspace
   */
  readonly permit?: ((keyspace: string, kind: StatementKind) => GrantedRows) | undefined;
  /**
   * For `CREATE INDEX` and `DROP INDEX`, which are forbidden if only `permit` is given. Returns {@link GrantedRows.keyspace}.
   *
   * @throws HoldfastError when the caller is no administrator of the keyspace
   */
  readonly permitAdmin?: ((keyspace: string) => string | KeyspaceId) | undefined;
}

/** The fields that make a request a repetition of an earlier one, whose idempotency key may have been generated. */
export type Repetition = Pick<StatementRequest, 'idempotencyKey' | 'idempotencyScope' | 'repeatedSince'>;

/** What a statement needs to know of its transaction. */
export interface TransactionState {
  /**
   * The pending steps for the keyspaces of the statement, each with the name of its keyspace, and those of one key in order. All
   * pages of a statement need the same ones.
   */
  readonly writes: readonly RequestedStep[];
  /** Takes the place of `writes` for a runner in this process, so that they are not copied for each statement. @internal */
  readonly pending?: PendingWrites | undefined;
  /** `writes` has only the steps of the keys that are parameters, or elements of parameters. See {@link TransactionEffects.needsAllWrites}. */
  readonly isPartial?: boolean | undefined;
  /** The statement takes no key plan, so it returns no evaluated steps, and one check for each range instead of one for each key. */
  readonly isChecked?: boolean | undefined;
  /** Only rows with these keys exist for the statement. An empty end is that of the keyspace. For `INSERT … SELECT`, it applies to the first keyspace of the query. */
  readonly interval?: KeyInterval | undefined;
  /**
   * For a change without pending writes: the commit does not check what it has merely read, and the ranges evaluate an UPDATE or DELETE
   * again for the rows that it has found. So it commits beside frequent writers, with the isolation of a statement that stands alone.
   */
  readonly readCommitted?: boolean | undefined;
  /** A change of more rows is refused as too large. No effect over HTTP. */
  readonly changedRowsMax?: number | undefined;
  /** For a statement that runs in several transactions: {@link TransactionEffects.pinned} of the first one. */
  readonly pinned?: string | undefined;
}

/** What a page of a statement adds to the commit of its transaction. */
export interface TransactionEffects {
  /** They hold as long as the page would have the same result. */
  readonly checks: readonly RequestedCheck[];
  /** Equal for pages whose checks are about the same keys. */
  readonly scope: string;
  /** The time and the types with which the statement was bound, as an opaque text. */
  readonly pinned?: string | undefined;
  /** Each replaces all pending steps of its key. */
  readonly writes: readonly RequestedStep[];
  /** The statement has not run, because it can see other keys than those of a request with `isPartial`. */
  readonly needsAllWrites?: boolean | undefined;
}

/** The part of a keyspace that the caller can access. */
export interface GrantedRows {
  /** The id where a later keyspace with the same name must not be accessed. */
  readonly keyspace: string | KeyspaceId;
  /** Set by the coordinator: see `KeyspaceSchema.keyspaceId`. */
  readonly keyspaceId?: number | undefined;
  /** Undefined = all keys. */
  readonly keys: readonly KeyInterval[] | undefined;
  /** For a change: those of `keys` that the caller may write. Other matching rows fail. Default: all of them. */
  readonly writable?: readonly KeyInterval[] | undefined;
  /** Called for each row that fails because it is not writable. */
  readonly onDenied?: (() => void) | undefined;
}

/** Maximum number of rows per page. */
export const STATEMENT_ROWS_MAX = 1000;

/** Maximum number of rows per streamed page. */
export const STREAMED_ROWS_MAX = 50_000;

/** The number of rows of a page of a SELECT. */
export function choosePageRows({
  rowsMax,
  isStreamed = false,
}: Pick<StatementRequest, 'rowsMax' | 'isStreamed'>): number {
  if (rowsMax === undefined && isStreamed) return STREAMED_ROWS_MAX;
  return Math.min(rowsMax ?? STATEMENT_ROWS_MAX, STATEMENT_ROWS_MAX);
}

export interface FailedRow {
  readonly key: string;
  /** The keyspace of the row. Absent in a response of 0.1.0. */
  readonly keyspace?: string;
  readonly code: string;
  readonly detail: string;
  /** For `HF_NOT_UNIQUE`: the index, and the row that has the value if the caller can read it and its key is UTF-8. */
  readonly conflict?: { readonly index: string; readonly keyspace: string; readonly key?: string };
}

/** The result of INSERT, UPDATE or DELETE for the rows of one batch, or of several. */
export interface ChangedRows {
  readonly changed: number;
  /** Rows that matched the condition and could not be changed. Their batch has changed nothing, and has ended the statement. */
  readonly failed: number;
  /** The first 10 failures. */
  readonly failures: readonly FailedRow[];
  /** The whole statement was one transaction, so it has changed all of its rows or none. False: each batch was one. */
  readonly atomic: boolean;
  /** For batches: the greatest key that they have committed. They proceed in key order, and have changed no row after it. */
  readonly through?: string | undefined;
}

/** Most rows whose failure the result of an UPDATE or a DELETE explains. All are counted. */
export const FAILED_ROWS_MAX = 10;

/** Adds the result of a batch to that of the earlier ones, in which no row has failed. */
export function sumOfChanges(before: ChangedRows | undefined, batch: ChangedRows): ChangedRows {
  return before === undefined ? batch : { ...before, ...batch, changed: before.changed + batch.changed };
}

export interface StatementPage {
  /** JSON objects. For a change: those of RETURNING. */
  readonly rows: readonly string[];
  /** Those of the rows, in their order. Undefined for a statement that returns none. */
  readonly columns?: readonly ResultColumn[] | undefined;
  /** The revision that all pages of a query show. For a change of rows: that of its writes. */
  readonly revision: Revision;
  /** The cursor for the next page; undefined on the last one. */
  readonly cursor?: string | undefined;
  /** For EXPLAIN: the execution plan. */
  readonly plan?: PlanStep | undefined;
  /** For INSERT, UPDATE and DELETE. */
  readonly changes?: ChangedRows | undefined;
  /** Probable mistakes in the statement that the rows of this page have shown, as text for people; at most 8. */
  readonly warnings?: readonly string[] | undefined;
  /** Rows and index entries that the nodes have read for this page. Undefined through a gateway. */
  readonly reads?: number | undefined;
  /** For a request with `transaction`. */
  readonly transaction?: TransactionEffects | undefined;
}

/** Executes statements page by page, on the nodes or through a gateway. */
export interface StatementRunner {
  /** @throws HoldfastError `HF_QUERY_INVALID`, `HF_QUERY_TOO_LARGE`, and errors of reads and writes */
  page(request: StatementRequest): Promise<StatementPage>;
}
