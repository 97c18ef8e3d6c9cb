import { FUNCTIONS } from '@holdfast/expression';
import type { WrittenType } from './ast.ts';
import type { Token } from './token.ts';

/** Frequent words and functions of other SQL dialects, with the equivalent in Holdfast for the error message. */
const PARTS_OF_TIME =
  "a part of a time is EXTRACT(MONTH FROM time), or EXTRACT(HOUR FROM time AT TIME ZONE 'Europe/Zurich')";
const ELEMENT = "an array has an element when 'dev' IN tags, a string a part when text LIKE '%dev%'";
const FIELD = 'a field is written as address.city or items[0].price';
const MISSING = 'a field is there when it IS NOT MISSING';
const JOINS = 'a SELECT can have JOIN … ON and LEFT JOIN … ON, and there are no other joins';
const NO_SET = 'send one statement after the other';
const OWN_REQUEST = 'keyspaces and transactions have requests of their own';
const PATTERN = 'LIKE has % for any text and _ for one character';

export const OTHER_FUNCTIONS: ReadonlyMap<string, string> = new Map([
  ...words('YEAR MONTH DAY HOUR DATETIME STRFTIME TO_CHAR', PARTS_OF_TIME),
  ...words('CONTAINS ARRAY_CONTAINS INSTR', ELEMENT),
  ...words('JSON_EXTRACT JSON_VALUE JSON_QUERY', FIELD),
  ...words('ATTRIBUTE_EXISTS ATTRIBUTE_NOT_EXISTS', MISSING),
  ...words('IFNULL ISNULL NVL', 'COALESCE(x, y) is the first that is not NULL'),
  ...words('BEGINS_WITH STARTS_WITH', "a string begins with another when name LIKE 'Ada%'"),
  ...words(
    'SIZE LEN CHAR_LENGTH CARDINALITY ARRAY_LENGTH JSON_ARRAY_LENGTH',
    'LENGTH(x) counts characters and elements',
  ),
  ...words('CONCAT', "strings are joined as first || ' ' || last"),
  ...words('SUBSTR', 'SUBSTRING(text, first, characters)'),
  ...words('ANY SOME EVERY', 'write x = ANY(array), or ANY x IN array SATISFIES condition END'),
  ...words(
    'UNNEST JSON_EACH JSON_ARRAY_ELEMENTS',
    'elements become rows by FROM orders, UNNEST(items) AS item',
  ),
  ...words('JSON_BUILD_OBJECT JSON_BUILD_ARRAY', "objects and arrays are written as {'a': x} and [x, y]"),
  ...words('IIF IF', 'CASE WHEN condition THEN x ELSE y END'),
  ...words('TYPEOF JSON_TYPE', 'TYPE(x)'),
]);

export const OTHER_WORDS: ReadonlyMap<string, string> = new Map([
  ...words('JOIN INNER LEFT RIGHT FULL CROSS NATURAL', JOINS),
  ...words('USING', 'there is no USING; a join has a condition such as ON b._key = a._key'),
  ...words('UNION INTERSECT EXCEPT WITH', NO_SET),
  ...words('ALTER SHOW DESCRIBE BEGIN COMMIT', OWN_REQUEST),
  ...words(
    'CREATE DROP',
    'CREATE INDEX and DROP INDEX stand alone, without EXPLAIN and outside of transactions',
  ),
  ...words('REGEXP RLIKE GLOB SIMILAR', PATTERN),
  ...words('CONTAINS', ELEMENT),
  ...words(':', 'parameters are $1, $2 and so on, and types are converted by x::integer'),
  ...words('%', 'parameters are $1, $2 and so on, and not %s'),
  ...words('COLLATE', 'strings are compared by their bytes: ORDER BY LOWER(name) ignores case'),
  ...words('TIMESTAMP DATETIME', 'the type of a time is TIMESTAMPTZ'),
  ...words('CURRENT_DATE', 'today is DATE(NOW())'),
  ...words('CURRENT_TIME LOCALTIME LOCALTIMESTAMP', 'the current time is NOW()'),
  ...words('ALL CASE', 'a field with the name of a keyword needs double quotes'),
  ...words('ISNULL NOTNULL', 'write IS NULL or IS NOT NULL'),
  ...words('FETCH', 'the first rows are LIMIT 10'),
  ...words('OVER', 'there are no window functions'),
  ...words('RETURNING', 'it stands at the end of an INSERT, UPDATE or DELETE'),
]);

/** Keywords that begin or join parts of a statement, or are values in standard SQL. A field with such a name needs double quotes. */
export const RESERVED: ReadonlySet<string> = new Set(
  (
    'ALL AND AS ASC BETWEEN BY CASE CURRENT_DATE CURRENT_TIME CURRENT_TIMESTAMP DELETE DESC DISTINCT ESCAPE EXPLAIN FALSE FROM GROUP ' +
    'HAVING IN IS LIKE LIMIT LOCALTIME LOCALTIMESTAMP MISSING NOT NULL OFFSET OR ORDER SELECT SET TRUE UPDATE WHERE'
  ).split(' '),
);

export function isReserved(word: string): boolean {
  return RESERVED.has(word.toUpperCase());
}

/** Whether a token can be an alias without AS. */
export function isBareName({ kind, text }: Token): boolean {
  return kind === 'name' || (kind === 'word' && !isReserved(text) && !OTHER_WORDS.has(text.toUpperCase()));
}

/** The names of types in `CAST`, as PostgreSQL, MySQL and SQLite spell them. */
export const CAST_TYPES: ReadonlyMap<string, WrittenType> = new Map([
  ...words('INTEGER INT BIGINT SMALLINT SIGNED', 'INTEGER' as const),
  ...words('NUMERIC DECIMAL NUMBER', 'NUMERIC' as const),
  ...words('DOUBLE REAL FLOAT', 'DOUBLE' as const),
  ...words('TEXT VARCHAR STRING', 'TEXT' as const),
  ...words('BOOLEAN BOOL', 'BOOLEAN' as const),
  ['TIMESTAMPTZ', 'TIMESTAMPTZ'],
  ['DATE', 'DATE'],
  ['INTERVAL', 'INTERVAL'],
]);

function words<T>(names: string, meaning: T): readonly (readonly [string, T])[] {
  return names.split(' ').map((name) => [name, meaning]);
}

/** The functions that a statement can call by name. */
export const FUNCTION_NAMES: readonly string[] = [
  'NOW',
  'NOW_MS',
  'NULLIF',
  'EXTRACT',
  ...Object.keys(FUNCTIONS).filter((name) => FUNCTIONS[name].isOperator !== true),
];
