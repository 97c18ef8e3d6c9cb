import { createDocumentBudget, matchesCondition } from '@holdfast/expression';
import { parseIndexField } from '@holdfast/index';
import { Prng, randomInteger, randomPick } from '@holdfast/io';
import { FULL_SCALE_ONLY, scaled } from '@holdfast/io/test-scale';
import { describe, expect, it } from 'vitest';
import { MemorySource } from '../../testing/memory-source.ts';
import { makeRow, NOW_MS, runQuery } from '../../testing/run-query.ts';
import { encodeFieldCondition } from '../bind/field-condition.ts';

const HOUR_MS = 3_600_000;

/** A time as a clock that is some hours ahead of UTC shows it. */
function write(ms: number, hours: number, separator = 'T'): string {
  const zone = `${hours < 0 ? '-' : '+'}${String(Math.abs(hours)).padStart(2, '0')}:00`;
  return new Date(ms + hours * HOUR_MS).toISOString().slice(0, 19).replace('T', separator) + zone;
}

function open(documents: readonly unknown[], field?: string): MemorySource {
  const indexes = field === undefined ? [] : [[{ ...parseIndexField(field), descending: false }]];
  const source = new MemorySource(
    documents.map((document, i) => makeRow(`k${i}`, document)),
    indexes,
  );
  // So that an index is chosen even for a few rows.
  Object.assign(source.environment, { rows: { count: 1e6, sample: [], perValue: [] } });
  return source;
}

async function select(source: MemorySource, rest: string, ...parameters: unknown[]): Promise<string> {
  const rows = await runQuery(`SELECT key FROM t ${rest}`, [source], parameters, 1000);
  return rows.map((row) => (JSON.parse(row) as { key: string }).key).join(' ');
}

const TICKETS = [
  { due: write(NOW_MS + HOUR_MS, -5), closed: write(NOW_MS + 2 * HOUR_MS, -9) },
  { due: write(NOW_MS - HOUR_MS, 2), closed: write(NOW_MS - 2 * HOUR_MS, 9) },
  { due: write(NOW_MS, 9, ' ') },
  { due: '' },
  { due: 5 },
];

