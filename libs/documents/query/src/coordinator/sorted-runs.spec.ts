import { type Revision, utf8 } from '@holdfast/io';
import { beforeEach, describe, expect, it } from 'vitest';
import type { SelectPlan } from '../plan/select-plan.ts';
import type { SelectPage } from './result-page.ts';
import { type PagedResult, SortedRuns } from './sorted-runs.ts';
import type { ResultPosition } from './statement-cursor.ts';

const REVISION = 7 as Revision;
const ORDER = [{}] as unknown as SelectPlan['orderBy'];

/** A result whose every page reads 100,000 rows. */
class Sorted implements PagedResult {
  readonly plan: PagedResult['plan'];
  readonly rows: readonly string[];
  readonly caller: string;
  readonly remainingMs = 1000;
  tenant = 1;
  computations = 0;
  isDeleted = false;
  /** A page that includes this row fails. */
  badRow = Infinity;

  constructor(kind: SelectPlan['kind'], count: number, caller = 'a') {
    this.plan = { kind, orderBy: ORDER };
    this.caller = caller;
    this.rows = Array.from({ length: count }, (_, i) => `${caller}${String(i).padStart(6, '0')}`);
  }

  identify(): unknown {
    return this.caller;
  }

  async read(cursor: ResultPosition | undefined, rowsMax: number): Promise<SelectPage> {
    await this.confirm();
    this.computations++;
    const { given: first = 0 } = cursor ?? {};
    const rows = this.rows.slice(first, first + rowsMax);
    const given = first + rows.length;
    if (given > this.badRow) throw new Error('bad row');
    const orders = rows.map((row) => utf8(row));
    const after = this.plan.kind === 'rows' ? orders.at(-1) : undefined;
    const position = given < this.rows.length ? { revision: REVISION, given, after } : undefined;
    return { rows, orders, position, revision: REVISION, reads: 100_000, plan: undefined };
  }

  confirm(): Promise<void> {
    return this.isDeleted ? Promise.reject(new Error('deleted')) : Promise.resolve();
  }
}

let nowMs: number;
let runs: SortedRuns;
const createRuns = (): SortedRuns => new SortedRuns({ monotonicMs: () => nowMs });
beforeEach(() => {
  nowMs = 0;
  runs = createRuns();
});

async function readPages(
  result: Sorted,
  rowsMax: number,
  { pages = Infinity, from = undefined as ResultPosition | undefined, gateways = [runs] } = {},
): Promise<{ readonly rows: string[]; readonly position: ResultPosition | undefined }> {
  const rows: string[] = [];
  let position = from;
  for (let i = 0; i < pages && (i === 0 || position !== undefined); i++) {
    const page = await gateways[i % gateways.length].page(result, position, rowsMax);
    expect(page.rows.length).toBeLessThanOrEqual(rowsMax);
    rows.push(...page.rows);
    ({ position } = page);
  }
  return { rows, position };
}

describe.each(['rows', 'groups'] as const)('the pages of sorted %s', (kind) => {
  it('are computed a few times in all', async () => {
    const result = new Sorted(kind, 5003);
    expect((await readPages(result, 10)).rows).toEqual(result.rows);
    expect(result.computations).toBe(3);
  });

  it('are the same from two gateways in turn', async () => {
    const result = new Sorted(kind, 5003);
    expect((await readPages(result, 10, { gateways: [runs, createRuns()] })).rows).toEqual(result.rows);
    expect(result.computations).toBeLessThanOrEqual(6);
  });

  it('can be repeated, and are computed again after their run is lost', async () => {
    const result = new Sorted(kind, 100);
    const { position: from } = await readPages(result, 10, { pages: 3 });
    const repeat = async (): Promise<string[]> => (await readPages(result, 10, { pages: 1, from })).rows;
    expect([await repeat(), await repeat()]).toEqual([result.rows.slice(30, 40), result.rows.slice(30, 40)]);
    expect(result.computations).toBe(2);
    nowMs += 60_000;
    expect(await repeat()).toEqual(result.rows.slice(30, 40));
    expect(result.computations).toBe(3);
  });

  it('are not shared with a caller that has other rights', async () => {
    const { position: from } = await readPages(new Sorted(kind, 100), 10, { pages: 3 });
    const other = new Sorted(kind, 100, 'b');
    expect((await readPages(other, 10, { pages: 1, from })).rows).toEqual(other.rows.slice(30, 40));
  });

  it('end with their keyspace', async () => {
    const result = new Sorted(kind, 100);
    const { position: from } = await readPages(result, 10, { pages: 3 });
    result.isDeleted = true;
    await expect(readPages(result, 10, { from })).rejects.toThrow('deleted');
  });

  it('do not fail because of a row on a later page', async () => {
    const result = new Sorted(kind, 100);
    result.badRow = 55;
    const { rows, position: from } = await readPages(result, 10, { pages: 5 });
    expect(rows).toEqual(result.rows.slice(0, 50));
    expect(result.computations).toBe(6);
    await expect(readPages(result, 10, { from })).rejects.toThrow('bad row');
  });
});

describe('the memory for runs', () => {
  const BYTES_MAX = 100_000;
  beforeEach(() => {
    runs = new SortedRuns({ monotonicMs: () => nowMs }, BYTES_MAX);
  });

  it('is taken from the tenant that has the most', async () => {
    const modest = new Sorted('rows', 100);
    modest.tenant = 2;
    const results = [modest, ...Array.from({ length: 8 }, (_, i) => new Sorted('rows', 100, `c${i}`))];
    const positions = [];
    for (const result of results) positions.push((await readPages(result, 10, { pages: 2 })).position);
    for (const i of [0, 1]) await readPages(results[i], 10, { pages: 1, from: positions[i] });
    expect([modest.computations, results[1].computations]).toEqual([2, 3]);
  });

  it('is reserved up to half by one tenant, and is free again after a failure', async () => {
    const granted: number[] = [];
    const fail = (tenant: number): Promise<unknown> => {
      const result: PagedResult = Object.assign(new Sorted('rows', 0), { tenant });
      result.read = (_cursor, _rowsMax, ahead) => {
        if (ahead !== undefined) granted.push(ahead.reserve(40_000));
        return Promise.reject(new Error('failed'));
      };
      return runs.page(result, undefined, 1000);
    };
    await Promise.allSettled([1, 1, 2, 3].map(fail));
    await expect(fail(1)).rejects.toThrow('failed');
    expect(granted).toEqual([40_000, 10_000, 40_000, 10_000, 40_000]);
  });
});
