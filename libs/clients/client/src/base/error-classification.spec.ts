import { type ErrorCode, HoldfastError, type Outcome } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { finalError, type Tried } from './error-classification.ts';

const write: Tried = { isWrite: true, idempotent: false, maybeApplied: false };
const lost: Tried = { ...write, maybeApplied: true };

it.each<[string, Tried, ErrorCode, Outcome, Outcome]>([
  ['a refusal of the only try', write, 'HF_PRECONDITION_FAILED', 'not_applied', 'not_applied'],
  ['a refusal behind a try without an answer', lost, 'HF_PRECONDITION_FAILED', 'not_applied', 'unknown'],
  [
    'the stored result of an idempotency key',
    { ...lost, idempotent: true },
    'HF_PRECONDITION_FAILED',
    'not_applied',
    'not_applied',
  ],
  [
    'a refusal that no log has decided',
    { ...lost, idempotent: true },
    'HF_OVERLOADED',
    'not_applied',
    'unknown',
  ],
  ['a read', { ...lost, isWrite: false }, 'HF_TIMEOUT', 'unknown', 'not_applied'],
])('%s', (_, op, code, outcome, told) => {
  expect(finalError(op, new HoldfastError(code, { outcome }), false).outcome).toBe(told);
});
