import { CostError, createDocumentBudget, DOCUMENT_STEPS_MAX, FUNCTIONS, matchesCondition } from '@holdfast/expression';
import { expect, it } from 'vitest';
import { makeRow } from '../../testing/run-query.ts';
import { encodeFieldCondition, FIELD_CONDITION_BYTES_MAX } from './field-condition.ts';

// Replicas evaluate conditions, so a change of any result here needs a new version of the commands (ADR 0103).

const ROW = makeRow('k', { n: 2, name: 'Ärger', tags: ['a'], items: [{ sku: 'A', count: 3 }] });
const encode = (text: string, ...parameters: string[]): Uint8Array =>
  encodeFieldCondition({ text, parameters }, 'users');

it('conditions have the same results and steps in every release', () => {
  const results = [
    'n >= 1 AND other IS NULL',
    'other > 1',
    "name ILIKE 'ä%' AND _key = 'k'",
    "'a' IN tags",
    "ANY item IN items SATISFIES item.sku = 'A' AND item.count > n END",
    'NOW_MS() = 7 AND n / 3 < 1',
  ].map((text) => {
    const budget = createDocumentBudget('checking');
    return `${matchesCondition(encode(text), ROW, 7, budget)} ${budget.steps}`;
  });
  expect(results).toMatchInlineSnapshot(`
    [
      "true 4106",
      "false 1872",
      "true 5489",
      "true 2027",
      "true 10139",
      "true 5898",
    ]
  `);
});

it('a new function must be refused in conditions until all replicas have it', () => {
  expect(Object.keys(FUNCTIONS).sort().join(' ')).toMatchInlineSnapshot(
    `"ABS ARRAY_APPEND ARRAY_OVERLAP ARRAY_REMOVE ARRAY_SUM CASEFOLD CAST CEIL COALESCE DATE DATE_TRUNC FLOOR JSON_ARRAY JSON_OBJECT LENGTH LOWER REPLACE ROUND SPLIT_PART SUBSTRING TIME TIME_MS TRIM TYPE UPPER"`,
  );
});

it.each([
  "UPPER(name) = 'A'",
  "DATE(t) = 'x'",
  'größe > 1',
  'n IN (SELECT n FROM other)',
  'SUM(n) > 1',
  'users.owner IS NULL',
  'n = 1 OR "Users".n = 1',
  '',
])('the condition "%s" is invalid', (text) => expect(() => encode(text)).toThrow('HF_QUERY_INVALID'));

it('a condition has a limited size, and those of a transaction share a budget', () => {
  const parameter = (bytes: number): string => `"${'x'.repeat(bytes)}"`;
  expect(() => encode('name = $1', parameter(FIELD_CONDITION_BYTES_MAX))).toThrow('HF_QUERY_INVALID');
  const condition = encode('name = $1', parameter(FIELD_CONDITION_BYTES_MAX - 100));
  const budget = createDocumentBudget('checking');
  expect(() => {
    for (let i = 0; i < DOCUMENT_STEPS_MAX / FIELD_CONDITION_BYTES_MAX; i++)
      matchesCondition(condition, ROW, 0, budget);
  }).toThrow(CostError);
});