describe.each([undefined, 'due', 'due COLLATE BINARY', 'TIME_MS(due)'])('with an index on %s', (field) => {
  it.each([
    ['WHERE due < NOW()', 'k1'],
    ['WHERE CURRENT_TIMESTAMP <= due', 'k0 k2'],
    ['WHERE NOT due < NOW()', 'k0 k2'],
    ['WHERE due = NOW()', 'k2'],
    ['WHERE due <> NOW()', 'k0 k1'],
    ['WHERE due > TIME(NOW_MS() + 1)', 'k0'],
    ["WHERE due >= DATE_TRUNC('day', NOW())", 'k0 k2'],
    ["WHERE due < '2026-12-18T00:00:00Z'", 'k1'],
    ["WHERE due BETWEEN '2026-12-18 05:00+05' AND '2026-12-17T17:00:00-08:00'", 'k0 k2'],
    ["WHERE due < '9999-12-31T23:59:59Z' AND due > '0000-01-01T00:00:00Z'", 'k0 k1 k2'],
    ['WHERE closed > due', 'k0'],
    ['WHERE ANY d IN [due] SATISFIES d < NOW() END', 'k1'],
    ['WHERE TIME_MS(due) IS NOT NULL ORDER BY TIME_MS(due)', 'k1 k2 k0'],
    ["WHERE due = '2026-12-18T00:00:00Z'", 'k2'],
    ["WHERE due IN ('2026-12-18', '2026-12-18T01:00:00.000000Z', '')", 'k0 k2 k3'],
    ["WHERE '2026-12-18' IN [due, closed]", 'k2'],
    ["WHERE due COLLATE BINARY = '2026-12-18T00:00:00Z'", ''],
    ["WHERE due LIKE '2026-12-17T%'", 'k0'],
    ['ORDER BY due', 'k4 k3 k1 k2 k0'],
    ['ORDER BY due DESC LIMIT 1', 'k0'],
    ["WHERE due COLLATE BINARY > '2026-12-17T23:00:00Z' ORDER BY due COLLATE BINARY", 'k2 k1'],
  ])('%s', async (rest, keys) => {
    expect(await select(open(TICKETS, field), rest)).toBe(keys);
  });

  it('random times are compared by their instants', async () => {
    const random = new Prng(1);
    const draw = (): readonly [number, string] => {
      const ms = NOW_MS + randomInteger(random, -72, 72) * HOUR_MS;
      return [ms, write(ms, randomInteger(random, -15, 15), randomPick(random, ['T', ' ', 't']))];
    };
    const times = Array.from({ length: 100 }, draw);
    const source = open(
      times.map(([, due]) => ({ due })),
      field,
    );
    for (let i = 0; i < 20; i++) {
      const [[low, from], [high, to]] = [draw(), draw()];
      const keys = times.flatMap(([ms], k) => (ms > low && ms <= high ? [`k${k}`] : []));
      expect(await select(source, 'WHERE due > $1 AND due <= $2', from, to)).toBe(keys.toSorted().join(' '));
    }
  });

  it.each([
    [0, ' '],
    [2, 'T'],
    [-5, 'T'],
  ])('ORDER BY does not change which rows match, with the offset %i and "%s"', async (hours, separator) => {
    const source = open(
      [-2, -1, 0, 1, 2, 3].map((i) => ({ due: write(NOW_MS + i * HOUR_MS, hours, separator) })),
      field,
    );
    const bounds = [NOW_MS, NOW_MS + 2 * HOUR_MS].map((ms) => new Date(ms).toISOString());
    for (const order of ['', 'ORDER BY due', 'ORDER BY due COLLATE BINARY', 'ORDER BY TIME_MS(due)'])
      expect(await select(source, `WHERE due >= $1 AND due < $2 ${order}`, ...bounds), order).toBe('k2 k3');
    expect(await select(source, 'WHERE due < $1 ORDER BY due DESC LIMIT 2', bounds[1])).toBe('k3 k2');
  });

  describe.each([
    ['>', 'ASC'],
    ['<', 'DESC'],
  ])('keyset pagination with %s', (after, direction) => {
    const UNIFORM = [1, 0, 1, 30, 2].map((i) => write(NOW_MS + i * HOUR_MS, 2, ' '));
    const DECIMALS = ['05', '05.5', '05.55', '05.0', '06'].map((seconds) => `2026-01-02T03:04:${seconds}Z`);
    const OFFSETS = [9, -9, 0, 5, -5].map((hours, i) => write(NOW_MS + i * HOUR_MS, hours));
    const SAME = [
      ...[9, -9, 0].map((hours) => write(NOW_MS, hours)),
      '2026-12-18',
      '2026-12-18T00:00:00.000Z',
    ];
    const ALL = ['k0', 'k1', 'k2', 'k3', 'k4'];

    /** The sorted keys of all pages of one row. */
    async function paginate(times: readonly string[], where: string, order: string): Promise<string[]> {
      const source = open(
        times.map((due) => ({ due })),
        field,
      );
      const rest = `ORDER BY ${order} ${direction}, key ${direction} LIMIT 1`;
      const keys: string[] = [];
      for (let key = await select(source, rest); key !== '' && keys.length <= times.length;) {
        keys.push(key);
        key = await select(source, `WHERE ${where} ${rest}`, times[Number(key.slice(1))], key);
      }
      return keys.toSorted();
    }

    it.each([
      [`(due, key) ${after} ($1, $2)`, 'due'],
      [`due ${after} $1 OR (due = $1 AND key ${after} $2)`, 'due'],
      [`(due COLLATE BINARY, key) ${after} ($1, $2)`, 'due COLLATE BINARY'],
      [`(TIME_MS(due), key) ${after} (TIME_MS($1), $2)`, 'TIME_MS(due)'],
    ])('returns each row once: %s', async (where, order) => {
      for (const times of [UNIFORM, DECIMALS, OFFSETS, SAME])
        expect(await paginate(times, where, order)).toEqual(ALL);
    });
  });

  it('tells apart the times within a millisecond', async () => {
    const source = open(
      ['1', '2', '3'].map((last) => ({ due: `2026-01-02T03:04:05.00000${last}Z` })),
      field,
    );
    expect(await select(source, "WHERE due > '2026-01-02 04:04:05.000002+01'")).toBe('k2');
  });
});

