import { ownerKeySchema } from '@holdfast/access';
import {
  FEED_BACKLOG_MAX,
  FEED_FAILURES,
  FEED_LAG_MS_MAX,
  FEED_LAG_MS_MIN,
  FEED_PREFIX_BYTES_MAX,
  FEED_STATES,
} from '@holdfast/coordination';
import { z } from 'zod';
import { whereSchema } from '../batch/operation-schema.ts';
import {
  nameSchema,
  newMessageSchema,
  ownerSchema,
  versionSchema,
} from '../coordination/coordination-schema.ts';

const storedSchema = z.strictObject({
  queue: nameSchema.describe('The queue of this keyspace that gets the events.'),
  prefix: z
    .string()
    .max(FEED_PREFIX_BYTES_MAX)
    .optional()
    .describe('Only keys that begin with this. Default: all.'),
  where: whereSchema.where.describe(
    'Only changes whose old or new value fulfils this condition, in the language of `WHERE`.',
  ),
  include_existing: z
    .boolean()
    .optional()
    .describe('Begins with an event for each existing row. Default false.'),
  omit_unchanged: z
    .boolean()
    .optional()
    .describe('No event for a write that leaves the value as it was. Default false.'),
  max_backlog: z
    .int()
    .min(1)
    .max(FEED_BACKLOG_MAX)
    .optional()
    .describe('The feed waits while its queue has so many messages. Default 100,000.'),
  max_lag_ms: z
    .int()
    .min(FEED_LAG_MS_MIN)
    .max(FEED_LAG_MS_MAX)
    .optional()
    .describe('The feed fails when it is further behind. Default: one day.'),
  max_attempts: newMessageSchema.shape.max_attempts,
  backoff_ms: newMessageSchema.shape.backoff_ms,
});

export const feedDefinitionSchema = storedSchema.extend({ owner_key: ownerKeySchema });

export const feedRestartSchema = z.strictObject({
  owner_key: ownerKeySchema,
  include_existing: z
    .boolean()
    .optional()
    .describe('Begins with an event for each existing row. Default: as in the definition of the feed.'),
});

export const feedSchema = z
  .object({
    name: z.string(),
    version: versionSchema,
    ...storedSchema.required({
      prefix: true,
      include_existing: true,
      omit_unchanged: true,
      max_backlog: true,
      max_lag_ms: true,
    }).shape,
    owner: ownerSchema.optional().describe('Who has put it last. Absent for a client of the data nodes.'),
    state: z
      .enum(FEED_STATES)
      .describe(
        '`copying`: it enqueues the existing rows. `blocked`: its queue is full. `paused`: its API key has ended, and it waits for another owner. `failed`: it has stopped until it is restarted.',
      ),
    pause_reason: z.string().optional().describe('Why it is paused.'),
    failure: z
      .enum(FEED_FAILURES)
      .optional()
      .describe(
        '`lag_exceeded`: it was more than `max_lag_ms` behind. `history_lost`: the nodes no longer have its next changes. `restored`: a restore has replaced the keyspace, or the backup lacks changes that the feed had not enqueued.',
      ),
    start_revision: z.int().describe('Its events are the changes after this revision.'),
    revision: z.int().describe('All changes up to this revision have been enqueued.'),
    lag_ms: z.int().describe('The age of that revision. Without changes, it rises to 15 seconds.'),
    events: z.int().describe('The number of events that it has enqueued.'),
  })
  .meta({ title: 'Feed' });

export const feedPageSchema = z.object({
  feeds: z.array(feedSchema),
  next: z.string().optional().describe('Absent after the last page.'),
});

export const deletedSchema = z.object({ deleted: z.boolean().describe('False if there was no such feed.') });
