import { LOCK_REQUESTS_MAX, LOCK_WAITERS_LISTED_MAX, NAME_BYTES_MAX } from '@holdfast/coordination';
import { z } from 'zod';
import {
  integerText,
  jsonTextSchema,
  leaseIdSchema,
  leaseTtlSchema,
  tokenSchema,
  waitSchema,
} from '../coordination/coordination-schema.ts';

const modeSchema = z.enum(['exclusive', 'shared', 'counting']);
const requestIdSchema = z.string().regex(/^[\w-]{1,64}$/);

export const campaignSchema = z.strictObject({
  lease: leaseIdSchema
    .optional()
    .describe('The request ends with this lease. Without one, it has a lease of its own.'),
  ttl_ms: leaseTtlSchema.optional().describe('Of its own lease; not with `lease`. Default 10,000.'),
  wait_ms: waitSchema.optional().describe('The longest wait. Default 0.'),
  request_id: requestIdSchema
    .optional()
    .describe(
      'Unique for each acquisition, like a UUID. A repetition with the same id continues the first request. With `wait_ms`, the request keeps its place after the wait, until it is released by this id, is repeated without `wait_ms`, or its lease ends.',
    ),
  value: jsonTextSchema.optional().describe('JSON of at most 4 KiB that describes the holder to others.'),
  holder: z
    .string()
    .min(1)
    .max(NAME_BYTES_MAX)
    .optional()
    .describe('A name for operators, such as the host and the process.'),
});

export const acquireSchema = campaignSchema.extend({
  mode: modeSchema
    .optional()
    .describe('Default `exclusive`. Holders of a `shared` lock exclude only other modes.'),
  permits: z
    .int()
    .min(1)
    .max(LOCK_REQUESTS_MAX)
    .optional()
    .describe('The most holders. Required with the mode `counting`, and only then.'),
});

export const renewSchema = z.strictObject({ token: tokenSchema });

export const releaseSchema = z.strictObject({
  token: tokenSchema.optional(),
  request_id: requestIdSchema
    .optional()
    .describe('In place of `token`. Also ends a request that still waits.'),
});

export const observeSchema = z.strictObject({
  known: integerText(z.int().min(0))
    .optional()
    .describe('Waits while this is the token of the first holder; 0: while there is none.'),
  wait_ms: integerText(waitSchema)
    .optional()
    .describe('The longest wait, after which the unchanged state is returned. Needs `known`.'),
});

export const lockGrantSchema = z.object({
  token: z.int().describe('The fencing token. It is greater than those of all earlier grants.'),
  valid_for_ms: z
    .int()
    .optional()
    .describe(
      'Nobody else gets the lock for so many milliseconds from the moment when the request was sent. Absent after an acquisition with `lease`.',
    ),
});

export const releasedSchema = z.object({
  released: z.boolean().describe('False if the request had already ended.'),
});

const requestSchema = z.object({
  token: z.int(),
  mode: modeSchema,
  holder: z.string().optional().describe('The name that it has given itself.'),
  principal: z
    .string()
    .optional()
    .describe(
      '`root`, the id of an API key, or the name of another principal. Absent for a client of the data nodes.',
    ),
  requested_at_ms: z
    .int()
    .optional()
    .describe('When it has asked for the lock, in milliseconds since 1970. Absent from gateways of 0.1.0.'),
});

export const lockStateSchema = z.object({
  holders: z
    .array(requestSchema.extend({ value: jsonTextSchema.optional() }))
    .describe('In the order of their tokens. An election has at most one, which is its leader.'),
  waiting: z.int().describe('The number of requests that wait.'),
  waiters: z
    .array(requestSchema)
    .optional()
    .describe(`The first ${LOCK_WAITERS_LISTED_MAX} of them, in their order. Absent if none waits.`),
});
