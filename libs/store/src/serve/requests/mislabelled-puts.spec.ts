import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { encodeStatementStep, KEEP_TTL, PatchFlag, StepKind } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { isSuspectStep } from './mislabelled-puts.ts';

it('suspects a value without a type, but not the program of a statement', () => {
  const step = { kind: StepKind.patch, keyspace: 7, key: utf8('k'), contentType: EMPTY_BYTES };
  const program = encodeStatementStep({ guard: EMPTY_BYTES, statement: utf8('[1]') });
  expect(isSuspectStep({ ...step, value: utf8('[1]'), patchFlags: KEEP_TTL })).toBe(true);
  expect(isSuspectStep({ ...step, value: program, patchFlags: PatchFlag.statement })).toBe(false);
});
