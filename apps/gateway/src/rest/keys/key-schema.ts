import { z } from 'zod';

/** The body of `POST …:increment`. */
export const incrementSchema = z.strictObject({
  delta: z.int().default(1).describe('What is added; a whole number from -(2^53 - 1) to 2^53 - 1.'),
});

const elements = z.array(z.string().min(1)).default([]);

/** The body of `POST …:change`. */
export const elementChangeSchema = z.strictObject({
  add: elements.describe('Elements that the set has afterwards, each with at most 1,024 bytes of UTF-8.'),
  remove: elements.describe('Elements that it has no more, unless `add` has them.'),
});

/** The response to a write. */
export const revisionSchema = z.object({ revision: z.int().describe('Of the new version.') });
/** The response to an increment. */
export const countedSchema = z.object({
  value: z.int().describe('The counter after it.'),
  revision: z.int(),
});
