import { ownerKeySchema } from '@holdfast/access';
import { CATCH_UP_MS_MIN, CRON_CHARS_MAX, DELAY_MS_MAX } from '@holdfast/coordination';
import { z } from 'zod';
import {
  jsonTextSchema,
  nameSchema,
  newMessageSchema,
  ownerSchema,
  versionSchema,
} from '../coordination/coordination-schema.ts';

const { priority, group, max_attempts, backoff_ms } = newMessageSchema.shape;

const overlap = z
  .enum(['allow', 'skip'])
  .describe(
    'With `skip`, an occurrence is skipped while the last message is waiting or in flight. Default `allow`.',
  );

export const newScheduleSchema = z.strictObject({
  cron: z
    .string()
    .min(1)
    .max(CRON_CHARS_MAX)
    .describe(
      'Five fields from the minute to the day of the week, a macro such as `@daily`, or `@every 90m`. Six fields begin with the second. They and intervals below a minute need the role `admin`.',
    ),
  time_zone: z
    .string()
    .min(1)
    .max(64)
    .optional()
    .describe('A name of the IANA database with a slash, or `UTC`, which is the default.'),
  queue: nameSchema.describe('A queue of the same keyspace. The caller needs the right to write it.'),
  body: jsonTextSchema.optional().describe('Of every message: any JSON of at most 16 KiB. Default `null`.'),
  priority,
  group,
  max_attempts,
  backoff_ms,
  catch_up_ms: z
    .int()
    .min(CATCH_UP_MS_MIN)
    .max(DELAY_MS_MAX)
    .optional()
    .describe('An occurrence that could not be enqueued for longer than this is skipped. Default: a day.'),
  overlap: overlap.optional(),
  owner_key: ownerKeySchema,
});

export const scheduleSchema = z.object({
  name: z.string(),
  version: versionSchema,
  cron: z.string(),
  time_zone: z.string(),
  queue: z.string(),
  body: jsonTextSchema.describe('The JSON of every message.'),
  priority,
  group,
  max_attempts,
  backoff_ms,
  catch_up_ms: z.int(),
  overlap,
  paused: z.boolean().describe('Its occurrences are skipped until it is resumed.'),
  next_at_ms: z
    .int()
    .describe('The first occurrence that has not been enqueued, in milliseconds since 1970.'),
  last_at_ms: z.int().optional().describe('The last occurrence that was enqueued.'),
  skipped: z
    .object({ from_ms: z.int(), until_ms: z.int() })
    .optional()
    .describe(
      'The latest time span whose occurrences were skipped because of `catch_up_ms`, `overlap` or a pause.',
    ),
  owner: ownerSchema
    .optional()
    .describe('It stops with this API key. Absent for a client of the data nodes.'),
  failure: z.string().optional().describe('Why it has stopped. Putting it again restarts it.'),
});

export const schedulePageSchema = z.object({
  schedules: z.array(scheduleSchema),
  next: z.string().optional().describe('Absent after the last page.'),
});

export const deletedSchema = z.object({ deleted: z.boolean().describe('False if there was none.') });

export const runSchema = z.object({ id: z.string().describe('The id of the message.') });