describe('random strings, most of them times', () => {
  const random = new Prng(2);
  /** A text, and the text by which it is ordered. */
  function draw(): readonly [text: string, order: string] {
    const ms =
      Date.UTC(2027, 0, 1) + randomInteger(random, -8, 8) * 6 * HOUR_MS + randomPick(random, [0, 0, 500]);
    const utc = new Date(ms).toISOString();
    const other = randomPick(random, ['', '2026', '2027-01', '2026-12-31T18:00:00Z#a', '2027-01-32', 'soon']);
    const local = write(ms, randomInteger(random, -15, 15), randomPick(random, ['T', ' ']));
    return randomPick(random, [
      [utc, utc],
      [utc.replace('Z', '000+00:00'), utc],
      [local.slice(0, 19) + utc.slice(19, 21) + local.slice(19), utc],
      [utc.slice(0, 10), `${utc.slice(0, 10)}T00:00:00.000Z`],
      [other, other],
    ]);
  }
  const rows = Array.from({ length: 120 }, (_, i) => ({
    key: `k${String(i).padStart(3, '0')}`,
    due: draw(),
  }));
  const compare = (a: string, b: string): number => Number(a > b) - Number(a < b);

  it.each([undefined, 'due', '-due', 'due COLLATE BINARY', '-due COLLATE BINARY'])(
    'are found, sorted and returned as written in two ranges, with an index on %s',
    async (field) => {
      const indexes =
        field === undefined
          ? []
          : [[{ ...parseIndexField(field.replace('-', '')), descending: field.startsWith('-') }]];
      const sources = [rows.slice(0, 50), rows.slice(50)].map((some) => {
        const source = new MemorySource(
          some.map(({ key, due }) => makeRow(key, { due: due[0] })),
          indexes,
        );
        Object.assign(source.environment, { rows: { count: 1e6, sample: [], perValue: [] } });
        return source;
      });
      for (let i = 0; i < scaled(60); i++) {
        const [bound, by, sortedBy] = [draw(), randomPick(random, [0, 1]), randomPick(random, [0, 1])];
        const [tested, sorted] = [by, sortedBy].map((one) => (one === 0 ? 'due COLLATE BINARY' : 'due'));
        const prefix = bound[0].slice(0, randomInteger(random, 1, 14));
        const [where, parameter, matches] = randomPick<
          readonly [string, string, (due: readonly string[]) => boolean]
        >(random, [
          [`${tested} = $1`, bound[0], (due) => due[by] === bound[by]],
          [`(${tested}, key) > ($1, 'l')`, bound[0], (due) => due[by] > bound[by]],
          [`(${tested}, key) < ($1, 'l')`, bound[0], (due) => due[by] <= bound[by]],
          ['due LIKE $1', `${prefix}%`, (due) => due[0].startsWith(prefix)],
        ]);
        const [sign, limit] = [randomPick(random, [1, -1]), randomPick(random, [3, 200])];
        const expected = rows
          .filter(({ due }) => matches(due))
          .sort((a, b) => sign * (compare(a.due[sortedBy], b.due[sortedBy]) || compare(a.key, b.key)))
          .slice(0, limit)
          .map(({ key, due }) => JSON.stringify({ key, due: due[0] }));
        const text = `SELECT key, due FROM t WHERE ${where} ORDER BY ${sorted} ${sign < 0 ? 'DESC' : ''} LIMIT ${limit}`;
        expect(await runQuery(text, sources, [parameter]), `${text} with ${parameter}`).toEqual(expected);
      }
    },
  );
});

describe('the spellings of one instant', () => {
  const TIMES = [write(NOW_MS, 9), write(NOW_MS, -9), write(NOW_MS + HOUR_MS, -12)];
  const source = new MemorySource(TIMES.map((due) => makeRow(due, { due, all: [due] })));

  it.each([
    ['SELECT COUNT(DISTINCT due) AS n FROM t', [2]],
    ['SELECT COUNT(DISTINCT due COLLATE BINARY) AS n FROM t', [3]],
    ['SELECT COUNT(*) AS n FROM t GROUP BY due ORDER BY due', [2, 1]],
    ['SELECT MAX(due) AS n FROM t', [TIMES[2]]],
    ["SELECT COUNT(*) AS n FROM t WHERE '2026-12-18' IN value.all", [2]],
    ['SELECT due AS n FROM t GROUP BY due COLLATE BINARY ORDER BY due DESC LIMIT 1', [TIMES[2]]],
    ["SELECT COUNT(*) AS n FROM t WHERE TRIM(due COLLATE BINARY) = '2026-12-18'", [0]],
    // Keys are bytes.
    ["SELECT COUNT(*) AS n FROM t WHERE SPLIT_PART(key, '/', 1) = '2026-12-18'", [0]],
    ["SELECT COUNT(*) AS n FROM t WHERE SPLIT_PART(key, '/', 1) <= NOW()", [2]],
    ['SELECT MAX(key) AS n FROM t', [TIMES[0]]],
    ['SELECT DISTINCT key AS n FROM t ORDER BY key', TIMES.toSorted()],
    ["SELECT COUNT(*) AS n FROM t WHERE key = '2026-12-18' OR key IN ('2026-12-18', 'a') OR due = 'a'", [0]],
  ])('%s', async (text, expected) => {
    expect(await runQuery(text, [source])).toEqual(expected.map((n) => JSON.stringify({ n })));
  });
});

