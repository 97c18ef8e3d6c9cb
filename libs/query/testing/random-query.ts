import { type Prng, randomChance, randomInteger, randomPick } from '@holdfast/io';

const FIELDS = ['a', 'b', 'c', 'd.x', 'tags'];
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
export function randomCondition(random: Prng, depth = 0): string {
  const field = randomPick(random, FIELDS);
  if (depth < 3 && randomChance(random, 0.45)) {
    const operator = randomPick(random, ['AND', 'OR']);
    const sides = Array.from({ length: randomInteger(random, 2, 3) }, () =>
      randomCondition(random, depth + 1),
    );
    return `(${sides.join(` ${operator} `)})`;
  }
  if (depth < 3 && randomChance(random, 0.15)) return `NOT ${randomCondition(random, depth + 1)}`;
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
      return `key ${randomPick(random, ['<', '>=', '<>'])} 'k${randomInteger(random, 0, 40)}'`;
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

export function randomOrder(random: Prng): string {
  const items = Array.from({ length: randomInteger(random, 1, 2) }, () => {
    const nulls = randomChance(random, 0.2) ? ` NULLS ${randomPick(random, ['FIRST', 'LAST'])}` : '';
    return `${randomPick(random, ['a', 'b', 'd.x', 'key'])}${randomPick(random, ['', ' DESC'])}${nulls}`;
  });
  return ` ORDER BY ${items.join(', ')}`;
}
