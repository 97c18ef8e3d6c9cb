import { expect, it } from 'vitest';
import { MemorySource } from '../../testing/memory-source.ts';
import { makeRow, runChange } from '../../testing/run-query.ts';

const MEMBERS = String.raw`"tags":["a"],"text":"5","n":10,"none":null,"long":0.10000000000000000001,"cut":" post \ud83d"`;
const source = new MemorySource([makeRow('k', `{${MEMBERS}}`)]);

async function assigned(expression: string): Promise<string> {
  const result = (await runChange(`UPDATE t SET x = ${expression} WHERE TRUE`, [source], [null])).get('k');
  return typeof result === 'string' ? result.slice(`{${MEMBERS},"x":`.length, -1) : String(result?.message);
}

it.each([
  ["tags || 'b'", '|| has no result for an array and a string'],
  ['text + 1', '+ has no result for a string and a number'],
  ['-text', '- has no result for a string'],
  ['TRIM(n)', 'TRIM has no result for a number'],
  ['n / 0', '/ has no result for a number and zero'],
  ['n * 1e308', '* has no result for a number and a number'],
  ['COALESCE(text + 1, 0)', '+ has no result for a string and a number'],
  ['TIME_MS(text)', 'TIME_MS has no result for a string'],
  ['SUBSTRING(text, 1, -1)', 'SUBSTRING has no result for a string and a number and a number'],
  ['n OR n > 1', 'a condition has no result for a number'],
  ["(n AND text = 'x')", 'a condition has no result for a number'],
  ['COALESCE(NOT text, FALSE)', 'a condition has no result for a string'],
  ["n LIKE '1%' AND n < 1", 'LIKE has no result for a number'],
  ['CASE WHEN n > 10 THEN NULL END', 'the result of CASE is NULL, or no WHEN is true'],
  ['CASE WHEN n > 10 THEN NULL ELSE absent END', 'the row has no field absent'],
  ['[n, absent]', 'the row has no field absent'],
  ['{a: [none + 1]}', 'none is null'],
  ["ARRAY_APPEND(none, 'b')", 'none is null'],
  ["ARRAY_REMOVE(text, 'b')", 'ARRAY_REMOVE has no result for a string and a string'],
  ['CAST(tags AS INTEGER)', 'CAST to INTEGER has no result for an array'],
  ["CAST(text || 'x' AS INTEGER)", 'CAST to INTEGER has no result for a string'],
  ['tags[-2]', 'the expression is NULL'],
  ['ANY e IN text SATISFIES e = 1 END', 'ANY has no result for a string'],
  ['totl * 2', 'the row has no field totl'],
  ['"shipped"', 'the row has no field shipped'],
  ['COALESCE(absent, other)', 'the row has no field absent'],
  ['ROUND(long, absent)', 'the row has no field absent'],
  ['SUBSTRING(text, 1, absent)', 'the row has no field absent'],
  ['none + 1', 'none is null'],
  ['n + $1', 'the expression is NULL'],
  ['text > 1', 'the expression is NULL'],
  ["'5' IN text", 'the expression is NULL'],
])('fails a row instead of writing null for %s', async (expression, reason) => {
  expect(await assigned(expression)).toContain(`x cannot be set: ${reason}`);
});

it.each([
  ['NULL', 'null'],
  ['$1', 'null'],
  ['none', 'null'],
  ['COALESCE(absent, NULL)', 'null'],
  ['COALESCE(absent + 1, 1)', '1'],
  ['COALESCE(n, text + 1)', '10'],
  ['n / 3 + 100', '103.33333333333333'],
  ['long', '0.10000000000000000001'],
  ['TRIM(cut)', String.raw`"post \ud83d"`],
  ['tags', '["a"]'],
  ["(n = 10 AND text = '5')", 'true'],
])('writes %s as %s', async (expression, json) => {
  expect(await assigned(expression)).toBe(json);
});

it.each(['n + 1', 'NULL', 'TRUE', 'absent', '(n > 3)', 'TRUE OR FALSE', 'COALESCE(n, 0)'])(
  'rejects AND in place of a comma after %s',
  async (first) => {
    await expect(assigned(`${first} AND text = 'paid'`)).rejects.toThrow('separated by commas');
  },
);

it('deletes no row for NOT IN without an array', async () => {
  const deletion = (where: string, parameter?: unknown): ReturnType<typeof runChange> =>
    runChange(`DELETE FROM t WHERE ${where}`, [source], [parameter ?? 0]);
  await expect(deletion('n NOT IN $1', '10,11')).rejects.toThrow('or an array, and $1 is text');
  await expect(deletion('n NOT IN $1', { 0: 10 })).rejects.toThrow('or an array, and $1 is an object');
  await expect(deletion('n NOT IN $1', [1, null])).rejects.toThrow('nothing compares with NULL');
  await expect(deletion('_key NOT IN $1', [1, 2])).rejects.toThrow('_key is text');
  expect((await deletion("'5' NOT IN text")).size).toBe(0);
  expect((await deletion('n NOT IN $1', [1, 2])).size).toBe(1);
});

it.each([
  ['CASE WHEN n = 10 THEN NULL ELSE absent END', 'null'],
  ['NULLIF(n, 10)', 'null'],
  ['CASE WHEN n = 10 AND text = text THEN long END', '0.10000000000000000001'],
  ['{a: none, b: [$1, n]}', '{"a":null,"b":[null,10]}'],
  ["ARRAY_APPEND(COALESCE(absent, []), 'b')", '["b"]'],
])('writes the result of %s', async (expression, json) => {
  expect(await assigned(expression)).toBe(json);
});
