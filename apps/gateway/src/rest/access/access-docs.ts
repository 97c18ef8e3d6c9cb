import { newApiKeySchema, newTokenSchema, USAGE_FIELDS } from '@holdfast/access';
import { type Json, toJsonSchema, text } from '@holdfast/http/openapi';

export const TIME: Json = { type: 'string', format: 'date-time' };
export const DAY: Json = { type: 'string', format: 'date' };
const { grants: GRANTS, limits: LIMITS } = (
  toJsonSchema(newApiKeySchema, 'output') as {
    properties: { grants: { items: { properties: Json } }; limits: Json };
  }
).properties;
const GRANT = GRANTS.items;
const ENDED: Json = { type: 'boolean', description: 'Its keyspace was deleted, so it allows nothing.' };
export const TOKEN_GRANTS = toJsonSchema(newTokenSchema.shape.grants, 'output');

const API_KEY: Json = {
  type: 'object',
  description: 'An API key without its secret.',
  required: ['id', 'prefix', 'name', 'tenant', 'state', 'grants', 'limits', 'created_at'],
  properties: {
    id: text,
    prefix: { type: 'string', description: 'How the key begins; no secret.' },
    name: text,
    tenant: text,
    state: { type: 'string', enum: ['active', 'expired', 'revoked'] },
    suspended: { type: 'boolean', description: 'True for an active key that a recovery has suspended.' },
    grants: { ...GRANTS, items: { ...GRANT, properties: { ...GRANT.properties, ended: ENDED } } },
    limits: LIMITS,
    created_at: TIME,
    created_by: { type: 'string', description: 'The id of the principal that has created the key.' },
    last_used_at: {
      ...TIME,
      description: 'Accurate to about a minute. Absent if the key has not been used.',
    },
    expires_at: TIME,
    revoked_at: TIME,
    rotated_at: TIME,
    overlap_ends_at: { ...TIME, description: 'When the last of its earlier secrets expires.' },
  },
};

const owned = (description: string): Json => ({
  type: 'array',
  description,
  items: { type: 'object', required: ['name'], properties: { keyspace: text, name: text } },
});

export const OWNED_RESOURCES: Json = {
  type: 'object',
  required: ['schedules', 'feeds', 'streams', 'webhooks'],
  properties: {
    schedules: owned('They have stopped. Those of jobs have no keyspace.'),
    feeds: owned('They are paused until they get another owner.'),
    streams: owned('Streams of DynamoDB, by their labels. They continue.'),
    webhooks: owned('By the names of their queues. They are paused until they get another owner.'),
  },
};

const COUNTS: Json = Object.fromEntries(USAGE_FIELDS.map((field) => [field, { type: 'integer' }]));

export const ACCESS_SCHEMAS: Readonly<Record<string, Json>> = {
  ApiKey: API_KEY,
  UsageCounts: { type: 'object', required: [...USAGE_FIELDS], properties: COUNTS },
  UsageOfDay: { type: 'object', required: ['day', ...USAGE_FIELDS], properties: { day: DAY, ...COUNTS } },
};
