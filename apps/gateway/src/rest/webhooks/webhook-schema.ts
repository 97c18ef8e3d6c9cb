import { ownerKeySchema } from '@holdfast/access';
import {
  WEBHOOK_CONCURRENCY_MAX,
  WEBHOOK_FORMATS,
  WEBHOOK_OVERLAP_MS_MAX,
  WEBHOOK_TIMEOUT_MS_MAX,
  WEBHOOK_URL_CHARS_MAX,
} from '@holdfast/webhooks';
import { z } from 'zod';
import { ownerSchema, versionSchema } from '../coordination/coordination-schema.ts';

const storedSchema = z.strictObject({
  url: z
    .string()
    .max(WEBHOOK_URL_CHARS_MAX)
    .describe('Gets a POST request for each message. It must be on the allow-list of the gateways.'),
  format: z
    .enum(WEBHOOK_FORMATS)
    .default('plain')
    .describe('`plain` sends the body of the message, and `cloudevents` a structured CloudEvent with it.'),
  timeout_ms: z
    .int()
    .min(100)
    .max(WEBHOOK_TIMEOUT_MS_MAX)
    .default(15_000)
    .describe('The time limit of one request.'),
  concurrency: z
    .int()
    .min(1)
    .max(WEBHOOK_CONCURRENCY_MAX)
    .default(4)
    .describe('Requests that each gateway sends at the same time.'),
  paused: z.boolean().default(false).describe('Nothing is sent, and the messages wait in the queue.'),
});

export const settingsSchema = storedSchema.extend({ owner_key: ownerKeySchema });

export const rotateSchema = z.strictObject({
  overlap_ms: z
    .int()
    .min(0)
    .max(WEBHOOK_OVERLAP_MS_MAX)
    .default(86_400_000)
    .describe('For at most so long, requests are also signed with the earlier secrets. 0 revokes them.'),
});

export const webhookSchema = z.object({
  keyspace: z.string(),
  queue: z.string(),
  version: versionSchema,
  owner: ownerSchema.describe('Who has set it last.'),
  ...storedSchema.shape,
  pause_reason: z
    .string()
    .optional()
    .describe('Present while it is paused because the API key of its owner has ended.'),
  overlap_ends_at_ms: z
    .int()
    .optional()
    .describe('When the last of the earlier secrets expires; absent if only the current one is valid.'),
});

const secretSchema = z.string().describe('The new signing secret. No other request returns it.');

export const setSchema = webhookSchema.extend({ secret: secretSchema.optional() });
export const rotatedSchema = webhookSchema.extend({ secret: secretSchema });
export const webhooksSchema = z.object({ webhooks: z.array(webhookSchema) });
