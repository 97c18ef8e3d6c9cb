import { expect, it } from 'vitest';
import { StatementError } from './statement-error.ts';

it.each([
  [['HF_OVERLOADED', 'HF_NO_QUORUM'], {}, true],
  [['HF_OVERLOADED', 'HF_PRECONDITION_FAILED'], {}, false],
  [['HF_OVERLOADED'], { changed: 1 }, false],
  [['HF_OVERLOADED'], { unknown: 1 }, false],
])('with the failures %j and %j, retryable is %s', (codes, counts, retryable) => {
  const failures = codes.map((code) => ({ key: 'k', code, detail: '' }));
  const changes = { changed: 0, unknown: 0, failed: codes.length, atomic: false, failures, ...counts };
  expect(new StatementError(changes).retryable).toBe(retryable);
});
