import { CostError, isAmong, MismatchError } from '@holdfast/expression';
import { decodeUtf8, EMPTY_BYTES, equalBytes, formatKey, keyText, type Revision, utf8 } from '@holdfast/io';
import { HoldfastError, readFailedStep, type StepResult, type UniqueValueConflict } from '@holdfast/wire';
import type { PinnedBindings } from '../bind/bindings.ts';
import { RETURNED_CHARS_MAX } from '../language/atomic-limits.ts';
import type { PlannedStatement } from '../change/plan-statement.ts';
import { type RowFailure, type RowWrite, toRowError } from '../change/row-writes.ts';
import { parseBytes } from '../message/query-request.ts';
import { isEvaluatedResult, listEvaluatedWrites } from './evaluated-write.ts';
import type { RequestScope } from './keyspace-reader.ts';
import {
  type ChangedRows,
  FAILED_ROWS_MAX,
  type FailedRow,
  type GrantedRows,
  type StatementPage,
} from './statement.ts';

/** What is known of the result of a change before its commit, as JSON data. Every repetition of the request gets it from the record. */
export interface SavedResult extends Pick<StatementPage, 'cursor'> {
  readonly changes: ChangedRows;
  /** That of the snapshot, if nothing is written. */
  readonly revision?: Revision;
  /** The ranges evaluate the statement, so only the results of its steps tell which rows it has changed. */
  readonly isInRanges?: boolean;
  /** Those of RETURNING. */
  readonly rows?: readonly string[];
  /** In their place, if they depend on the commit. */
  readonly pending?: PendingRows;
}

interface PendingRows {
  readonly pinned: PinnedBindings;
  /** Keys have one character per byte. If the ranges return the rows, only the keys are here. */
  readonly writes: readonly (Partial<Pick<RowWrite, 'contentType' | 'expiresAtMs'>> & {
    readonly key: string;
    readonly document?: string | undefined;
  })[];
}

/** The transaction with which a change has ended. */
export interface Committed {
  /** Undefined for a key plan. */
  readonly saved: SavedResult | undefined;
  readonly revision: Revision;
  /** One for each row. */
  readonly results: readonly StepResult[];
}

/** Undefined if the rows of RETURNING are known in advance. */
export function toPendingRows(
  { kind, returning }: PlannedStatement,
  writes: readonly RowWrite[],
  pinned: PinnedBindings,
  isInRanges: boolean,
): PendingRows | undefined {
  if (returning === undefined || !(isInRanges || (returning.readsRevision && kind !== 'delete')))
    return undefined;
  return {
    pinned,
    writes: writes.map(({ key, document, contentType, expiresAtMs }) => ({
      key: keyText(key),
      ...(!isInRanges && {
        contentType,
        expiresAtMs,
        document: returning.readsDocument ? decodeUtf8(document) : undefined,
      }),
    })),
  };
}

/** @param named the keys of a key plan @throws HoldfastError with the outcome `applied` if the rows cannot be returned */
export async function readCommitted(
  scope: RequestScope,
  planned: PlannedStatement,
  named: readonly Uint8Array[] = [],
  { saved, results, revision }: Committed,
): Promise<StatementPage> {
  const { changes = describeChanges(0, []), cursor, isInRanges = saved === undefined, pending } = saved ?? {};
  const written = results.some(isEvaluatedResult) ? results.filter(({ found }) => found) : results;
  const changed = isInRanges ? written.length : changes.changed;
  const page = {
    revision: saved?.revision ?? revision,
    changes: { ...changes, changed },
    ...(cursor !== undefined && { cursor }),
  };
  if (planned.returning === undefined || (saved !== undefined && pending === undefined))
    return { ...page, rows: saved?.rows ?? [] };
  const common = { revision, contentType: '', expiresAtMs: 0, document: EMPTY_BYTES };
  const writes =
    pending?.writes.map(({ key, document = '', ...rest }) => ({
      ...common,
      ...rest,
      key: parseBytes(key),
      document: utf8(document),
    })) ?? named.map((key) => ({ ...common, key }));
  try {
    return {
      ...page,
      rows: await formatReturned(scope, planned, isInRanges ? listEvaluatedWrites(writes, results) : writes),
    };
  } catch (error) {
    throw asApplied(error, changed);
  }
}

/** The rows of RETURNING. @param revision that of the writes; default: each has its own @throws CostError */
export async function formatReturned(
  { pacing }: RequestScope,
  { kind, returning }: PlannedStatement,
  writes: readonly Omit<RowWrite, 'kind'>[],
  revision?: number,
): Promise<readonly string[]> {
  const rows: string[] = [];
  if (returning === undefined) return rows;
  // After the write, a result that fits into the response of the ranges must not fail.
  let charsLeft = (revision === undefined ? 4 : 1) * RETURNED_CHARS_MAX;
  for (const write of writes) {
    if (pacing.isOver) await pacing.wait();
    const row = returning.format(
      kind === 'delete' || revision === undefined ? write : { ...write, revision },
      pacing,
    );
    if ((charsLeft -= row.length) < 0)
      throw new CostError(
        `the rows of RETURNING have more than ${RETURNED_CHARS_MAX} characters: return less`,
      );
    rows.push(row);
  }
  return rows;
}

/** An error that has occurred while the result of an applied statement was computed. */
function asApplied(error: unknown, changed: number): unknown {
  if (!(error instanceof HoldfastError || error instanceof CostError || error instanceof MismatchError))
    return error;
  const { code, outcome, detail, retryable } = toRowError(error);
  if (outcome === 'applied') return error;
  return new HoldfastError(code, {
    detail: `the statement has changed ${changed} rows, but could not return them: ${detail ?? code}`,
    outcome: 'applied',
    retryable,
    cause: error,
  });
}

/** The row that has caused the error of a transaction; all of them if the error does not tell. */
export function blame(writes: readonly RowWrite[], cause: HoldfastError): readonly RowFailure[] {
  const { code, conflict, detail: reason = cause.message } = cause;
  const step = readFailedStep(cause);
  const failed = step && writes.at(step.position);
  if (failed !== undefined)
    return [
      { key: failed.key, error: new HoldfastError(code, { detail: step?.reason ?? reason, conflict }) },
    ];
  const rejectedKey = writes.length === 1 ? writes[0].key : conflict?.rejectedKey;
  const rejected = rejectedKey && writes.find(({ key }) => equalBytes(key, rejectedKey));
  if (rejected !== undefined) return [{ key: rejected.key, error: cause }];
  const detail = `the transaction of all ${writes.length} rows has failed: ${reason}`;
  const error = new HoldfastError(code, { detail, conflict });
  return writes.map(({ key }) => ({ key, error }));
}

/** @param failures if there are any, nothing has changed @param readable the keys that a conflict may name */
export function describeChanges(
  changed: number,
  failures: readonly RowFailure[],
  readable?: GrantedRows['keys'],
): ChangedRows {
  const described = failures.slice(0, FAILED_ROWS_MAX).map(({ key, error }) => ({
    key: formatKey(key),
    code: error.code,
    detail: error.detail ?? error.info.title,
    ...(error.conflict && { conflict: describeConflict(error.conflict, readable) }),
  }));
  return { changed, failed: failures.length, failures: described, atomic: true };
}

function describeConflict(
  { index, keyspace, key }: UniqueValueConflict,
  readable: GrantedRows['keys'],
): NonNullable<FailedRow['conflict']> {
  const text = key !== undefined && isAmong(key, readable) ? decodeUtf8(key) : undefined;
  return { index, keyspace, ...(text !== undefined && { key: text }) };
}
