/** Texts whose processing can be expensive: JSON values, documents and SQL statements. */
import type { Genes } from './genes.ts';

/** Each as it is written in a JSON string. */
const CHARACTERS = ['a', 'a', ' ', '%', '1', 'é', 'İ', '😀', String.raw`\n`, String.raw`\u0000`];
const ITEMS: readonly ((i: number) => string)[] = [
  () => '1',
  (i) => String(i),
  (i) => `"${i.toString(36)}"`,
  (i) => `${i}.5e300`,
  (i) => `{"a":${i}}`,
  () => '{}',
  () => '[]',
];
const NAMES: readonly ((i: number) => string)[] = [
  (i) => i.toString(36),
  (i) => String(1e7 - i),
  (i) => (Math.imul(i, 0x9e3779b1) >>> 0).toString(36),
  (i) => `\\u0061${i.toString(36)}`,
];

/** As many items as fit into `bytesMax`, and at least one. */
export function fill(countMax: number, bytesMax: number, item: (i: number) => string): readonly string[] {
  const items: string[] = [];
  for (let bytes = 0; items.length < countMax;) {
    const next = item(items.length);
    bytes += Buffer.byteLength(next) + 1;
    if (bytes > bytesMax && items.length > 0) break;
    items.push(next);
  }
  return items;
}

/** The content of a JSON string of at most `bytesMax`. */
export function characters(genes: Genes, name: string, bytesMax: number): string {
  const character = genes.pick(`${name}.character`, CHARACTERS);
  return character.repeat(genes.size(`${name}.length`, Math.floor(bytesMax / Buffer.byteLength(character))));
}

const SHAPES = ['string', 'number', 'array', 'array', 'object', 'object'] as const;
type Shape = (typeof SHAPES)[number];

/** A JSON value of about `bytesMax` or less. */
export function jsonValue(genes: Genes, name: string, bytesMax: number): string {
  const depth = genes.pick(`${name}.depth`, [0, 0, 0, 0, 1, 15, 60]);
  const [open, close] = genes.flag(`${name}.inObjects`) ? ['{"a":', '}'] : ['[', ']'];
  const shape = genes.pick(`${name}.shape`, SHAPES);
  return open.repeat(depth) + flatValue(genes, name, shape, bytesMax - 6 * depth) + close.repeat(depth);
}

function flatValue(genes: Genes, name: string, shape: Shape, bytesMax: number): string {
  if (shape === 'string') return `"${characters(genes, name, bytesMax)}"`;
  if (shape === 'number') {
    const exponent = genes.pick(`${name}.exponent`, ['', '.5', 'e308', 'e1999', 'e-1999']);
    return (
      '7'.repeat(genes.size(`${name}.length`, genes.flag(`${name}.isShort`) ? 900 : bytesMax)) + exponent
    );
  }
  // Indexes treat arrays beyond a few hundred elements in another way.
  const count = genes.size(`${name}.length`, genes.pick(`${name}.lengthMax`, [100, 256, bytesMax, bytesMax]));
  const item = genes.pick(`${name}.item`, ITEMS);
  if (shape === 'array') return `[${fill(count, bytesMax, item).join()}]`;
  const member = genes.pick(`${name}.names`, NAMES);
  return `{${fill(count, bytesMax, (i) => `"${member(i)}":${item(i)}`).join()}}`;
}

/** Documents of about `bytesMax` or less. They have the same `a` and `b`, and differ in `n`. */
export function documents(genes: Genes, name: string, bytesMax: number): (n: number) => string {
  const [first, second] = genes.flag(`${name}.beginsWithB`) ? ['b', 'a'] : ['a', 'b'];
  const large = jsonValue(genes, `${name}.${first}`, bytesMax * genes.pick(`${name}.share`, [0.5, 0.98]));
  const rest = jsonValue(genes, `${name}.${second}`, bytesMax - Buffer.byteLength(large) - 64);
  return (n) => `{"${first}":${large},"${second}":${rest},"n":${n}}`;
}

/** As {@link documents}, with a large `a` beside an array `b`: a compound index repeats the one for each element of the other. */
export function documentsWithArray(genes: Genes, name: string, bytesMax: number): (n: number) => string {
  const item = genes.pick(`${name}.b.item`, ITEMS);
  const elements = genes.size(`${name}.b.length`, genes.pick(`${name}.b.lengthMax`, [256, 256, bytesMax]));
  const array = `[${fill(elements, bytesMax / 2, item).join()}]`;
  const shape = genes.pick(`${name}.a.shape`, ['string', 'object', 'object'] as const);
  const large = flatValue(genes, `${name}.a`, shape, bytesMax - array.length - 64);
  return (n) => `{"a":${large},"b":${array},"n":${n}}`;
}

