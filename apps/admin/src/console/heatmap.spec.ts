import type { KeyHeat } from '@holdfast/service';
import { beforeEach, describe, expect, it } from 'vitest';
import { HEAT_STEP_MS, HeatHistory } from './heat-history.ts';
import { buildHeatmap } from './heatmap.ts';

const START = 1_000_000_000;
const options = { kind: 'reads', fromMs: START, toMs: START + 60_000, rowsMax: 8, columnsMax: 100 } as const;
let history: HeatHistory;

beforeEach(() => {
  history = new HeatHistory();
});

function treeKey(key: string, keyspace = 1): string {
  return Buffer.concat([Buffer.of(2, 0, 0, 0, keyspace), Buffer.from(key)]).toString('base64url');
}

function heat(count: number, keys: readonly string[]): KeyHeat {
  const reads = { count, keys: keys.map((key) => treeKey(key)) };
  return { window: 1, ranges: [{ id: 2, start: '', reads, writes: { count: 0, keys: [] } }] };
}

describe('the heatmap', () => {
  it('has a row for each of a few keys, and operations per second', () => {
    history.add(START, heat(300, ['b', 'a', 'b']));
    history.add(START + HEAT_STEP_MS, heat(100, ['a']));
    // Another node in the same window.
    history.add(START + HEAT_STEP_MS + 1, heat(100, ['a']));
    const { rows, columns, cells } = buildHeatmap(history.columns, options);
    expect(rows).toEqual([
      { keyspace: 1, first: 'a', last: 'a' },
      { keyspace: 1, first: 'b', last: 'b' },
    ]);
    expect(columns).toBe(6);
    expect(cells).toEqual([10, 20, 0, 0, 0, 0, 20, 0, 0, 0, 0, 0]);
    expect(buildHeatmap(history.columns, { ...options, kind: 'writes' }).rows).toEqual([]);
  });

  it('has one row for all keys of a queue or a lock, with its name', () => {
    history.add(START, heat(500, ['qmails\0e1', 'qmails\0d2', 'ljob/é\0\u00021', 'pfeed/search\0p', 'qma']));
    const show = (owner: number | undefined) =>
      buildHeatmap(history.columns, { ...options, internal: new Map([[1, { name: '_leases', owner }]]) });
    const { rows, cells, columns } = show(7);
    expect(rows.map(({ keyspace, first }, i) => [keyspace, first, cells[i * columns]])).toEqual([
      [7, '(bookkeeping)', 10],
      [7, 'lock job/é', 10],
      [7, 'feed search', 10],
      [7, 'queue mails', 20],
    ]);
    expect(show(undefined).rows).toMatchObject([{ first: '(leases)', isInternal: true }]);
  });

  it('gives a hot key a row of its own, and shares the others', () => {
    const cold = Array.from({ length: 60 }, (_, i) => `user/${String(i).padStart(2, '0')}`);
    history.add(START, heat(10_000, [...cold, ...Array.from({ length: 60 }, () => 'user/30')]));
    const { rows, columns, cells } = buildHeatmap(history.columns, options);
    expect(rows.length).toBeLessThanOrEqual(options.rowsMax);
    const hot = rows.findIndex(({ first, last }) => first === 'user/30' && last === 'user/30');
    expect(hot).toBeGreaterThan(0);
    expect(cells[hot * columns]).toBeGreaterThan(500);
    const total = cells.reduce((sum, cell) => sum + cell, 0);
    expect(total).toBeCloseTo(1000, -1);
  });

  it('keeps keyspaces apart', () => {
    const reads = { count: 40, keys: Array.from({ length: 40 }, (_, i) => treeKey(`k${i}`, 1 + (i % 2))) };
    history.add(START, { window: 1, ranges: [{ id: 2, start: '', reads, writes: { count: 0, keys: [] } }] });
    const { rows } = buildHeatmap(history.columns, options);
    expect(new Set(rows.map(({ keyspace }) => keyspace))).toEqual(new Set([1, 2]));
    expect(rows.length).toBeLessThanOrEqual(options.rowsMax + 1);
  });

  it('is bounded: in keys, without losing operations, and in time', () => {
    for (let i = 0; i < 400; i++) {
      const keys = Array.from({ length: 10 }, (_, k) => `${i % 3}/${k}`);
      history.add(START + i * HEAT_STEP_MS, heat(10, keys));
    }
    expect(history.columns).toHaveLength(360);
    const wide = new HeatHistory();
    for (let i = 0; i < 100; i++) {
      wide.add(
        START,
        heat(
          100,
          Array.from({ length: 64 }, (_, k) => `key ${String(i * 64 + k).padStart(6, '0')}`),
        ),
      );
    }
    const [{ reads } = { reads: new Map<string, number>() }] = wide.columns;
    expect(reads.size).toBeLessThanOrEqual(1024);
    expect([...reads.values()].reduce((sum, count) => sum + count, 0)).toBeCloseTo(10_000);
  });

  it('merges columns when there are more than fit', () => {
    for (let i = 0; i < 360; i++) history.add(START + i * HEAT_STEP_MS, heat(10, ['a']));
    const { columns, stepMs, cells } = buildHeatmap(history.columns, {
      ...options,
      toMs: START + 3_600_000,
    });
    expect(columns).toBeLessThanOrEqual(101);
    expect(stepMs).toBe(40_000);
    expect(cells.slice(1, -1).every((cell) => cell === 1)).toBe(true);
  });
});
