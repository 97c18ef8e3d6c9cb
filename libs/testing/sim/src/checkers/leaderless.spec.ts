import { expect, it } from 'vitest';
import { History } from './history.ts';
import {
  type CalledLevel,
  type LeaderlessCall,
  leaderlessProblems,
  type LeaderlessResult,
} from './leaderless.ts';

let now = 0;

function recorded(steps: readonly (readonly [LeaderlessCall['kind'], CalledLevel, number, string?])[]) {
  const history = new History<LeaderlessCall, LeaderlessResult>(() => ++now);
  for (const [kind, level, revision, value] of steps) {
    const call = kind === 'put' ? { kind, level, value: value! } : { kind, level };
    history.ok(history.invoke(0, 'k', call), { revision, value });
  }
  return history.operations;
}

const LAST = new Map([['k', 9]]);

it('accepts replicas that lag behind at level one', () => {
  const operations = recorded([
    ['put', 'one', 5, 'a'],
    ['get', 'one', 0],
    ['put', 'quorum', 9, 'b'],
    ['get', 'quorum', 9, 'b'],
  ]);
  expect(leaderlessProblems(operations, LAST, false)).toEqual([]);
});

it('finds shared revisions, reads behind a quorum, lost writes and deleted values that come back', () => {
  const problems = (...steps: Parameters<typeof recorded>[0]): readonly string[] =>
    leaderlessProblems(recorded(steps), LAST, false);
  expect(problems(['put', 'one', 9, 'a'], ['put', 'one', 9, 'b'])).toHaveLength(1);
  expect(problems(['put', 'quorum', 9, 'a'], ['get', 'quorum', 5, 'b'])).toHaveLength(1);
  expect(problems(['put', 'one', 10, 'a'])).toHaveLength(1);
  expect(problems(['put', 'one', 9, 'a'], ['delete', 'one', 10])).toHaveLength(1);
  expect(leaderlessProblems(recorded([['put', 'one', 10, 'a']]), LAST, true)).toEqual([]);
  expect(leaderlessProblems(recorded([['put', 'one', 10, 'a']]), new Map(), false)).toHaveLength(1);
});
