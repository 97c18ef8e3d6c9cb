import { splitMembers } from '../parts/json-text.ts';

/** With more distinct fields, such as in documents that are maps, `_value` stays one column. */
const FIELDS_MAX = 100;

/** Rows as a table. A cell is a JSON text, or undefined for a missing field. */
export interface Grid {
  readonly columns: readonly string[];
  readonly rows: readonly (readonly (string | undefined)[])[];
}

/**
 * Arranges rows in columns. If they have only `_key` and `_value`, as those of `SELECT *` do, each field of the values
 * becomes a column.
 *
 * @param texts a JSON object for each row
 * @param names the columns of the statement. A row lacks those whose values are missing
 */
export function toGrid(texts: readonly string[], names: readonly string[] = [], maySpread = true): Grid {
  const rows = texts.map((text) => splitMembers(text) ?? new Map<string, string>());
  const plain = tabulate(rows, names);
  if (!maySpread || plain.columns.join() !== '_key,_value') return plain;
  const spread = rows.map(spreadValue);
  return listColumnNames(spread).length > FIELDS_MAX ? plain : tabulate(spread);
}

type Row = ReadonlyMap<string, string>;

function listColumnNames(rows: readonly Row[]): readonly string[] {
  return [...new Set(rows.flatMap((row) => [...row.keys()]))];
}

function tabulate(rows: readonly Row[], names: readonly string[] = []): Grid {
  const columns = [...new Set([...names, ...listColumnNames(rows)])];
  return { columns, rows: rows.map((row) => columns.map((name) => row.get(name))) };
}

function spreadValue(row: Row): Row {
  const fields = splitMembers(row.get('_value') ?? '');
  if (fields === undefined || fields.size === 0) return row;
  // The prefix keeps a field apart from the two columns, and from another field that has got the prefix.
  const named = Array.from(
    fields,
    ([name, json]) => [/^(?:_key$|_value(?:$|\.))/.test(name) ? `_value.${name}` : name, json] as const,
  );
  return new Map([['_key', row.get('_key') ?? 'null'], ...named]);
}

/** An array with the rows exactly as the server has sent them. */
export function toJson(texts: readonly string[]): string {
  return `[\n${texts.join(',\n')}\n]\n`;
}