/** The parts of expressions that fit together, and the shape of their parameter. */
interface Vocabulary {
  readonly operands: readonly string[];
  readonly functions: readonly string[];
  readonly operators: readonly string[];
  readonly parameter?: Shape;
}

const TEXTS: Vocabulary = {
  operands: ['_key', '_key', 'a', '$1', '$1'],
  functions: [
    '#',
    '#',
    '#',
    'LOWER(#)',
    'TRIM(#)',
    'SUBSTRING(#, 2, 5)',
    'CAST([#] AS TEXT)',
    "DATE_TRUNC('day', n, 'Asia/Tehran')",
  ],
  operators: ['||', '||', '||', '<', 'LIKE', 'ILIKE'],
  parameter: 'string',
};
const NUMBERS: Vocabulary = {
  operands: ['n', 'n', 'a', '$1', '1e1999', '1e-1999', '0.1'],
  functions: ['#', '#', '#', 'ROUND(#)', 'CAST(CAST(# AS TEXT) AS INTEGER)', 'NULLIF(#, n)'],
  operators: ['+', '+', '*', '/', '%', '<'],
  parameter: 'number',
};
const ARRAYS: Vocabulary = {
  operands: ['a', 'b', '$1', 'a[*]', 'a[*].a', 'b[-1]'],
  functions: [
    '#',
    '{a: #}',
    'ARRAY_APPEND(#, b)',
    'ARRAY_REMOVE(#, 1)',
    'ARRAY_SUM(#)',
    'ARRAY_OVERLAP(#, b)',
    'ANY x IN # SATISFIES x.a IS NOT NULL AND x = n END',
    'EVERY x IN # SATISFIES EVERY y IN b SATISFIES x <> n END END',
  ],
  operators: ['=', '<', 'IN'],
  parameter: 'array',
};
/** Most of these combinations are NULL at once, because their types do not fit. */
const MIXED: Vocabulary = {
  operands: ['a', 'a', 'b', 'n', '_key', '_value', '$1', '$1', '1e1999', 'a.a', 'b[0]'],
  functions: [...TEXTS.functions, 'LENGTH(#)', 'ROUND(#)'],
  operators: ['+', '||', '=', '=', '<', 'IN', 'IN', 'LIKE'],
};
const AGGREGATES = ['MAX(#)', 'MIN(#)', 'SUM(#)', 'AVG(#)', 'COUNT(#)', 'COUNT(DISTINCT #)'];
const STATEMENT_CHARS_MAX = 16_000;

/** The body of a request for a statement, with a parameter of about `bytesMax` or less if the statement uses one. */
export function statement(genes: Genes, keyspace: string, bytesMax: number): string {
  const vocabulary = genes.pick('sql.types', [TEXTS, NUMBERS, ARRAYS, MIXED]);
  const query = statementText(genes, keyspace, vocabulary);
  const parameter = (shape: Shape | undefined): string =>
    shape === undefined
      ? jsonValue(genes, 'parameter', bytesMax)
      : flatValue(genes, 'parameter', shape, bytesMax);
  const parameters = query.includes('$1') ? parameter(vocabulary.parameter) : '';
  return `{"query":${JSON.stringify(query)},"parameters":[${parameters}]}`;
}

