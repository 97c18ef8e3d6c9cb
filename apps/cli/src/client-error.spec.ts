import { GatewayError, HoldfastError } from '@holdfast/client';
import { expect, it } from 'vitest';
import { toClusterError } from './client-error.ts';

const problem = { status: 409, code: 'HF_LOCK_BUSY', title: 'Busy', detail: 'still queued', request_id: 'r' };
const cause = new GatewayError('HF_LOCK_BUSY', { status: 409, problem }, { detail: problem.detail });

it.each([
  ['the refusal of a gateway', cause, 'still queued'],
  [
    'a call with a detail of its own',
    new HoldfastError(cause.code, { detail: 'withdrawn', cause }),
    'withdrawn',
  ],
  ['a call without a detail', new HoldfastError(cause.code, { cause }), 'Busy'],
])('describes %s, and keeps the id of the request', (_, error, text) => {
  expect(toClusterError(error)).toMatchObject({
    message: `HF_LOCK_BUSY: ${text} (outcome: not_applied)`,
    problem: { request_id: 'r' },
  });
});
