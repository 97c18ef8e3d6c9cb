import { revision } from '@holdfast/io';
import type { Transport } from '@holdfast/transport';
import { controlStatements } from '../controlled-calls.ts';
import { expect, it } from 'vitest';
import { type Query, queryOver } from './query.ts';
import type { QueryOptions } from '../options.ts';

/** A query whose result has these rows. */
function resultOf(rows: readonly string[], options: QueryOptions = {}): Query<unknown> {
  const runner = { page: async () => ({ rows, revision: revision(7) }) };
  return queryOver(() => runner, { text: 'SELECT _key, id FROM default', parameters: [] }, options);
}

it('returns no changed number: the error names the row, and the option for such integers', async () => {
  const rows = ['{"_key":"a","id":1}', '{"_key":"b","id":106242075399214372653}'];
  await expect(resultOf(rows).all()).rejects.toMatchObject({
    code: 'HF_BAD_REQUEST',
    detail: expect.stringMatching(/"b".*bigint/) as string,
  });
  expect(await resultOf(rows, { bigint: true }).all()).toEqual([
    { _key: 'a', id: 1 },
    { _key: 'b', id: 106242075399214372653n },
  ]);
});

it.each([false, true])(
  'names the column of a decimal that no number holds, with bigint: %s',
  async (bigint) => {
    const rows = ['{"_key":"a","n":1.5,"total":12345678901234.5678}'];
    await expect(resultOf(rows, { bigint }).all()).rejects.toMatchObject({
      detail: expect.stringMatching(/"a".*the column "total".*with ::text$/) as string,
    });
  },
);

it('sends no changed number', () => {
  const query = (parameter: unknown) => () =>
    queryOver(
      () => ({ page: () => Promise.reject(new Error('sent')) }),
      { text: '', parameters: [parameter] },
      {},
    );
  expect(query(Number.NaN)).toThrow(expect.objectContaining({ code: 'HF_BAD_REQUEST' }) as Error);
  expect(query(2n ** 70n)).not.toThrow();
});

it.each([
  ['SELECT _key FROM default', 'not_applied'],
  ['DELETE FROM default WHERE TRUE', 'unknown'],
])('ends when its signal is aborted: %s', async (text, outcome) => {
  const controller = new AbortController();
  let sent = 0;
  const runner = {
    page() {
      sent++;
      controller.abort();
      return new Promise<never>(() => undefined);
    },
  };
  const run = (): Promise<unknown> =>
    queryOver(
      () => controlStatements({} as Transport, runner),
      { text, parameters: [] },
      { signal: controller.signal },
    ).all();
  await expect(run()).rejects.toMatchObject({ code: 'HF_CANCELLED', outcome });
  await expect(run()).rejects.toMatchObject({ code: 'HF_CANCELLED', outcome: 'not_applied' });
  expect(sent).toBe(1);
});
