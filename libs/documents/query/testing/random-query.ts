import { type Prng, randomChance, randomInteger, randomPick } from '@holdfast/io';

const FIELDS = ['a', 'b', 'c', 'd.x', 'tags'];
const TEXT_EXPRESSIONS = ['LOWER(a)', 'CASEFOLD(b)', 'LOWER(TRIM(a))'];
/** What an index can compute. */
export const EXPRESSIONS = [...TEXT_EXPRESSIONS, 'items[*].x', 'items[*].tags[*]', 'tags[*]'];
const VALUES: readonly unknown[] = [
  null,
  true,
  false,
  0,
  1,
  2,
  1.5,
  -1,
  10,
  '',
  'a',
  'ab',
  'b',
  '1',
  'é',
  'A',
  ' Ab',
  'É',
  [],
  [1],
  { x: 1 },
  // An index has only their common beginning.
  ...['1', '2', '3'].map((end) => 'z'.repeat(600) + end),
];

/** Documents with few different values, so that conditions match some of them. */
export function randomDocument(random: Prng): unknown {
  if (randomChance(random, 0.03)) return 'not JSON';
  const document: Record<string, unknown> = {};
  for (const field of ['a', 'b', 'c'])
    if (randomChance(random, 0.85)) document[field] = randomPick(random, VALUES);
  if (randomChance(random, 0.6)) document['d'] = { x: randomPick(random, VALUES) };
  if (randomChance(random, 0.6)) {
    document['tags'] = Array.from({ length: randomInteger(random, 0, 3) }, () =>
      randomPick(random, ['a', 'b', 1, null]),
    );
  }
  if (randomChance(random, 0.7)) {
    const item = (): unknown =>
      randomChance(random, 0.1)
        ? randomPick(random, VALUES)
        : {
            x: randomPick(random, [...VALUES, undefined]),
            tags: randomPick(random, [['a', 1], ['b'], 'a', undefined]),
          };
    // An index has no entries for the elements of the longest one.
    const length = randomChance(random, 0.02) ? 300 : randomInteger(random, 0, 3);
    document['items'] = randomChance(random, 0.05) ? item() : Array.from({ length }, item);
  }
  return document;
}

function literal(random: Prng): string {
  const value = randomPick(random, [
    0,
    1,
    2,
    1.5,
    -1,
    10,
    '',
    'a',
    'ab',
    'b',
    '1',
    'é',
    true,
    false,
    `${'z'.repeat(600)}2`,
  ]);
  return typeof value === 'string' ? `'${value}'` : String(value);
}

/** A random condition, with NULL, all types, and both operand orders. */
export function randomCondition(random: Prng, depth = 0, fields: readonly string[] = FIELDS): string {
  const field = randomPick(random, fields);
  if (depth < 3 && randomChance(random, 0.45)) {
    const operator = randomPick(random, ['AND', 'OR']);
    const sides = Array.from({ length: randomInteger(random, 2, 3) }, () =>
      randomCondition(random, depth + 1, fields),
    );
    return `(${sides.join(` ${operator} `)})`;
  }
  if (depth < 3 && randomChance(random, 0.15)) return `NOT ${randomCondition(random, depth + 1, fields)}`;
  switch (randomInteger(random, 0, 11)) {
    case 0:
      return `${field} IS ${randomPick(random, ['NULL', 'NOT NULL', 'MISSING', 'NOT MISSING'])}`;
    case 1:
      return `${field} ${randomPick(random, ['IN', 'NOT IN'])} (${literal(random)}, ${literal(random)})`;
    case 2:
      return `${field} LIKE '${randomPick(random, ['a%', '%b', '_', '%', 'ab', 'é%'])}'`;
    case 3:
      return `${field} BETWEEN ${randomPick(random, ['0 AND 2', "'a' AND 'b'", '-1 AND 1.5'])}`;
    case 4:
      return `${literal(random)} ${randomPick(random, ['IN tags', '= ANY(tags)', '<> ALL(tags)'])}`;
    case 5:
      return `_key ${randomPick(random, ['<', '>=', '<>'])} 'k${randomInteger(random, 0, 40)}'`;
    case 6:
      return `${field} ${randomPick(random, ['=', '<', '>='])} ${randomPick(random, FIELDS)}`;
    case 7:
      return `${field} ${randomPick(random, ['IN', 'NOT IN'])} [${literal(random)}, ${literal(random)}]`;
    case 8:
      return `(${field}, b) ${randomPick(random, ['=', '<', '>='])} (${literal(random)}, ${literal(random)})`;
    case 9:
      return `${randomPick(random, ['ANY', 'EVERY'])} t IN tags SATISFIES t <> ${field} END`;
    default:
      return `${field} ${randomPick(random, ['=', '<>', '<', '<=', '>', '>='])} ${literal(random)}`;
  }
}

