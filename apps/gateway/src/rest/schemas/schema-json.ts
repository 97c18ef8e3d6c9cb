import type { CheckedRows, SchemaInfo, ViolationPage } from '@holdfast/client';
import { parseVerbatimJson } from '@holdfast/json';
import { z } from 'zod';

const checkedRows = z.object({
  rows: z.int().describe('The number of rows that were checked.'),
  invalid_rows: z.int().describe('The number of those that violate the schema.'),
  violations: z
    .array(
      z.object({
        key: z.string().describe('A key that is not UTF-8 is `base64url:` and its bytes.'),
        pointer: z.string().describe('A JSON pointer into the value; empty for the value as a whole.'),
        rule: z.string().describe('The keyword of the schema.'),
        message: z.string().describe('What the rule requires.'),
      }),
    )
    .describe('The first violation of each of the first 100 invalid rows.'),
});

/** The schema of a keyspace in responses. */
export const describedSchema = z.object({
  state: z
    .enum(['validating', 'valid'])
    .describe(
      '`valid`: every row satisfies the schema. `validating`: older rows are still being checked, or some violate it.',
    ),
  version: z.int().describe('Increases with every change of the schema.'),
  enforced: z.boolean().describe('Every range refuses writes that violate it. False only during a change.'),
  complete: z.boolean().describe('All rows have been checked.'),
  ...checkedRows.shape,
  schema: z.unknown().describe('The JSON Schema.'),
});

export const pageSchema = checkedRows.extend({
  next: z.string().optional().describe('`after` for the next page; absent when all rows have been checked.'),
});

export function schemaJson(info: Omit<SchemaInfo, 'schema'>): z.output<typeof describedSchema> {
  const { state, version, enforced, complete, source } = info;
  return { state, version, enforced, complete, ...checkedJson(info), schema: parseVerbatimJson(source) };
}

export function pageJson(page: ViolationPage): z.output<typeof pageSchema> {
  return { ...checkedJson(page), next: page.next };
}

function checkedJson({ rows, invalidRows, violations }: CheckedRows): z.output<typeof checkedRows> {
  return { rows, invalid_rows: invalidRows, violations: [...violations] };
}