/** A statement that repeats one expression in one of its clauses. */
function statementText(
  genes: Genes,
  keyspace: string,
  { operands, functions, operators }: Vocabulary,
): string {
  const operand = (side: string): string =>
    genes.pick(`sql.${side}.function`, functions).replace('#', () => genes.pick(`sql.${side}`, operands));
  const term = `${operand('left')} ${genes.pick('sql.operator', operators)} ${operand('right')}`;
  const aggregate = (): string => genes.pick('sql.aggregate', AGGREGATES).replace('#', () => term);
  const list = (item: (i: number) => string, separator: string, countMax: number): string =>
    fill(genes.size('sql.terms', countMax), STATEMENT_CHARS_MAX, (i) => item(i) + separator)
      .join('')
      .slice(0, -separator.length);
  const condition = (text: string): string => {
    const [test, separator] = genes.pick('sql.test', [
      ['IS NULL', ' AND '],
      ['IS NOT NULL', ' AND '],
      ['IS NULL', ' OR '],
      ['= 0', ' OR '],
    ]);
    const isComparison = /[=<]| IN |LIKE /.test(text);
    return list(() => `${isComparison ? `(${text})` : text} ${test}`, separator, 490);
  };
  const columns = (text: string): string => list((i) => `${text} AS c${i}`, ', ', 63);
  const where = (): string => `WHERE ${genes.pick('sql.row', ['', "_key >= '0' AND "])}${condition(term)}`;
  const limit = (): string => genes.pick('sql.limit', ['', ' LIMIT 1']);
  const from = `FROM ${keyspace}`;
  return genes.pick('sql.form', [
    () => `SELECT _key ${from} ${where()}`,
    () => `SELECT ${columns(term)} ${from}${limit()}`,
    () => `SELECT DISTINCT ${columns(term)} ${from}${limit()}`,
    () => `SELECT ${columns(aggregate())} ${from}`,
    () => `SELECT ${columns(`_key || ${operand('right')}`)} ${from} GROUP BY _key${limit()}`,
    () => `SELECT ${columns(term)} ${from} GROUP BY _key, n${limit()}`,
    () => `SELECT COUNT(*) ${from} GROUP BY ${list(() => term, ', ', 16)}${limit()}`,
    () => `SELECT COUNT(*) ${from} GROUP BY _key HAVING ${condition(aggregate())}`,
    () => `SELECT COUNT(*) ${from} GROUP BY _key, n HAVING ${condition(term)}`,
    () => `SELECT * ${from} ORDER BY ${list(() => term, ', ', 16)}${limit()}`,
    () => `SELECT * ${from} ORDER BY ${operand('left')}${limit()}`,
    () => `SELECT _key ${from} WHERE ${list((i) => `a IN $1 AND b IN $1 AND n > ${i}`, ' OR ', 490)}`,
    () =>
      `SELECT _key ${from} WHERE ${list(() => `${genes.pick('sql.field', ['a', '_key'])} IN $1`, ' AND ', 490)}`,
    () => `UPDATE ${keyspace} SET ${list((i) => `c${i} = ${term}`, ', ', 64)} WHERE n >= 0`,
    () => {
      const steps = '.d'.repeat(genes.size('sql.pathSteps', 8000));
      return `UPDATE ${keyspace} SET ${list((i) => `c${i}${steps} = 1`, ', ', 64)} WHERE n >= 0`;
    },
    () => `SELECT ${columns('e')}, _key ${from}, UNNEST(a) AS e${limit()}`,
    () => `SELECT e, ${columns(aggregate())} ${from}, UNNEST(b) AS e GROUP BY e${limit()}`,
    () =>
      `SELECT DISTINCT ON (_key) ${columns(operand('left'))} ${from} ORDER BY ${operand('right')}${limit()}`,
    () => `SELECT DISTINCT ${columns(aggregate())} ${from} GROUP BY _key${limit()}`,
    () => `UPDATE ${keyspace} REMOVE ${list((i) => `a."${i}"`, ', ', 64)} WHERE n >= 0`,
    () => `DELETE ${from} ${where()}`,
    () =>
      `UPDATE ${keyspace} SET c = 1 WHERE n >= 0 ORDER BY ${term} LIMIT 500 RETURNING _revision, ${columns(term)}`,
    () => `DELETE ${from} WHERE n >= 0 RETURNING ${columns(term)}`,
    () => {
      const rows = list((i) => `('${i}', $1)`, ', ', 500);
      const assignments = list((i) => `c${i} = [${term}, excluded.a]`, ', ', 64);
      return `INSERT INTO ${keyspace} (_key, a) VALUES ${rows} ON CONFLICT DO UPDATE SET ${assignments}`;
    },
    () => `SELECT _key ${from} WHERE ${list(() => `n IN (SELECT ${term} ${from})`, ' OR ', 64)}`,
    () => {
      const joins = list((i) => `LEFT JOIN ${keyspace} t${i} ON t${i}._key = t._key`, ' ', 7);
      return `SELECT ${columns('LENGTH(t0.a)')} ${from} t ${joins}, UNNEST(t.a) AS e${limit()}`;
    },
  ])();
}
