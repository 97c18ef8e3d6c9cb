import { parseIndexField } from '@holdfast/index';
import { describe, expect, it } from 'vitest';
import { MemoryCluster } from '../../testing/memory-cluster.ts';
import { makeRow } from '../../testing/run-query.ts';

/** In the order of their bytes, with their hours in UTC. */
const TIMES = [
  ['2026-01-02T01:00:00-02:00', 3],
  ['2026-01-02T02:00:00Z', 2],
  ['2026-01-02T03:00:00+01:00', 2],
  ['2026-01-02T04:00:00+03:00', 1],
] as const;
const [, [BOUND, BOUND_HOUR]] = TIMES;

/** By operator, the signs of the differences for which it holds. */
const SIGNS = { '=': [0], '<>': [-1, 1], '<': [-1], '>=': [0, 1] };

// `~` stands for the collation, `?` for the operator, and `$` for the bound.
const COMPARISONS = [
  'WHERE due~ ? $',
  'WHERE dues[-1]~ ? $',
  'WHERE due ? ANY([(SELECT due~ FROM one)])',
  'WHERE ANY d IN dues~ SATISFIES d ? $ END',
  'WHERE ANY d IN dues SATISFIES d~ ? $ END',
  'WHERE EVERY d IN items[*].due~ SATISFIES d ? $ END',
  'WHERE ANY i IN items SATISFIES i.due~ ? $ END',
  'WHERE ANY i IN items~ SATISFIES ANY d IN [i.due] SATISFIES TRIM(d) ? $ END END',
  ', UNNEST(dues~) d WHERE d ? $',
  ', UNNEST(items) i WHERE i.due~ ? $',
  ', UNNEST(t.dues~) d, t u WHERE u.key = t.key AND d ? $',
  'WHERE due ? (SELECT due~ FROM one)',
  'WHERE due ? (SELECT (SELECT MAX(due~) FROM one))',
  "WHERE TRIM(due) ? TRIM((SELECT due~ FROM one) || '')",
  'WHERE due ? ALL (SELECT due~ FROM one)',
  'WHERE due ? ANY (SELECT due~ FROM one)',
  'GROUP BY t.key, due HAVING due ? (SELECT due~ FROM one)',
];
const SEARCHES = [
  'WHERE $ = ANY(dues~)',
  'WHERE $ IN items[*].due~',
  'WHERE due IN (SELECT due~ FROM many)',
  'WHERE due IN [(SELECT due~ FROM one)]',
  "WHERE due IN (1, 2, 3, 4, 5, 6, 7, 8, 'a', (SELECT due~ FROM one))",
];

describe.each([undefined, 'due', 'due COLLATE BINARY', 'dues[*]', 'items[*].due COLLATE BINARY'])(
  'a value keeps its collation, with an index on %s',
  (field) => {
    const cluster = new MemoryCluster();
    cluster.keyspaces.set('t', {
      rows: [
        ...TIMES.map(([due], i) => makeRow(String(i), { due, dues: [due], items: [{ due }] })),
        // So that an index is cheaper than a scan.
        ...Array.from({ length: 60 }, (_, i) => makeRow(`other ${i}`, {})),
      ],
      indexes: field === undefined ? [] : [[{ ...parseIndexField(field), descending: false }]],
    });
    const toRows = (dues: readonly string[]) => ({ rows: dues.map((due) => makeRow(due, { due })) });
    cluster.keyspaces.set('one', toRows([BOUND]));
    cluster.keyspaces.set('many', toRows([BOUND, ...'a b c d e f g h i'.split(' ')]));

    async function select(rest: string): Promise<number[]> {
      const { rows } = await cluster.page(`SELECT t.key FROM t ${rest.replaceAll('$', `'${BOUND}'`)}`);
      return rows.map((row) => Number((JSON.parse(row) as { key: string }).key)).toSorted((a, b) => a - b);
    }

    async function check(form: string, signs: readonly number[]): Promise<void> {
      const byBytes = TIMES.flatMap((_, i) => (signs.includes(Math.sign(i - 1)) ? [i] : []));
      const byInstants = TIMES.flatMap(([, hour], i) => (signs.includes(hour - BOUND_HOUR) ? [i] : []));
      expect(await select(form.replace('~', '')), form).toEqual(byInstants);
      for (const binary of new Set([form, form.replace('SELECT due~', 'SELECT key')]))
        expect(await select(binary.replace('~', ' COLLATE BINARY')), binary).toEqual(byBytes);
    }

    it.each(COMPARISONS)('%s', async (form) => {
      for (const [operator, signs] of Object.entries(SIGNS)) await check(form.replace('?', operator), signs);
    });

    it.each(SEARCHES)('%s', async (form) => {
      await check(form, SIGNS['=']);
      await check(form.replace('WHERE', 'WHERE NOT'), SIGNS['<>']);
    });

    it('in alternatives of different collations', async () => {
      expect(await select('WHERE due = (SELECT key FROM one) OR due = $')).toEqual([1, 2]);
      expect(await select('WHERE due IN (1, 2, 3, 4, 5, 6, 7, 8, $, (SELECT key FROM one))')).toEqual([1, 2]);
    });

    it.each([
      ['SELECT d FROM t, UNNEST(dues) d GROUP BY d', 3],
      ['SELECT d FROM t, UNNEST(dues COLLATE BINARY) d GROUP BY d', 4],
      ['SELECT d FROM t, UNNEST(dues) d GROUP BY d COLLATE BINARY', 4],
      ['SELECT i.due FROM t, UNNEST(items) i GROUP BY i.due COLLATE BINARY', 4],
      [
        "SELECT DISTINCT * FROM one, UNNEST([one.key, '2026-01-02 02:00Z']) d, many m WHERE m.key = one.key",
        2,
      ],
    ])('%s', async (text, groups) => expect((await cluster.page(text)).rows).toHaveLength(groups));
  },
);