it.each([
  'SELECT DISTINCT due FROM t ORDER BY due COLLATE BINARY',
  "SELECT due FROM t GROUP BY due HAVING due COLLATE BINARY = '2026-12-18'",
  'SELECT key FROM t ORDER BY DATE(due) COLLATE BINARY',
])('refuses a collation that would have no effect: %s', async (text) => {
  await expect(runQuery(text, [open([])])).rejects.toThrow('COLLATE BINARY');
});

it.each(['2026-12-18 03', '2026-12-18 03:00:00 +0000 UTC', '2026-12-18 03:00 CET', '2026-12-18 21:00-05:00'])(
  'refuses the bound %s, which only begins like a time',
  async (due) => {
    const source = open([{ due }]);
    await expect(select(source, 'WHERE due >= $1', due)).rejects.toThrow('is compared with a time');
    expect(await select(source, 'WHERE due COLLATE BINARY >= $1', due)).toBe('k0');
  },
);

describe.each([
  ['ANY', ' OR '],
  ['ALL', ' AND '],
])('%s compares as each of its elements does', (word, connective) => {
  const source = open([...TICKETS, { due: 'never', closed: 'a' }, {}]);
  it.each([
    [['NOW()']],
    [["'2026-12-18 05:00+05'", "'2026-12-17T23:30Z'"]],
    [["'2026-12-18T00:00Z'", "'a'", '7']],
    [["'2026-12-18'"]],
    [['NOW()', 'closed']],
    [['NOW()', "'never'"]],
    [['TIME(TIME_MS(due))']],
  ])('%s', async (items) => {
    for (const left of ['due', 'due COLLATE BINARY', 'TRIM(due COLLATE BINARY)']) {
      for (const operator of ['<', '>=', '=', '<>']) {
        const list = items.join();
        const forms = [`${operator} ${word}([${list}])`];
        if (word === 'ANY' && operator === '=') forms.push(`IN (${list})`, `IN [${list}]`);
        const each = items.map((item) => `${left} ${operator} ${item}`).join(connective);
        for (const where of ['WHERE', 'WHERE NOT']) {
          const expected = await select(source, `${where} (${each})`);
          for (const text of forms.map((form) => `${where} ${left} ${form}`))
            expect(await select(source, text), text).toBe(expected);
        }
      }
    }
  });

  it('with thousands of times and a null', FULL_SCALE_ONLY, async () => {
    const times = Array.from({ length: 4096 }, (_, i) => write(NOW_MS + 1000 * (i % 60), 2));
    expect(await select(source, `WHERE due > ${word}($1)`, times)).toBe('k0');
    expect(await select(source, `WHERE due > ${word}($1)`, [null, ...times])).toBe(
      word === 'ANY' ? 'k0' : '',
    );
  });

  it('and refuses the same bounds', async () => {
    await expect(select(source, `WHERE due > ${word}($1)`, ['2026-12-18 09:00 CET'])).rejects.toThrow(
      'is compared with a time',
    );
  });
});

it('refuses to compare a time with something else', async () => {
  await expect(select(open([]), "WHERE NOW() > 'yesterday'")).rejects.toThrow('is compared with a time');
});

it('the condition of a write compares instants', () => {
  const condition = encodeFieldCondition({ text: 'due < NOW()', parameters: [] }, 't');
  const matches = (ticket: unknown): boolean =>
    matchesCondition(condition, makeRow('k', ticket), NOW_MS, createDocumentBudget('checking'));
  expect(TICKETS.map(matches)).toEqual([false, true, false, false, false]);
});

it.each([
  "due = '2026-12-18'",
  "due IN ('2026-12-18', '')",
  "due <= '2026-12-18T00:00:00Z' AND due > '2026-12-18'",
])('the condition of a command from before version 5 compares bytes: %s', (text) => {
  const condition = encodeFieldCondition({ text, parameters: [] }, 't');
  const row = makeRow('k', { due: '2026-12-18 00:00:00Z' });
  const [now, before] = (['default', 'binary'] as const).map((collation) =>
    matchesCondition(condition, row, NOW_MS, createDocumentBudget('checking'), collation),
  );
  expect(before).toBe(!now);
});
