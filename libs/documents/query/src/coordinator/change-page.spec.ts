import { Pacer } from '@holdfast/expression';
import { FieldReader } from '@holdfast/index';
import { expect, it, vi } from 'vitest';
import { changePage, type ChangingStatement } from './change-page.ts';

it('scans each row once, also when the response names it as failed', async () => {
  using scans = vi.spyOn(FieldReader.prototype, 'read');
  const pacing = new Pacer(() => Promise.resolve());
  const statement = {
    pacing,
    planned: { assignments: [] },
    permitWrite: () => false,
  } as unknown as ChangingStatement;
  const rows = ['a', 'b'].map((key) => JSON.stringify({ _key: key, _revision: 1, _value: {} }));
  const { changes } = await changePage(statement, rows);
  expect(changes.failures).toMatchObject([
    { key: 'a', code: 'HF_FORBIDDEN' },
    { key: 'b', code: 'HF_FORBIDDEN' },
  ]);
  expect(scans).toHaveBeenCalledTimes(rows.length);
});