/** A random condition on the values of {@link EXPRESSIONS}. */
export function randomExpressionCondition(random: Prng): string {
  const quantified = (name: string, array: string, condition: string): string =>
    `${randomPick(random, ['ANY', 'ANY', 'ANY', 'NOT EVERY', 'NOT ANY', 'EVERY'])} ${name} IN ${array} SATISFIES ${condition} END`;
  switch (randomInteger(random, 0, 5)) {
    case 0:
      return `${literal(random)} IN ${randomPick(random, ['items[*].x', 'items[*].tags[*]', 'items[*].tags'])}`;
    case 1:
      return quantified('i', 'items', randomCondition(random, 2, ['i.x', 'i.x', 'i.x', 'i', 'a']));
    case 2:
      return quantified('x', randomPick(random, ['items[*].x', 'tags']), randomCondition(random, 2, ['x']));
    case 3:
      return quantified(
        'i',
        'items',
        quantified('u', 'i.tags', randomCondition(random, 2, ['u', 'u', 'i.x'])),
      );
    default:
      return randomChance(random, 0.5)
        ? randomTextCondition(random)
        : `(${randomTextCondition(random)} ${randomPick(random, ['AND', 'OR'])} ${randomTextCondition(random)})`;
  }
}

/** The results of these functions are text, so only text can be compared with them. */
function randomTextCondition(random: Prng): string {
  const text = (): string => `'${randomPick(random, ['', 'a', 'ab', 'b', '1', 'é', `${'z'.repeat(600)}2`])}'`;
  const test = randomPick(random, [
    `IS ${randomPick(random, ['NULL', 'NOT NULL', 'MISSING', 'NOT MISSING'])}`,
    `${randomPick(random, ['IN', 'NOT IN'])} (${text()}, ${text()})`,
    `LIKE '${randomPick(random, ['a%', '%b', '_', '%', 'ab', 'é%'])}'`,
    `BETWEEN ${text()} AND ${text()}`,
    `${randomPick(random, ['=', '<', '>='])} ${randomPick(random, FIELDS)}`,
    `${randomPick(random, ['=', '<>', '<', '<=', '>', '>='])} ${text()}`,
  ]);
  return `${randomChance(random, 0.15) ? 'NOT ' : ''}${randomPick(random, TEXT_EXPRESSIONS)} ${test}`;
}

export function randomOrder(random: Prng): string {
  const items = Array.from({ length: randomInteger(random, 1, 2) }, () => {
    const nulls = randomChance(random, 0.2) ? ` NULLS ${randomPick(random, ['FIRST', 'LAST'])}` : '';
    return `${randomPick(random, ['a', 'b', 'd.x', '_key'])}${randomPick(random, ['', ' DESC'])}${nulls}`;
  });
  return ` ORDER BY ${items.join(', ')}`;
}

/** The same statement with parameters in place of some of its strings and numbers, and their JSON. */
export function withParameters(random: Prng, text: string): { text: string; parameters: string[] } {
  const parameters: string[] = [];
  const replaced = text.replaceAll(/'([^']*)'|(?<![\w.[$-])-?\d+(?:\.\d+)?/g, (written, string?: string) => {
    if (randomChance(random, 0.2)) return written;
    return `$${parameters.push(string === undefined ? written : JSON.stringify(string))}`;
  });
  return { text: replaced, parameters };
}

const STRINGS = ['', 'a', 'b', 'a%', 'k1', 'k2', 'k17', '\ud800', '2026-12-18', '1 day', 'z'.repeat(600)].map(
  (string) => JSON.stringify(string),
);
const NUMBERS = ['0', '1', '2', '10', '-1', '1.5', '1.50', '1e2', '501', '1e400', '9'.repeat(30)];
const OTHERS = ['null', 'true', 'false', '[]', '[1, "a"]', '["k1", "k2"]', '{"x": 1}'];

/** Other parameters for the same statement. Most of them keep their types. */
export function varyParameters(random: Prng, parameters: readonly string[]): string[] {
  return parameters.map((json) => {
    if (randomChance(random, 0.6)) return json;
    if (randomChance(random, 0.1)) return randomPick(random, [...STRINGS, ...NUMBERS, ...OTHERS]);
    return randomPick(random, json.startsWith('"') ? STRINGS : NUMBERS);
  });
}
