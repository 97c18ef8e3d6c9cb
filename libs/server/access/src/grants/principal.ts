import { type KeyspaceId, keyspaceId, prefixEnd, utf8 } from '@holdfast/io';
import { KEY_BYTES_MAX, KEYSPACE_NAME_BYTES_MAX } from '@holdfast/wire';
import { z } from 'zod';

/** Each role includes the previous ones. `monitor` shows the state of the cluster, but no key and no value. */
export const ROLES = ['monitor', 'read', 'write', 'admin'] as const;
export type Role = (typeof ROLES)[number];

/** After a prefix: all keyspaces whose names begin with it. */
export const ANY_NAME = '*';
/** In place of a keyspace: the cluster itself. No keyspace can have this name. */
export const CLUSTER = '*';

/** Most grants of one principal. */
export const GRANTS_MAX = 64;
const PER_SECOND_MAX = 1e9;
const WATCHERS_MAX = 1e6;

/** A role for the keys of a keyspace with a prefix. */
export interface Grant {
  readonly role: Role;
  /** A name, or a prefix followed by `*`; `*` alone is every keyspace and the cluster itself. */
  readonly keyspace: string;
  /** The keyspace that had the name when the grant was created; undefined: any keyspace with that name. */
  readonly keyspaceId?: KeyspaceId | undefined;
  /** After restores have replaced that keyspace, `keyspaceId` is its present id, and this is the one that the grant had first. */
  readonly firstKeyspaceId?: KeyspaceId | undefined;
  /** First key of the grant; empty = the whole keyspace. */
  readonly start: Uint8Array;
  /** Key after the last one; empty = to the end of the keyspace. */
  readonly end: Uint8Array;
}

/** The limits of a principal; absent = unlimited. Each gateway counts separately. */
export interface Limits {
  /** Each operation of a request counts as one. */
  readonly requestsPerSecond?: number | undefined;
  /** The bytes of requests and responses in total, and separately those that writes store. */
  readonly bytesPerSecond?: number | undefined;
  /** Concurrent watches. */
  readonly watchers?: number | undefined;
}

/** The authenticated origin of a request. */
export interface Principal {
  /** `root`, the id of an API key, the subject of a JWT, or the name of a client certificate. */
  readonly id: string;
  /** Owner of usage and idempotency keys; unique across all kinds of tokens. */
  readonly tenant: string;
  readonly grants: readonly Grant[];
  readonly limits: Limits;
  /** Expiry of its token by the wall clocks of the gateways; absent: never. */
  readonly expiresAtMs?: number | undefined;
  /** With a client certificate: the SHA-256 fingerprint of its root authority. */
  readonly authority?: string;
  /** With a session of the console: the public id of its token. */
  readonly session?: string | undefined;
  /** Its token is a temporary one, created by another principal. */
  readonly isTemporary?: boolean;
}

const fits = (bytesMax: number) => (text: string) => utf8(text).length <= bytesMax;

/** A grant as JSON: `{ "role": "write", "keyspace": "users", "prefix": "acme/" }`. */
export const grantSchema = z.strictObject({
  role: z
    .enum(ROLES)
    .describe('Each role includes those before it: monitor (no keys or values), read, write, admin.'),
  keyspace: z
    .string()
    .min(1)
    .refine(fits(KEYSPACE_NAME_BYTES_MAX), 'too long')
    .regex(/^[^*]*\*?$/, '* stands at the end, if anywhere')
    .describe('A name, or the beginning of names with * behind it.'),
  prefix: z
    .string()
    .refine((text) => text.isWellFormed(), 'a lone surrogate')
    .refine(fits(KEY_BYTES_MAX), 'too long')
    .default('')
    .describe('Only keys that begin with this.'),
});
export type GrantJson = z.output<typeof grantSchema>;

/** The additional members of a stored grant. */
export const storedGrantSchema = grantSchema.extend({ keyspaceId: z.int().optional() });
export type StoredGrant = z.output<typeof storedGrantSchema>;

export const limitsSchema = z.strictObject({
  requestsPerSecond: z.number().positive().max(PER_SECOND_MAX).optional(),
  bytesPerSecond: z.number().positive().max(PER_SECOND_MAX).optional(),
  watchers: z.int().min(0).max(WATCHERS_MAX).optional(),
});

/** The name of a tenant in an API key or a JWT. */
export const tenantSchema = z
  .string()
  .regex(
    /^[\x21-\x2e\x30-\x7e]{1,128}$/,
    'a tenant has 1 to 128 printable ASCII characters, no space and no slash',
  );
/** A tenant in a {@link Principal}: the name, possibly with a prefix for its kind. */
export const knownTenantSchema = z.string().regex(/^[\x21-\x2e\x30-\x7e]{1,132}$/, 'not a tenant');

/** The tenant of the root key. */
export const ROOT_TENANT = 'root';
/** The tenant of all requests when authentication is disabled. */
export const ANONYMOUS_TENANT = 'anonymous';
/** Before the common name of a client certificate, in the id and the tenant of its principal. */
export const CERTIFICATE_PREFIX = 'cert:';
/** Names that would be the tenant of something other than an API key. */
const TAKEN = new RegExp(`^(?:${ROOT_TENANT}$|${ANONYMOUS_TENANT}$|jwt:|oidc:|key:|${CERTIFICATE_PREFIX})`);

/**
 * The tenant of API keys with this name. Administrators choose these names, and identity providers choose those of
 * JWTs, so equal names must result in different tenants.
 */
export function tenantOfApiKey(name: string): string {
  return TAKEN.test(name) ? `key:${name}` : name;
}

/** The tenant of JWTs with this name. */
export function tenantOfJwt(name: string): string {
  return `jwt:${name}`;
}

export function toGrant({ role, keyspace, prefix, keyspaceId: id }: StoredGrant): Grant {
  const start = utf8(prefix);
  const end = prefixEnd(start) ?? new Uint8Array(0);
  return { role, keyspace, start, end, ...(id === undefined ? {} : { keyspaceId: keyspaceId(id) }) };
}

/** All rights everywhere. */
export const FULL_GRANT: Grant = toGrant({ role: 'admin', keyspace: CLUSTER, prefix: '' });
