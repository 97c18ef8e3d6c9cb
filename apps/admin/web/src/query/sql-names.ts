/** The reserved words of `libs/documents/query`, whose parser is too large for the page. */
const RESERVED = new Set(
  (
    'ALL AND AS ASC BETWEEN BY CASE CURRENT_DATE CURRENT_TIME CURRENT_TIMESTAMP DELETE DESC DISTINCT ESCAPE EXPLAIN FALSE FROM GROUP ' +
    'HAVING IN IS LIKE LIMIT LOCALTIME LOCALTIMESTAMP MISSING NOT NULL OFFSET OR ORDER SELECT SET TRUE UPDATE WHERE'
  ).split(' '),
);

/** A name as it is written in a statement: in double quotes if it is reserved or not a plain word. */
export function sqlName(name: string): string {
  const isPlain = /^[A-Za-z_]\w*$/.test(name) && !RESERVED.has(name.toUpperCase());
  return isPlain ? name : `"${name.replaceAll('"', '""')}"`;
}

/** A field with the name of a column of every row is only reached through `_value`. */
const COLUMNS = /^(?:_key|_value|_revision|_expires_at|_content_type)$/i;

/** The path of a member of the documents. One with the name of the keyspace would be taken for that. */
export function sqlPath(name: string, keyspace?: string): string {
  return `${COLUMNS.test(name) || name === keyspace ? '_value.' : ''}${sqlName(name)}`;
}

/** A column of every row, such as `_key`. Its bare name is refused if the schema declares such a field. */
export function sqlColumn(column: string, keyspace: string): string {
  return `${sqlName(keyspace)}.${column}`;
}

/** The keyspaces that an unfinished statement appears to name. This is a guess for completion, not a parser. */
export function keyspacesIn(
  statement: string,
): readonly { readonly name: string; readonly alias?: string }[] {
  const sources = statement.matchAll(
    /\b(?:from|join|into|update)\s+(?:"([^"]+)"|(\w+))(?=(?:\s+(?:as\s+)?(\w+))?)/gi,
  );
  return Array.from(sources, ([, quoted, word = '', alias]) => ({
    name: quoted ?? word,
    ...(alias !== undefined &&
      !RESERVED.has(alias.toUpperCase()) &&
      !/^(?:join|left|on)$/i.test(alias) && { alias }),
  }));
}
