import type { TokenDigest } from '@holdfast/http';
import { HoldfastError } from '@holdfast/wire';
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
/** How long a replaced secret of an API key stays valid, in seconds: 30 days. */
export const API_KEY_OVERLAP_SECONDS_MAX = 2_592_000;
/** Secrets of one API key that are valid at the same time. */
export const API_KEY_SECRETS_MAX = 4;

/** The body of `POST /v1/api-keys`. */
export const newApiKeySchema = z.strictObject({
  name: z.string().max(NAME_LENGTH_MAX).default('').describe('For people.'),
  tenant: tenantSchema.describe('Whom usage and idempotency keys belong to.'),
  grants: z.array(grantSchema).max(GRANTS_MAX).describe('What the key may do; nothing without any.'),
  limits: limitsSchema.default({}),
  expiresInSeconds: z.int().min(1).max(LIFE_SECONDS_MAX).optional().describe('Default: never.'),
});
export type NewApiKey = z.output<typeof newApiKeySchema>;

/** The body of `POST /v1/api-keys/{id}/rotations`. */
export const rotationSchema = z.strictObject({
  overlapSeconds: z
    .int()
    .min(0)
    .max(API_KEY_OVERLAP_SECONDS_MAX)
    .default(86_400)
    .describe('The earlier secrets stay valid for at most so long. 0 ends them.'),
  expiresInSeconds: newApiKeySchema.shape.expiresInSeconds.describe(
    'Default: the new secret is valid for as long as the previous one was when it was issued.',
  ),
});
export type Rotation = z.output<typeof rotationSchema>;

/** The stored record of a key, without the key itself. */
export const apiKeyRecordSchema = z.object({
  id: z.string(),
  name: z.string(),
  tenant: z.string(),
  grants: z.array(storedGrantSchema),
  limits: limitsSchema,
  /** SHA-256 of the whole key, hexadecimal. */
  digest: z.string().length(64),
  /** The secrets that rotations have replaced, and the ends of their overlaps. */
  replaced: z.array(z.object({ digest: z.string().length(64), endsAtMs: z.number() })).optional(),
  rotatedAtMs: z.number().optional(),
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

/**
 * The record with a new secret and a new expiry. It keeps all earlier secrets for the overlap, so that a rotation whose response was lost
 * can be repeated, but none beyond its own expiry.
 *
 * @throws HoldfastError `HF_CONFLICT` if the key has ended, or would have too many secrets
 */
export function rotateRecord(
  record: ApiKeyRecord,
  digest: TokenDigest,
  { overlapSeconds, expiresInSeconds }: Rotation,
  nowMs: number,
): ApiKeyRecord {
  const conflict = (detail: string): HoldfastError =>
    new HoldfastError('HF_CONFLICT', { detail, retryable: false });
  if (!isUsable(record, nowMs)) throw conflict('the key was revoked or has expired');
  const { expiresAtMs: endsAtMs = Infinity, rotatedAtMs: issuedAtMs = record.createdAtMs } = record;
  const lifeMs = expiresInSeconds === undefined ? endsAtMs - issuedAtMs : expiresInSeconds * 1000;
  const replaced = [{ digest: record.digest, endsAtMs }, ...(record.replaced ?? [])]
    .map((secret) => ({ ...secret, endsAtMs: Math.min(secret.endsAtMs, nowMs + overlapSeconds * 1000) }))
    .filter(({ endsAtMs }) => endsAtMs > nowMs);
  if (replaced.length >= API_KEY_SECRETS_MAX)
    throw conflict(
      `a key has at most ${API_KEY_SECRETS_MAX} valid secrets; wait until one expires, or end the earlier ones with an overlap of 0`,
    );
  const expiry = lifeMs === Infinity ? {} : { expiresAtMs: nowMs + lifeMs };
  return { ...record, digest: digest.toString('hex'), replaced, rotatedAtMs: nowMs, ...expiry };
}

export function isUsable({ revokedAtMs, expiresAtMs }: ApiKeyRecord, nowMs: number): boolean {
  return revokedAtMs === undefined && (expiresAtMs === undefined || nowMs < expiresAtMs);
}

export function toPrincipal({ id, tenant, grants, limits, expiresAtMs }: ApiKeyRecord): Principal {
  return { id, tenant: tenantOfApiKey(tenant), grants: grants.map(toGrant), limits, expiresAtMs };
}

/** The visible part of a record, without its digest. @param ended for each grant, whether its keyspace has been deleted */
export function describeApiKey(
  record: ApiKeyRecord,
  nowMs: number,
  usedAtMs?: number,
  ended: readonly boolean[] = [],
): Record<string, unknown> {
  const { id, name, tenant, grants, limits, createdAtMs, expiresAtMs, revokedAtMs } = record;
  const overlapEndsAtMs = Math.max(...(record.replaced ?? []).map(({ endsAtMs }) => endsAtMs));
  const state = revokedAtMs !== undefined ? 'revoked' : isUsable(record, nowMs) ? 'active' : 'expired';
  return {
    id,
    prefix: `hf_${id}_`,
    name,
    tenant,
    state,
    grants: grants.map(({ role, keyspace, prefix }, i) => ({
      role,
      keyspace,
      prefix,
      ...(ended[i] && { ended: true }),
    })),
    limits,
    created_at: isoTime(createdAtMs),
    ...(record.createdBy === undefined ? {} : { created_by: record.createdBy }),
    ...(usedAtMs === undefined ? {} : { last_used_at: isoTime(usedAtMs) }),
    ...(expiresAtMs === undefined ? {} : { expires_at: isoTime(expiresAtMs) }),
    ...(record.rotatedAtMs === undefined ? {} : { rotated_at: isoTime(record.rotatedAtMs) }),
    ...(state === 'active' && overlapEndsAtMs > nowMs && { overlap_ends_at: isoTime(overlapEndsAtMs) }),
    ...(revokedAtMs === undefined ? {} : { revoked_at: isoTime(revokedAtMs) }),
  };
}

function isoTime(ms: number): string {
  return new Date(ms).toISOString();
}
