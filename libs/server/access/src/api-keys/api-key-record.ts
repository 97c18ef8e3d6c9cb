import type { TokenDigest } from '@holdfast/http';
import { z } from 'zod';
import {
  GRANTS_MAX,
  toGrant,
  grantSchema,
  limitsSchema,
  storedGrantSchema,
  type Principal,
  tenantOfApiKey,
  tenantSchema,
} from '../grants/principal.ts';

/** Longest validity of a key in seconds: ten years. */
const LIFE_SECONDS_MAX = 315_360_000;
const NAME_LENGTH_MAX = 128;

/** The body of `POST /v1/api-keys`. */
export const newApiKeySchema = z.strictObject({
  name: z.string().max(NAME_LENGTH_MAX).default('').describe('For people.'),
  tenant: tenantSchema.describe('Whom usage and idempotency keys belong to.'),
  grants: z.array(grantSchema).max(GRANTS_MAX).describe('What the key may do; nothing without any.'),
  limits: limitsSchema.default({}),
  expiresInSeconds: z.int().min(1).max(LIFE_SECONDS_MAX).optional().describe('Default: never.'),
});
export type NewApiKey = z.output<typeof newApiKeySchema>;

/** The stored record of a key, without the key itself. */
export const apiKeyRecordSchema = z.object({
  id: z.string(),
  name: z.string(),
  tenant: z.string(),
  grants: z.array(storedGrantSchema),
  limits: limitsSchema,
  /** SHA-256 of the whole key, hexadecimal. */
  digest: z.string().length(64),
  createdAtMs: z.number(),
  /** The id of the principal, if one has created the key. */
  createdBy: z.string().optional(),
  /** By the wall clocks of the gateways. */
  expiresAtMs: z.number().optional(),
  revokedAtMs: z.number().optional(),
});
export type ApiKeyRecord = z.output<typeof apiKeyRecordSchema>;

export function newRecord(id: string, digest: TokenDigest, asked: NewApiKey, nowMs: number): ApiKeyRecord {
  const { expiresInSeconds, ...rest } = asked;
  return {
    id,
    ...rest,
    digest: digest.toString('hex'),
    createdAtMs: nowMs,
    ...(expiresInSeconds === undefined ? {} : { expiresAtMs: nowMs + expiresInSeconds * 1000 }),
  };
}

export function isUsable({ revokedAtMs, expiresAtMs }: ApiKeyRecord, nowMs: number): boolean {
  return revokedAtMs === undefined && (expiresAtMs === undefined || nowMs < expiresAtMs);
}

export function toPrincipal({ id, tenant, grants, limits, expiresAtMs }: ApiKeyRecord): Principal {
  return { id, tenant: tenantOfApiKey(tenant), grants: grants.map(toGrant), limits, expiresAtMs };
}

/** The visible part of a record, without its digest. */
export function describeApiKey(
  record: ApiKeyRecord,
  nowMs: number,
  usedAtMs?: number,
): Record<string, unknown> {
  const { id, name, tenant, grants, limits, createdAtMs, expiresAtMs, revokedAtMs } = record;
  const state = revokedAtMs !== undefined ? 'revoked' : isUsable(record, nowMs) ? 'active' : 'expired';
  return {
    id,
    prefix: `hf_${id}_`,
    name,
    tenant,
    state,
    grants: grants.map(({ role, keyspace, prefix }) => ({ role, keyspace, prefix })),
    limits,
    created_at: isoTime(createdAtMs),
    ...(record.createdBy === undefined ? {} : { created_by: record.createdBy }),
    ...(usedAtMs === undefined ? {} : { last_used_at: isoTime(usedAtMs) }),
    ...(expiresAtMs === undefined ? {} : { expires_at: isoTime(expiresAtMs) }),
    ...(revokedAtMs === undefined ? {} : { revoked_at: isoTime(revokedAtMs) }),
  };
}

function isoTime(ms: number): string {
  return new Date(ms).toISOString();
}
