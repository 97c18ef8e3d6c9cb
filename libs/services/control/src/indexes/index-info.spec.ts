import { expect, it } from 'vitest';
import { type KeyspaceSchema, NO_SCHEMA } from '@holdfast/query';
import { isSameDefinition, recordDefinition } from './index-info.ts';

it.each([
  ['due', '_value.due', true, true],
  ['LOWER(name)', 'lower(name)', true, true],
  ['due', { path: 'due', order: 'desc' } as const, false, false],
  ['due', 'due::timestamptz', false, true],
  ['TRIM(due)', 'TRIM(due) :: TIMESTAMPTZ', false, false],
])('%s and %j are the same field: %s, and if the schema declares a time: %s', (a, b, without, declared) => {
  const isSame = (schema: KeyspaceSchema): boolean =>
    isSameDefinition(
      recordDefinition([a], undefined, 'k', schema),
      recordDefinition([b], undefined, 'k', schema),
    );
  expect([isSame(NO_SCHEMA), isSame({ ...NO_SCHEMA, findType: () => 'time' })]).toEqual([without, declared]);
});
