import { toProblem } from '@holdfast/http';
import { ERROR_CODES, errorInfo, HoldfastError } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { toRefusal } from './connect-problem.ts';

const statusOf = (code: (typeof ERROR_CODES)[number], isWrite: boolean): number =>
  toRefusal(toProblem(new HoldfastError(code), ''), isWrite).status;

it('lets clients repeat a request exactly if that is safe and useful', () => {
  for (const code of ERROR_CODES) {
    const { outcome, retryable } = errorInfo(code);
    // From 500 on, clients repeat without end.
    expect([code, statusOf(code, true) >= 500]).toEqual([code, retryable && outcome === 'not_applied']);
    expect([code, statusOf(code, false) >= 500]).toEqual([code, retryable]);
  }
});

it('reports a write that may have been applied with a status that both clients take for an error', () => {
  expect(toRefusal(toProblem(new HoldfastError('HF_TIMEOUT'), ''), true)).toMatchObject({
    status: 200,
    contentType: 'application/x-protobuf',
  });
});

it('explains in one line of text', () => {
  const { body } = toRefusal(toProblem(new HoldfastError('HF_QUOTA_EXCEEDED', { detail: 'wait' }), ''), true);
  expect(Buffer.from(body).toString()).toBe('Quota exceeded: wait');
});
