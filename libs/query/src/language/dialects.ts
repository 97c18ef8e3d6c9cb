/** Frequent words and functions of other SQL dialects, with the equivalent in Holdfast for the error message. */
const PARTS_OF_TIME = 'parts of a time are parts of its text: SUBSTRING(time, 1, 7) is the month';
const ELEMENT = "an array has an element when 'dev' IN tags, a string a part when text LIKE '%dev%'";
const FIELD = 'a field is written as address.city or items[0].price';
const MISSING = 'a field is there when it IS NOT MISSING';
const NO_JOIN = 'a statement reads one keyspace, there are no joins';
const NO_SET = 'send one statement after the other';
const OWN_REQUEST =
  'rows are written by their keys; keyspaces, indexes and transactions have requests of their own';
const PATTERN = 'LIKE has % for any text and _ for one character';

export const OTHER_FUNCTIONS: ReadonlyMap<string, string> = new Map([
  ...words('YEAR MONTH DAY DATE DATE_TRUNC DATE_PART DATETIME STRFTIME EXTRACT TO_CHAR', PARTS_OF_TIME),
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
  ...words('ANY', 'x IN $1 takes an array'),
  ...words('TYPEOF JSON_TYPE', 'TYPE(x)'),
]);

export const OTHER_WORDS: ReadonlyMap<string, string> = new Map([
  ...words('JOIN INNER LEFT RIGHT FULL CROSS NATURAL', NO_JOIN),
  ...words('UNION INTERSECT EXCEPT WITH', NO_SET),
  ...words('INSERT CREATE DROP ALTER SHOW DESCRIBE BEGIN COMMIT', OWN_REQUEST),
  ...words('REGEXP RLIKE GLOB SIMILAR', PATTERN),
  ...words('CONTAINS', ELEMENT),
  ...words('ILIKE', "LOWER(name) LIKE 'ada%' finds any case"),
  ...words('COLLATE', 'strings are compared by their bytes: ORDER BY LOWER(name) ignores case'),
  ...words('CURRENT_DATE', 'today is SUBSTRING(NOW(), 1, 10)'),
  ...words('CURRENT_TIME LOCALTIME LOCALTIMESTAMP', 'the current time is NOW()'),
  ...words('ALL', 'a field with the name of a keyword needs double quotes'),
  ...words('FETCH', 'the first rows are LIMIT 10'),
  ...words('WHEN', 'there is no CASE'),
  ...words('OVER', 'there are no window functions'),
  ...words('RETURNING', 'changed rows are read by a SELECT'),
]);

function words(names: string, hint: string): readonly (readonly [string, string])[] {
  return names.split(' ').map((name) => [name, hint]);
}
