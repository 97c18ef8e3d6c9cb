import { DELAY_MS_MAX, MESSAGE_STATES, MESSAGES_MAX, VISIBILITY_MS_MAX } from '@holdfast/coordination';
import { z } from 'zod';
import {
  integerText,
  jsonTextSchema,
  nameSchema,
  newMessageSchema,
  receiptSchema,
  waitSchema,
} from '../coordination/coordination-schema.ts';

const countSchema = z.int().min(1).max(MESSAGES_MAX);
const visibilitySchema = z.int().min(1).max(VISIBILITY_MS_MAX);
const idSchema = z.string().min(1).max(64);

export const enqueueSchema = z.strictObject({
  messages: z
    .array(newMessageSchema)
    .min(1)
    .max(MESSAGES_MAX)
    .describe('A message with a deduplication id must be the only one.'),
});

export const receiveSchema = z.strictObject({
  max_messages: countSchema.optional().describe('Default 1.'),
  wait_ms: waitSchema.optional().describe('The longest wait for the first message. Default 0.'),
  visibility_ms: visibilitySchema
    .optional()
    .describe('The messages are not delivered again for so long. Default 30,000.'),
});

export const acknowledgeSchema = z.strictObject({ receipt: receiptSchema });

export const extendSchema = acknowledgeSchema.extend({
  visibility_ms: visibilitySchema.describe('The new visibility timeout, counted from now.'),
});

export const retrySchema = acknowledgeSchema.extend({
  delay_ms: z
    .int()
    .min(0)
    .max(DELAY_MS_MAX)
    .optional()
    .describe('Until the next delivery. Default: the back-off of the message.'),
  dead: z
    .boolean()
    .optional()
    .describe('Makes it a dead letter even if it has attempts left; not with `delay_ms`.'),
  keeps_attempt: z
    .boolean()
    .optional()
    .describe('This delivery does not count as an attempt; not with `dead`.'),
  error: z.string().optional().describe('Stored with the message. Only its first 1,000 characters are kept.'),
});

export const selectionSchema = z.strictObject({
  ids: z.array(idSchema).min(1).max(MESSAGES_MAX).optional().describe('Unknown ids are skipped.'),
  limit: countSchema.optional().describe('Without `ids`: so many of the first dead letters. Default 100.'),
});

export const enqueuedSchema = z.object({
  revision: z
    .int()
    .min(1)
    .describe('The revision at which the messages were added; for a duplicate, the first message.'),
  messages: z.array(
    z.object({
      id: z.string().describe('For a duplicate: the id of the first message.'),
      is_duplicate: z
        .boolean()
        .describe('The queue has already accepted this deduplication id, and nothing was added.'),
    }),
  ),
});

const messageSchema = z.object({
  id: z.string(),
  body: jsonTextSchema.describe('The JSON that was enqueued.'),
  priority: z.int(),
  group: z.string().optional(),
  attempts: z.int().describe('Its deliveries so far, including this one.'),
  max_attempts: z.int(),
  enqueued_at_ms: z.int().describe('Milliseconds since 1970.'),
  error: z.string().optional().describe('Why the last failed attempt has failed.'),
  schedule: z.string().optional().describe('The name of the schedule that has enqueued it.'),
  scheduled_at_ms: z.int().optional().describe('With `schedule`: the time of its occurrence.'),
});

export const receivedSchema = z.object({
  messages: z.array(
    messageSchema.extend({
      receipt: receiptSchema,
      runs_alone: z
        .boolean()
        .optional()
        .describe(
          'Earlier deliveries have timed out, so the message may crash its worker. Process no other one at the same time.',
        ),
      valid_for_ms: z
        .int()
        .describe(
          'The message is not delivered again for at least so many milliseconds from the moment when the request was sent.',
        ),
    }),
  ),
});
export const retriedSchema = z.object({
  is_dead: z.boolean().describe('The message has become a dead letter.'),
});
export const selectedSchema = z.object({ ids: z.array(z.string()) });

export const statsSchema = z.object({
  waiting: z.int().describe('The sum of `ready`, `delayed` and `blocked`.'),
  ready: z.int().describe('Messages that a receiver would get now.'),
  delayed: z.int().describe('Messages whose delay or back-off has not passed.'),
  blocked: z
    .int()
    .describe(
      'Messages behind another one of their group, and for a moment, new ones with a delay or a group.',
    ),
  in_flight: z.int().describe('Messages that were delivered, and neither acknowledged nor returned yet.'),
  dead: z.int(),
  oldest_age_ms: z
    .int()
    .optional()
    .describe('The time since the oldest ready message became due; absent if none is ready.'),
});

const stateSchema = z.enum(MESSAGE_STATES);

export const listMessagesSchema = z.strictObject({
  state: stateSchema.describe('The state of the messages.'),
  cursor: z.string().min(1).max(512).optional().describe('From the previous page.'),
  limit: integerText(countSchema).optional().describe('The most messages. Default 100.'),
});

export const messagePageSchema = z.object({
  messages: z.array(
    messageSchema.extend({
      due_at_ms: z
        .int()
        .optional()
        .describe('When it becomes or became due, or when its visibility timeout ends.'),
    }),
  ),
  cursor: z
    .string()
    .optional()
    .describe('Absent after the last page. A page with a cursor can be short or empty.'),
});

export const listQueuesSchema = z.strictObject({
  prefix: z
    .string()
    .max(255)
    .optional()
    .describe('Only names that begin with this. It needs the right to read this prefix.'),
  after: nameSchema.optional().describe('`next` of the previous page.'),
  limit: integerText(countSchema).optional().describe('The most names. Default 100.'),
});

export const namesSchema = z.object({
  names: z.array(z.string()),
  next: z.string().optional().describe('Absent after the last page.'),
});

export const cancelSchema = z.strictObject({ id: idSchema });
export const rescheduleSchema = cancelSchema.extend({
  delay_ms: z.int().min(0).max(DELAY_MS_MAX).describe('Until it is due, counted from now.'),
});

export const changedSchema = z.object({
  is_changed: z.boolean().describe('False unless the message was ready, delayed or blocked.'),
  state: stateSchema
    .optional()
    .describe('Its state before the request; absent if the queue did not have it.'),
});

export const replaceSchema = newMessageSchema.extend({
  deduplication_id: nameSchema.describe('Identifies the message to replace.'),
});

export const replacedSchema = z.object({
  id: z.string().describe('The id of the new message.'),
  replaced_id: z.string().optional().describe('Absent if no message with this deduplication id was waiting.'),
});

export const purgedSchema = z.object({
  purged: z.int().describe('The messages that this request has removed.'),
  is_complete: z.boolean().describe('False if the request has to be repeated.'),
});
