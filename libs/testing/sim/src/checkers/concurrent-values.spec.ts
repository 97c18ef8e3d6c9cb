import { expect, it } from 'vitest';
import { type ConcurrentCall, concurrentProblems, type ConcurrentResult } from './concurrent-values.ts';
import { History } from './history.ts';

/** Puts a value for each row, with what it replaces. */
function problems(
  last: readonly string[],
  isDiskLost: boolean,
  ...rows: readonly (readonly [string, readonly string[], boolean?])[]
): readonly string[] {
  const history = new History<ConcurrentCall, ConcurrentResult>(() => 0);
  for (const [value, replaces, isRepeated = false] of rows)
    history.ok(history.invoke(0, 'k', { kind: 'put', value, replaces, level: 'one' }), { isRepeated });
  return concurrentProblems(history.operations, new Map([['k', last]]), isDiskLost);
}

it('accepts concurrent values, and values that were replaced', () => {
  expect(problems(['a', 'b'], false, ['a', []], ['b', []])).toEqual([]);
  expect(problems(['c'], false, ['a', []], ['b', []], ['c', ['a', 'b']])).toEqual([]);
});

it('finds lost values, and replaced ones that come back', () => {
  expect(problems(['b'], false, ['a', []], ['b', []])).toHaveLength(1);
  expect(problems(['a', 'b'], false, ['a', []], ['b', ['a']])).toHaveLength(1);
  expect(problems(['b'], true, ['a', []], ['b', []])).toEqual([]);
  expect(problems(['a', 'b'], false, ['a', [], true], ['b', ['a']])).toEqual([]);
});
