import { CostError, createDocumentBudget, DOCUMENT_STEPS_MAX, matchesCondition } from '@holdfast/expression';
import { expect, it } from 'vitest';
import { makeRow } from '../../testing/run-query.ts';
import {
  compileWithSchema,
  decodeFieldCondition,
  encodeFieldCondition,
  FIELD_CONDITION_BYTES_MAX,
} from './field-condition.ts';
import { NO_SCHEMA } from './schema-catalog.ts';

const ROW = makeRow('k', { n: 2, name: 'Ärger', tags: ['a'], items: [{ sku: 'A', count: 3 }] });
const encode = (text: string, ...parameters: string[]): Uint8Array =>
  encodeFieldCondition({ text, parameters }, 'users');

it.each([
  "UPPER(name) = 'A'",
  "DATE(t, 'Europe/Zurich') = '2026-01-01'",
  "DATE(t) = 'x'",
  'n IN (SELECT n FROM other)',
  'SUM(n) > 1',
  'users.owner IS NULL',
  'n = 1 OR "Users".n = 1',
  '',
])('the condition "%s" is invalid', (text) => expect(() => encode(text)).toThrow('HF_QUERY_INVALID'));

it('a condition has a limited size, and those of a transaction share a budget', () => {
  const parameter = (bytes: number): string => `"${'x'.repeat(bytes)}"`;
  expect(() => encode('name = $1', parameter(FIELD_CONDITION_BYTES_MAX))).toThrow('HF_QUERY_INVALID');
  const source = decodeFieldCondition(encode('name = $1', parameter(FIELD_CONDITION_BYTES_MAX - 100)));
  const condition = compileWithSchema(source, 'users', NO_SCHEMA).program;
  const budget = createDocumentBudget('checking');
  expect(() => {
    for (let i = 0; i < DOCUMENT_STEPS_MAX / FIELD_CONDITION_BYTES_MAX; i++)
      matchesCondition(condition, ROW, 0, budget, 7);
  }).toThrow(CostError);
});
