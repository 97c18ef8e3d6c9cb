import { parseIndexExpression } from '@holdfast/index';
import { Prng, randomInteger, randomPick } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { MemorySource } from '../../testing/memory-source.ts';
import { makeRow, NOW_MS, runQuery } from '../../testing/run-query.ts';
import { encodeFieldCondition, matchesCondition } from '../patch/field-condition.ts';
import { createDocumentBudget } from '../patch/patch.ts';

const HOUR_MS = 3_600_000;

/** A time as a clock that is some hours ahead of UTC shows it. */
function write(ms: number, hours: number, separator = 'T'): string {
  const zone = `${hours < 0 ? '-' : '+'}${String(Math.abs(hours)).padStart(2, '0')}:00`;
  return new Date(ms + hours * HOUR_MS).toISOString().slice(0, 19).replace('T', separator) + zone;
}

function open(documents: readonly unknown[], field?: string): MemorySource {
  const indexes = field === undefined ? [] : [[{ ...parseIndexExpression(field), descending: false }]];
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

describe.each([undefined, 'due', 'TIME_MS(due)'])('with an index on %s', (field) => {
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
    ["WHERE due = '2026-12-18T00:00:00Z'", ''],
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

    it.each([`(due, key) ${after} ($1, $2)`, `due ${after} $1 OR (due = $1 AND key ${after} $2)`])(
      'returns each row once, or fails: %s',
      async (where) => {
        expect(await paginate(UNIFORM, where, 'due')).toEqual(ALL);
        for (const times of [DECIMALS, OFFSETS])
          await expect(paginate(times, where, 'due')).rejects.toThrow('TIME_MS(due)');
      },
    );

    it.each([
      [`(due COLLATE BINARY, key) ${after} ($1, $2)`, 'due COLLATE BINARY'],
      [`(TIME_MS(due), key) ${after} (TIME_MS($1), $2)`, 'TIME_MS(due)'],
    ])('returns each row once: %s', async (where, order) => {
      for (const times of [UNIFORM, DECIMALS, OFFSETS])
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

it.each([
  'SELECT key FROM t ORDER BY due LIMIT 1',
  'SELECT MAX(due) FROM t',
  'SELECT DISTINCT ON (other) key FROM t ORDER BY other, due',
  'SELECT due, COUNT(*) FROM t GROUP BY due ORDER BY due',
  'SELECT DISTINCT due FROM t ORDER BY due',
])('refuses to sort times as text if that is not their order: %s', async (text) => {
  await expect(runQuery(text, [open(TICKETS)])).rejects.toThrow('write TIME_MS(due)');
});

it('sorts times as text if that is their order', async () => {
  const source = open([{ due: write(NOW_MS, 1) }, { due: write(NOW_MS - 4000 * HOUR_MS, 2) }]);
  expect(await select(source, 'ORDER BY due')).toBe('k1 k0');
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
