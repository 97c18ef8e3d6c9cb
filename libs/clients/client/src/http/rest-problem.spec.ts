import { expect, it } from 'vitest';
import { errorOfProblem } from './rest-problem.ts';

it.each([
  ['applied', false, 'HF_INTERNAL'],
  ['unknown', true, 'HF_UNAVAILABLE'],
  ['not_applied', false, 'HF_INTERNAL'],
])('keeps the outcome %s of an error from a later release', (outcome, retryable, code) => {
  const problem = { code: 'HF_LATER', status: 409, title: 'A new error', outcome, retryable };
  expect(errorOfProblem(problem, 0)).toMatchObject({ code, outcome, retryable, status: 409, problem });
});

it('does not take the problem document of a proxy for that of a gateway', () =>
  expect(errorOfProblem({ code: 'BLOCKED', outcome: 'not_applied' }, 0)).toBeUndefined());
