/** Statements that combine typed columns at random, so that most of them have a mistake. */
import { type Random, randomChance, randomPick } from '@holdfast/io';

export const TYPED_COLUMNS = {
  n: 'integer',
  price: 'numeric',
  name: 'text',
  flag: 'boolean',
  created: 'timestamptz',
  took: 'interval',
} as const;

/** The rows as JSON, which keeps the digits of their decimals. */
export const TYPED_ROWS = {
  '1': '{"n":1,"price":12345678901234.5678,"name":"1","flag":true,"created":"2000-03-01T08:00:00-05:00","took":"PT9M"}',
  '2': '{"n":20,"price":0.1,"name":"20","flag":false,"created":"2000-03-01T09:00:00Z","took":"PT10H"}',
  '3': '{"n":-3,"price":20.00,"name":"1","flag":true,"created":"1999-12-31T23:00:00Z","took":"PT600M"}',
  '4': '{"n":0,"price":99999999.99999999,"name":"0","flag":false,"created":"2000-03-01T13:00:00Z","took":"P1DT0.5S"}',
  '5': '{"n":null,"price":null,"name":null,"flag":null,"created":null,"took":null}',
};

const FIELDS = ['_key', ...Object.keys(TYPED_COLUMNS)];
const MISSPELLED = ['prize', 'nmae', 'create_d', 'tok'];
const CONSTANTS = [
  '1',
  '20',
  '0.0001',
  "'1'",
  "'abc'",
  'TRUE',
  "'2000-03-01T09:00:00Z'",
  "'10 hours'",
  "INTERVAL '1 hour'",
  "TIMESTAMPTZ '2000-03-01 10:00Z'",
];
const DECIMALS = ['price', 'price', 'n', '0.0001', '1.1', '12345678901234.5678', 'name::numeric'];
const COMPARISONS = ['=', '<>', '<', '>='];

export function drawStatement(random: Random): string {
  const pick = <T>(...items: readonly T[]): T => randomPick(random, items);
  const field = (): string => pick(...(randomChance(random, 0.03) ? MISSPELLED : FIELDS));
  const leaf = (): string => (randomChance(random, 0.6) ? field() : pick(...CONSTANTS));
  const decimal = (): string =>
    `(price ${pick('+', '-', '*')} ${pick(...DECIMALS)} ${pick('+', '-')} price * ${pick('n', '0.3')})`;
  const value = (depth: number): string => {
    if (depth === 0 || randomChance(random, 0.4)) return field();
    const of = (): string => value(depth - 1);
    return pick(
      decimal,
      () => `(${of()} ${pick('+', '-')} ${leaf()})`,
      // A larger factor could exceed the range of an interval in PostgreSQL.
      () => `(${of()} * ${pick('n', 'name', 'flag', '20', "'1'")})`,
      () => `(- ${of()})`,
      () => `(${of()} || ${leaf()})`,
      () => `${pick('LOWER', 'LENGTH', 'ROUND', 'FLOOR', 'TRIM')}(${of()})`,
      () => `${pick('COALESCE', 'NULLIF')}(${of()}, ${leaf()})`,
      () => `SUBSTRING(${of()}, ${leaf()})`,
      () => `DATE_TRUNC('day', ${of()})`,
      () => `EXTRACT(${pick('EPOCH', 'YEAR')} FROM ${of()})`,
      () => `CAST(${field()} AS NUMERIC)`,
      () => `(CASE WHEN ${condition(depth - 1)} THEN ${leaf()} ELSE ${of()} END)`,
    )();
  };
  const condition = (depth: number): string => {
    const left = value(depth);
    const not = pick('', 'NOT ');
    return pick(
      () => `${left} ${pick(...COMPARISONS)} ${leaf()}`,
      () => `${left} ${pick(...COMPARISONS)} ${value(depth)}`,
      () => `${left} ${not}IN (${leaf()}, ${leaf()})`,
      () => `${left} ${not}BETWEEN ${leaf()} AND ${leaf()}`,
      () => `${left} ${not}LIKE '2%'`,
      () => `${left} IS ${not}NULL`,
      () => `${not}${left}`,
    )();
  };
  return pick(
    () => `SELECT _key, ${value(2)} AS x FROM typed`,
    () => `SELECT _key FROM typed WHERE ${condition(1)}`,
    () => {
      // PostgreSQL has an order of booleans, but no MIN or MAX of them.
      const operand = value(1);
      const name = pick('SUM', 'COUNT', ...(/flag|TRUE/.test(operand) ? [] : ['MIN', 'MAX']));
      return `SELECT ${name}(${pick('', 'DISTINCT ')}${operand}) AS x FROM typed`;
    },
    () => `SELECT ${value(1)} AS x, COUNT(*) AS y FROM typed GROUP BY 1`,
    () => `SELECT _key FROM typed WHERE ${field()} IN (SELECT ${field()} FROM typed)`,
    () => `SELECT a._key AS x, b._key AS y FROM typed a JOIN typed b ON b._key = a.${field()}`,
    () => `DELETE FROM typed WHERE ${condition(1)} RETURNING _key`,
    () => {
      const target = field();
      return `UPDATE typed SET ${target === '_key' ? 'price' : target} = ${pick(leaf, () => value(1))()} WHERE n IS NOT NULL RETURNING _key, ${target} AS x`;
    },
  )();
}
