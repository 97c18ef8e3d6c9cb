import { createHmac, randomBytes } from 'node:crypto';
import { z } from 'zod';
import { GRANTS_MAX, grantSchema, limitsSchema, storedGrantSchema } from '../grants/principal.ts';

/** Longest validity of a temporary token in seconds. */
const TOKEN_SECONDS_MAX = 3600;
const TOKEN_SECONDS_DEFAULT = 300;

const TOKEN = /^hf[ts]_([0-9a-f]{16})_[A-Za-z0-9_-]{43}$/;
const ID_BYTES = 8;
const SECRET_BYTES = 32;

/** Temporary tokens are for browsers and cannot have the role `admin`. */
const temporaryGrantSchema = grantSchema.extend({
  role: z.enum(['read', 'write']).describe('`write` includes `read`.'),
});

/** The body of `POST /v1/tokens`. */
export const newTokenSchema = z.strictObject({
  grants: z
    .array(temporaryGrantSchema)
    .min(1)
    .max(GRANTS_MAX)
    .describe('What the token may do; the caller must be allowed all of it.'),
  expiresInSeconds: z.int().min(1).max(TOKEN_SECONDS_MAX).default(TOKEN_SECONDS_DEFAULT),
});

/** The stored record of a temporary token. It never changes. */
export const tokenRecordSchema = z.object({
  /** SHA-256 of the whole token, hexadecimal. */
  digest: z.string().length(64),
  /** Id of the principal that created it, whose tenant and limits also apply to the token. */
  parent: z.string(),
  /** For tokens created with the root key: {@link rootProof}. */
  rootProof: z.string().optional(),
  /** Likewise, with the digest of the key. Version 0.1.0 knows only `rootProof`, which needs the key itself. */
  rootDigestProof: z.string().optional(),
  /** For tokens created with a client certificate: the SHA-256 fingerprint of its root authority. */
  authority: z.string().optional(),
  tenant: z.string(),
  limits: limitsSchema,
  grants: z.array(storedGrantSchema),
  /** By the wall clocks of the gateways. */
  expiresAtMs: z.number(),
});
export type TokenRecord = z.output<typeof tokenRecordSchema>;

/** The public part of a temporary token: `hft_<id>_<secret>`, or `hfs_…` for a session; undefined for any other token. */
export function temporaryTokenId(token: string): string | undefined {
  return TOKEN.exec(token)?.[1];
}

/** The digest of a token covers its prefix, so a session cannot pass for another token. */
export function isSessionToken(token: string): boolean {
  return token.startsWith('hfs_');
}

export function newTemporaryToken(isSession = false): { readonly id: string; readonly token: string } {
  const id = randomBytes(ID_BYTES).toString('hex');
  return {
    id,
    token: `${isSession ? 'hfs' : 'hft'}_${id}_${randomBytes(SECRET_BYTES).toString('base64url')}`,
  };
}

/** Binds a token to the root key that created it. The key cannot be derived from the result. */
export function rootProof(rootKey: string | Uint8Array, id: string): string {
  return createHmac('sha256', rootKey).update(id).digest('hex');
}
