import { type Random, randomChance, randomPick } from '@holdfast/io';

export const UPSERT_COLUMNS = {
  email: 'text',
  team: 'integer',
  name: 'text',
  seat: 'integer',
  active: 'boolean',
  since: 'timestamptz',
  n: 'integer',
  via: 'text',
} as const;

/** As both engines take them after the name of the table. */
export const UPSERT_INDEXES = ['(email)', '(team, LOWER(name))', '(seat) WHERE active', '(since)'];

const TARGETS = [
  '(_key)',
  '(email)',
  '(email) WHERE active',
  '(LOWER(name), team)',
  '(team, LOWER(name))',
  '(seat) WHERE active',
  '(seat) WHERE active AND n > 0',
  '(since)',
];
const WRONG_TARGETS = ['(seat)', '(team)', '(team, name)', '(n)', '(_key, email)'];

const VALUES: readonly (readonly string[])[] = [
  Array.from('abcdefgh', (letter) => `'${letter}@x'`),
  ['1', '2', '3'],
  ["'Ann'", "'ANN'", "'bob'", "'Cy'"],
  ['1', '2', '3', '4'],
  ['TRUE', 'FALSE'],
  ["'2026-03-01T00:00:00Z'", "'2026-03-01T01:00:00+01:00'", "'2026-03-02T00:00:00Z'", 'NULL', 'NULL'],
];

/**
 * An upsert into `members`, whose few values conflict often. Its update changes no unique field of several rows, because PostgreSQL
 * checks the other indexes after each row, and Holdfast at the commit.
 */
export function drawUpsert(random: Random): string {
  const skips = randomChance(random, 0.4);
  const target =
    skips && randomChance(random, 0.5)
      ? ''
      : randomPick(random, randomChance(random, 0.05) ? WRONG_TARGETS : TARGETS);
  const drawn = Array.from({ length: randomPick(random, [1, 1, 2, 3, 5]) }, () =>
    randomPick(random, Array.from('abcdefghijklmnopqrstuvwx')),
  );
  // Holdfast refuses such a repeated key even if `WHERE` skips its first update.
  const keys = !skips && target === '(_key)' ? [...new Set(drawn)] : drawn;
  const rows = keys.map((key) => {
    const values = VALUES.map((some) => (randomChance(random, 0.3) ? 'NULL' : randomPick(random, some)));
    return `('${key}', ${values.join(', ')}, ${randomPick(random, [1, 2, 3])})`;
  });
  const email = keys.length === 1 ? randomPick(random, ['', ', email = excluded.email']) : '';
  const where = randomPick(random, ['', '', 'WHERE members.n < 4', 'WHERE excluded.n > members.n']);
  const action = skips
    ? 'NOTHING'
    : `UPDATE SET n = members.n + excluded.n, via = excluded._key${email} ${where}`;
  return `INSERT INTO members (_key, email, team, name, seat, active, since, n) VALUES ${rows.join(', ')} ON CONFLICT ${target} DO ${action} RETURNING _key, n, via`;
}
