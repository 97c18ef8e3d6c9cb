/** Makes the errors of a statement name its keyspace. The nodes know only its id. */
import { MismatchError } from '@holdfast/expression';
import { describeMissingKeyspace, hasCode, HoldfastError, userKeyspace, withDetail } from '@holdfast/wire';
import { locateKeyspace } from '../language/keyspace-names.ts';
import { parseQuery } from '../language/parse-query.ts';
import { QueryError } from '../language/query-error.ts';
import type { GrantedRows, StatementPage, StatementRequest } from './statement.ts';

/** The rows of a keyspace that the caller of a statement may use. @throws HoldfastError */
export function permitRows(
  { text, permit }: StatementRequest,
  keyspace: string,
  kind: Parameters<NonNullable<StatementRequest['permit']>>[1],
): GrantedRows {
  try {
    return permit?.(keyspace, kind) ?? { keyspace: userKeyspace(keyspace), keys: undefined };
  } catch (error) {
    if (!hasCode(error, 'HF_FORBIDDEN')) throw error;
    const reason = `this token may not ${kind === 'select' ? 'read' : 'write'} the keyspace ${JSON.stringify(keyspace)}`;
    throw locate(error, text, [keyspace], error.detail ?? reason);
  }
}

/** @param request with valid syntax @returns the error itself if it is not about a keyspace */
export function nameKeyspace(error: HoldfastError, { text, cursor }: StatementRequest): HoldfastError {
  const { code, detail = error.info.title } = error;
  if (isOfRow(error)) return nameSource(error, text);
  if (code !== 'HF_KEYSPACE_NOT_FOUND' && code !== 'HF_UNSUPPORTED') return error;
  const { keyspaces } = parseQuery(text);
  const known = keyspaces.find((name) => detail === describeMissingKeyspace(name));
  const names = known === undefined ? keyspaces : [known];
  const listed = names.map((name) => JSON.stringify(name)).join(' or ');
  const reason =
    code === 'HF_UNSUPPORTED'
      ? `the keyspace ${listed}: ${detail}`
      : cursor === undefined
        ? `there is no keyspace ${listed}, or this token has no rights in it`
        : `the keyspace ${listed} has been replaced, as by a restore, or deleted since the statement began`;
  return names.length === 0 ? error : locate(error, text, names, reason);
}

function isOfRow({ code, detail = '' }: HoldfastError): boolean {
  return code === 'HF_QUERY_INVALID' && detail.startsWith('in the row ');
}

/** Adds the keyspace to the message of a `MismatchError`, and returns any other error as it is. */
export function nameKeyspaceOfRow<E>(thrown: E, keyspace: string): E | HoldfastError {
  const error =
    thrown instanceof MismatchError
      ? new HoldfastError('HF_QUERY_INVALID', { detail: thrown.message })
      : thrown;
  return error instanceof HoldfastError && isOfRow(error)
    ? withDetail(error, `the keyspace ${JSON.stringify(keyspace)}: ${error.detail}`)
    : thrown;
}

/** Joins and subqueries name their keyspaces themselves. */
function nameSource(error: HoldfastError, text: string): HoldfastError {
  const { keyspaces, statement } = parseQuery(text);
  const read = (statement.kind === 'insert' ? statement.source?.query.keyspaces : undefined) ?? keyspaces;
  return read.length === 1 ? nameKeyspaceOfRow(error, read[0]) : error;
}

/** @param names the keyspaces that can have caused the error */
function locate(error: HoldfastError, text: string, names: readonly string[], reason: string): HoldfastError {
  const at = names.length === 1 ? locateKeyspace(text, names[0]) : undefined;
  return withDetail(error, new QueryError(text, at, reason).message);
}

/** Adds the keyspace to the rows that a change has failed for. */
export function nameFailures(page: StatementPage, keyspace: string): StatementPage {
  const { changes } = page;
  if (changes === undefined || changes.failures.length === 0) return page;
  const failures = changes.failures.map(({ key, ...failure }) => ({ key, keyspace, ...failure }));
  return { ...page, changes: { ...changes, failures } };
}
