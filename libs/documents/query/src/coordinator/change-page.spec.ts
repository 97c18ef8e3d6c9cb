import { Pacer } from '@holdfast/expression';
import { FieldReader } from '@holdfast/index';
import { expect, it, vi } from 'vitest';
import type { PlannedStatement } from '../change/plan-statement.ts';
import { readFoundRows } from '../change/row-writes.ts';
import type { ChangingStatement } from './atomic-change.ts';
import { changePage, type FoundPage } from './change-page.ts';

it('scans each row once, also when the response names it as failed', async () => {
  using scans = vi.spyOn(FieldReader.prototype, 'read');
  const pacing = new Pacer(() => Promise.resolve());
  const statement = {
    pacing,
    clock: { monotonicMs: () => 0 },
    endsAtMs: 1,
    permitWrite: () => false,
  } as unknown as ChangingStatement;
  const rows = ['a', 'b'].map((key) => JSON.stringify({ _key: key, _revision: 1, _value: {} }));
  const planned = { assignments: [] } as unknown as PlannedStatement;
  const page = { planned, rows: await readFoundRows(planned, rows, pacing) } as FoundPage;
  const { changes } = await changePage(statement, page, false);
  expect(changes.failures).toMatchObject([
    { key: 'a', code: 'HF_FORBIDDEN' },
    { key: 'b', code: 'HF_FORBIDDEN' },
  ]);
  expect(scans).toHaveBeenCalledTimes(rows.length);
});
