import { expect, it } from 'vitest';
import { isSameDefinition } from './index-info.ts';

it.each([
  ['+due', '+_value.due', true, true],
  ['+LOWER(name)', '+lower(name)', true, true],
  ['+due', '-due', false, false],
  ['+due', '+due COLLATE BINARY', false, true],
  ['+TRIM(due)', '+TRIM(due) collate binary', false, true],
  ['+TIME_MS(due)', '+TIME_MS(due) COLLATE BINARY', true, true],
])('%s and %s are the same field: %s, and before version 5: %s', (a, b, now, before) => {
  const isSame = (hasCollations?: true): boolean =>
    isSameDefinition({ fields: [a], hasCollations }, { fields: [b], hasCollations });
  expect([isSame(true), isSame()]).toEqual([now, before]);
});
