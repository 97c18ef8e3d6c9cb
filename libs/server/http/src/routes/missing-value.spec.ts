import { expect, it } from 'vitest';
import { z } from 'zod';
import { missingValue } from './missing-value.ts';

it('separates what is missing from what is wrong', () => {
  const schema = z.object({ name: z.string(), size: z.number(), kind: z.enum(['a', 'b']) });
  const { error } = schema.safeParse({ size: 'large' }, { error: missingValue });
  expect(error?.issues.map(({ path, message }) => `${path.join('.')}: ${message}`)).toEqual([
    'name: is missing',
    'size: Invalid input: expected number, received string',
    'kind: is missing',
  ]);
});
