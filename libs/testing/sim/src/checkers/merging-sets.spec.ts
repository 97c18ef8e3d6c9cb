import { expect, it } from 'vitest';
import { History } from './history.ts';
import type { CalledLevel } from './leaderless.ts';
import { type SetCall, setProblems, type SetResult } from './merging-sets.ts';

type Step = readonly ['add' | 'remove', CalledLevel, 'ok' | 'info' | 'repeated'];

function problems(steps: readonly Step[], remaining: readonly string[], isDiskLost = false): number {
  const history = new History<SetCall, SetResult>(() => 0);
  for (const [kind, level, outcome] of steps) {
    const operation = history.invoke(0, 'k', { kind, level, element: 'pen' });
    if (outcome === 'info') history.info(operation);
    else history.ok(operation, { isRepeated: outcome === 'repeated' });
  }
  return setProblems(history.operations, new Map([['k', remaining]]), isDiskLost).length;
}

it('finds additions that are lost', () => {
  expect(problems([['add', 'one', 'ok']], ['pen'])).toBe(0);
  expect(problems([['add', 'one', 'ok']], [])).toBe(1);
  expect(problems([['add', 'one', 'ok']], [], true)).toBe(0);
  expect(problems([['add', 'quorum', 'ok']], [], true)).toBe(1);
  expect(problems([['add', 'quorum', 'repeated']], [])).toBe(1);
  const twice = [
    ['add', 'quorum', 'ok'],
    ['remove', 'quorum', 'ok'],
    ['add', 'one', 'ok'],
  ] as const;
  expect(problems(twice, [])).toBe(1);
  // An attempt of the removal can come after the second addition.
  expect(problems([twice[0], ['remove', 'quorum', 'repeated'], twice[2]], [])).toBe(0);
});

it('finds removed elements that are back', () => {
  const removal = ['remove', 'quorum', 'ok'] as const;
  expect(problems([['add', 'quorum', 'ok'], removal], ['pen'])).toBe(1);
  expect(problems([['add', 'quorum', 'ok'], removal], [])).toBe(0);
  // The removal may not have seen it.
  expect(problems([['add', 'one', 'ok'], removal], ['pen'])).toBe(0);
  expect(
    problems(
      [
        ['add', 'one', 'ok'],
        ['remove', 'all', 'ok'],
      ],
      ['pen'],
    ),
  ).toBe(1);
  expect(problems([['add', 'quorum', 'info'], removal], ['pen'])).toBe(0);
  expect(problems([['add', 'quorum', 'repeated'], removal], ['pen'])).toBe(0);
});
