import { expect, it } from 'vitest';
import { put } from '../../testing/ops.ts';
import { divideIntoRequests } from './rest-batch.ts';

it('an operation with little time left does not share a request with operations that have long deadlines', () => {
  const attempts = [5000, 5, 4900, 7].map((deadlineMs) => ({
    request: { ...put('k'), deadlineMs },
    maybeApplied: false,
  }));
  const requests = divideIntoRequests(attempts).map((members) =>
    members.map(({ request }) => request.deadlineMs),
  );
  expect(requests).toEqual([
    [5000, 4900],
    [5, 7],
  ]);
});
