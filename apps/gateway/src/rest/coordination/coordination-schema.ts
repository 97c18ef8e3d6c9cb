import {
  ATTEMPTS_MAX,
  BACKOFF_MS_MAX,
  DELAY_MS_MAX,
  LEASE_TTL_MS_MAX,
  LEASE_TTL_MS_MIN,
  NAME_BYTES_MAX,
  PRIORITY_MAX,
  WAIT_MS_MAX,
} from '@holdfast/coordination';
import { RawJson } from '@holdfast/json';
import { KEYSPACE_NAME_BYTES_MAX } from '@holdfast/wire';
import { z } from 'zod';

/** The library checks the bytes of a name. */
export const nameSchema = z.string().min(1).max(NAME_BYTES_MAX);
export const keyspaceSchema = z.string().min(1).max(KEYSPACE_NAME_BYTES_MAX);
export const leaseIdSchema = z.int().min(1);
export const tokenSchema = z.int().min(1).describe('The fencing token of a grant.');
export const leaseTtlSchema = z.int().min(LEASE_TTL_MS_MIN).max(LEASE_TTL_MS_MAX);
export const waitSchema = z.int().min(0).max(WAIT_MS_MAX);
export const receiptSchema = z.string().min(1).max(1024).describe('Names one delivery of a message.');
export const jsonTextSchema = z.instanceof(RawJson, { error: 'is required' });
export const emptySchema = z.strictObject({});

export const fenceSchema = z
  .strictObject({
    keyspace: keyspaceSchema.optional().describe('Default: that of the write; in a transaction, `default`.'),
    name: nameSchema.describe('The name of the lock.'),
    is_election: z.boolean().optional().describe('The name is that of an election.'),
    token: tokenSchema,
  })
  .meta({ title: 'Fence' });

export const newMessageSchema = z.strictObject({
  body: jsonTextSchema.describe('Any JSON. The bodies for one queue have at most 256 KiB together.'),
  delay_ms: z.int().min(0).max(DELAY_MS_MAX).optional().describe('Until the first delivery. Default 0.'),
  priority: z
    .int()
    .min(0)
    .max(PRIORITY_MAX)
    .optional()
    .describe('Higher ones are delivered first. Default 0.'),
  group: nameSchema.optional().describe('Messages of one group are delivered one at a time, in order.'),
  deduplication_id: nameSchema
    .optional()
    .describe('The queue accepts one message with this id within `deduplication_ms`.'),
  deduplication_ms: z.int().min(1).max(DELAY_MS_MAX).optional().describe('Default: five minutes.'),
  max_attempts: z
    .int()
    .min(1)
    .max(ATTEMPTS_MAX)
    .optional()
    .describe('After so many deliveries, the message becomes a dead letter. Default 10.'),
  backoff_ms: z
    .int()
    .min(0)
    .max(BACKOFF_MS_MAX)
    .optional()
    .describe('The delay of the first retry, which doubles with each further one. Default 1,000.'),
});

/** An integer in a path or a query. */
export function integerText<S extends z.ZodInt>(schema: S) {
  return z.preprocess(
    (text) => (typeof text === 'string' && /^\d{1,16}$/.test(text) ? Number(text) : text),
    schema,
  );
}

export const ownerSchema = z.object({
  id: z.string().describe('The id of an API key, `root`, or the name of another principal.'),
  tenant: z.string(),
});

export const versionSchema = z.int().optional().describe('Changes with its definition and its owner.');
