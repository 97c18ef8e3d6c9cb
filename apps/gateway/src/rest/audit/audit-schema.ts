import {
  ACTOR_TYPES,
  AUDIT_OUTCOMES,
  AUDIT_RETENTION_DAYS_MAX,
  type AuditRecord,
  DATA_ACCESS_LEVELS,
} from '@holdfast/audit';
import { type Json, toJsonSchema } from '@holdfast/http/openapi';
import { KEYSPACE_NAME_BYTES_MAX } from '@holdfast/wire';
import { z } from 'zod';

/** Most records of one page. */
const PAGE_MAX = 1000;

const filter = z.string().min(1).max(512).optional();
const moment = z.iso.datetime({ offset: true }).optional();

// oapi-codegen names a constant after each value by default, and `Client` is already the name of its client.
const actorTypeSchema = z
  .enum(ACTOR_TYPES)
  .meta({ 'x-enumNames': ACTOR_TYPES.map((type) => `actor_${type}`) });

export const auditQuerySchema = z.object({
  order: z.enum(['asc', 'desc']).default('asc').describe('`asc`: the oldest record first.'),
  limit: z.coerce.number().int().min(1).max(PAGE_MAX).default(100).describe('Most records of the page.'),
  cursor: z.coerce
    .number()
    .int()
    .min(0)
    .optional()
    .describe('`cursor` of the previous page. It is a sequence number, after which the page begins.'),
  since: moment.describe('Only events at or after this time.'),
  until: moment.describe('Only events before this time.'),
  actor: filter.describe('Only events of the actor with this id.'),
  action: filter.describe(
    'Only this action, such as `keyspace.delete`, or all of a kind, such as `keyspace`.',
  ),
  outcome: z.enum(AUDIT_OUTCOMES).optional().describe('Only events with this outcome.'),
  keyspace: filter.describe('Only records that name this keyspace.'),
  resource: filter.describe('Only changes of the object with this name or id.'),
  request_id: filter.describe('Only events of this request.'),
});

const retentionDays = z.int().min(1).max(AUDIT_RETENTION_DAYS_MAX).describe('Older records are removed.');
const dataAccess = z.record(
  z
    .string()
    .max(KEYSPACE_NAME_BYTES_MAX)
    .regex(/^[A-Za-z0-9][A-Za-z0-9._-]*$/, 'not the name of a keyspace'),
  z.enum(DATA_ACCESS_LEVELS),
);

export const settingsChangeSchema = z.strictObject({
  retention_days: retentionDays.optional(),
  data_access: dataAccess
    .optional()
    .describe('Which accesses are recorded, by the name of the keyspace. Other keyspaces keep their level.'),
});

const optionalText = z.string().optional();
const link = z.object({ sequence: z.int(), hash: z.string().describe('SHA-256, hexadecimal.') });
const record = link.extend({
  previous_hash: z.string(),
  time: z.iso.datetime(),
  revision: z.int().describe('For a change, the revision at which it was committed.'),
  action: z.string(),
  outcome: z.enum(AUDIT_OUTCOMES),
  actor: z.object({
    type: actorTypeSchema,
    id: optionalText,
    tenant: optionalText,
    temporary: z.literal(true).optional(),
  }),
  process: optionalText,
  address: optionalText,
  forwarded_for: optionalText.describe('From `X-Forwarded-For`, which any caller can send.'),
  route: optionalText,
  request_id: optionalText,
  job: optionalText,
  resource: optionalText,
  keyspace: optionalText,
  code: optionalText,
  details: z.record(z.string(), z.unknown()).optional(),
  count: z.int().optional().describe('Of a summary: the number of events from `time` to `last_time`.'),
  last_time: z.iso.datetime().optional(),
}) satisfies z.ZodType<AuditRecord>;

export const AUDIT_SCHEMAS: Readonly<Record<string, Json>> = {
  AuditRecord: toJsonSchema(record, 'output'),
  AuditHead: toJsonSchema(link, 'output'),
  AuditSettings: toJsonSchema(z.object({ retention_days: retentionDays, data_access: dataAccess }), 'output'),
};
