import { expect, it } from 'vitest';
import { sql } from './sql-template.ts';

it('numbers the parameters of inserted statements, and keeps their tokens apart', () => {
  expect(sql`a = ${1} AND ${sql`b = ${2}`} AND c = '$1 --' AND d = ${3}0`).toEqual({
    text: "a = $1 AND  b = $2  AND c = '$1 --' AND d = $3 0",
    parameters: [1, 2, 3],
  });
  expect(sql`n-${sql`-1`}`.text).toBe('n- -1 ');
  expect(sql`${sql`n > 0 -- it's positive`} AND owner = 'ada'`.text).toBe(
    " n > 0 -- it's positive\n AND owner = 'ada'",
  );
});

it.each([
  ['a value in a string', () => sql`name = '${'Eve'}'`],
  ['a value in a name', () => sql`"${'name'}" = 1`],
  ['a statement in a comment', () => sql`a = 1 -- ${sql`AND b = 2`}`],
  ['a comment without an end', () => sql`a = 1 /* note`],
  ['a numbered parameter', () => sql`n = $1 WHERE owner = ${'ada'}`],
  ['a backslash that JavaScript drops', () => sql`_key LIKE 't\_%'`],
])('rejects %s', (_, template) => {
  expect(template).toThrow('HF_BAD_REQUEST');
});
