/** The results of the query of an `INSERT … SELECT`, as the rows of `VALUES`. */
import { JsonText, literal, UnnestVariable, valueOfJson } from '@holdfast/expression';
import { FieldReader, parseInstant } from '@holdfast/index';
import { decodeUtf8, utf8 } from '@holdfast/io';
import { EVERYTHING, type InsertedRow, type InsertSource, type ParsedQuery } from '../language/ast.ts';
import { listColumnNames } from '../language/column-names.ts';
import { QueryError } from '../language/query-error.ts';
import { INSERT_MARK } from '../plan/insert-query.ts';

/** Why an `INSERT … SELECT` is refused that would make a permanent copy of a row without saying so. */
export const EXPIRING_ROW =
  'a selected row expires: add the column _expires_at to the INSERT, and select _expires_at to keep the expiry, or NULL for none';
/** The name of the column that no statement has written. */
const SOURCE_EXPIRY = '\0';

/** The query to run. */
export function toSourceQuery(source: InsertSource): ParsedQuery {
  const query = withSourceExpiry(source);
  const { statement } = query;
  if ((statement.kind !== 'select' && statement.kind !== 'join') || statement.items === undefined)
    return query;
  return { ...query, statement: { ...statement, items: [...statement.items, INSERT_MARK] } };
}

/**
 * Unless the query has groups, or the statement says what becomes of the expiry of its rows, it gets a further column with the expiry
 * of one of the rows from which a result is made.
 */
export function withSourceExpiry({ at, query, columns }: InsertSource): ParsedQuery {
  const { statement } = query;
  if (columns.includes('_expires_at') || (statement.kind !== 'select' && statement.kind !== 'join'))
    return query;
  if (statement.groupBy.length > 0 || statement.having !== undefined || query.hasAggregates) return query;
  const places =
    statement.kind === 'join'
      ? statement.tables.flatMap(({ kind }, table) => (kind === 'keyspace' ? { table } : []))
      : [{}];
  if (places.length === 0) return query;
  const operands = places.map(
    (place) =>
      ({ kind: 'column', at, name: '_expires_at', qualifier: query.keyspaces[0], ...place }) as const,
  );
  const expression = { kind: 'call', at, name: 'COALESCE', operands } as const;
  const name = statement.kind === 'select' ? statement.unnest?.name : undefined;
  const element =
    name === undefined
      ? []
      : [{ name, expression: { kind: 'variable', at, variable: UnnestVariable.element, name } as const }];
  const items = [...(statement.items ?? [...EVERYTHING, ...element]), { name: SOURCE_EXPIRY, expression }];
  return { ...query, statement: { ...statement, items } };
}

/**
 * Values keep their text, and a missing one sets no field.
 *
 * @param results of {@link toSourceQuery}
 * @param nowMs the time of their revision
 * @throws QueryError if a row would lose its expiry, or `_expires_at` is no time
 */
export function toInsertedRows(
  results: readonly string[],
  { at, columns, query }: InsertSource,
  nowMs: number,
): readonly InsertedRow[] {
  const names = [...listColumnNames(query.statement), SOURCE_EXPIRY];
  const reader = new FieldReader(names.map((name) => [name]));
  const toTtl = (text = 'null'): InsertedRow['ttlMs'] => {
    const value = valueOfJson(text);
    if (value === null) return 'never';
    const instant = typeof value === 'string' ? parseInstant(value) : undefined;
    if (instant === undefined) throw new QueryError(query.text, at, '_expires_at must be a time or NULL');
    return Math.max(1, instant.ms - nowMs);
  };
  return results.map((result) => {
    const json = utf8(result);
    reader.read(json);
    const texts = names.map((_, i) =>
      reader.start(i) === -1 ? undefined : decodeUtf8(json.subarray(reader.start(i), reader.end(i))),
    );
    if (toTtl(texts.at(-1)) !== 'never') throw new QueryError(query.text, at, EXPIRING_ROW);
    const key = texts[columns.indexOf('_key')];
    return {
      key: literal(at, key === undefined ? undefined : valueOfJson(key)),
      ttlMs: columns.includes('_expires_at') ? toTtl(texts[columns.indexOf('_expires_at')]) : undefined,
      assignments: columns.flatMap((path, i) => {
        const text = texts[i];
        // Without a whole document, the row fails.
        if (typeof path === 'string' || (text === undefined && path.length > 0)) return [];
        return [{ path, value: literal(at, text === undefined ? undefined : new JsonText(text)) }];
      }),
    };
  });
}
