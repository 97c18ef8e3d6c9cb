import { isApiKeyId } from '@holdfast/catalog';
import { digestToken } from '@holdfast/http';
import type { Clock } from '@holdfast/io';
import { z } from 'zod';
import type { ApiKeyRing } from './api-keys/api-key-ring.ts';
import { newRootCaller } from './authenticator.ts';
import type { CertificateGrants } from './certificates/certificate-grants.ts';
import { AccessDenied } from './grants/access-denied.ts';
import { Caller } from './grants/caller.ts';
import { limitsSchema, storedGrantSchema, toGrant } from './grants/principal.ts';
import type { RestoredKeyspaces } from './grants/restored-keyspaces.ts';
import type { TemporaryTokens } from './temporary/temporary-tokens.ts';

const JWT_PREFIX = 'jwt:';

/** An `Owner`, with what identifies its credential if the id does not. It contains no secret. */
export const storedOwnerSchema = z.object({
  id: z.string(),
  tenant: z.string(),
  isAdministrator: z.boolean().optional(),
  /** Of a session, a certificate or a JWT. The expiry of an API key is in its own record. */
  expiresAtMs: z.number().optional(),
  session: z.string().optional(),
  authority: z.string().optional(),
  /** Of a JWT, because the cluster has no other record of them. */
  claims: z.object({ grants: z.array(storedGrantSchema), limits: limitsSchema }).optional(),
});
export type StoredOwner = z.output<typeof storedOwnerSchema>;

/** The caller as the owner of work that ends with its credential. @throws HoldfastError `HF_FORBIDDEN` for a temporary token */
export function toStoredOwner({ owner, principal }: Caller): StoredOwner {
  const { id, isTemporary, session, authority, expiresAtMs, limits } = principal;
  // It has the id of its parent, so its work would get the rights of the parent.
  if (isTemporary === true && session === undefined)
    throw new AccessDenied(
      'HF_FORBIDDEN',
      {},
      'A temporary token cannot start or retry a job. Use an API key.',
    );
  if (isApiKeyId(id)) return owner;
  if (!id.startsWith(JWT_PREFIX)) return { ...owner, expiresAtMs, session, authority };
  const grants = principal.grants.map(({ role, keyspace, keyspaceId, start }) => ({
    role,
    keyspace,
    keyspaceId,
    prefix: Buffer.from(start).toString(),
  }));
  return { ...owner, expiresAtMs, claims: { grants, limits } };
}

interface OwnersParts {
  readonly ring: Pick<ApiKeyRing, 'find' | 'findCaller'>;
  readonly tokens: Pick<TemporaryTokens, 'findSession'>;
  readonly certificates: Pick<CertificateGrants, 'findPrincipal'>;
  readonly restored: Pick<RestoredKeyspaces, 'follow'>;
  /** The caller of all requests, while authentication is disabled. */
  readonly anonymous: Caller | undefined;
  readonly clock: Pick<Clock, 'wallMs'>;
}

/** Authenticates work that has outlived its request (ADR 0145). */
export class Owners {
  readonly #parts: OwnersParts;

  constructor(parts: OwnersParts) {
    this.#parts = parts;
  }

  /**
   * The caller that a request with the credential of the owner would have now.
   *
   * @returns undefined if the credential was revoked, has expired or has signed out
   * @throws HoldfastError if that cannot be checked at the moment
   */
  async findCaller(owner: StoredOwner): Promise<Caller | undefined> {
    const { clock, restored } = this.#parts;
    if (owner.expiresAtMs !== undefined && clock.wallMs() >= owner.expiresAtMs) return undefined;
    const caller = await this.#find(owner);
    return caller && restored.follow(caller);
  }

  /** Whether an owner is an API key that was revoked or has expired. @throws HoldfastError if that cannot be checked at the moment */
  async isEndedKey({ id }: Pick<StoredOwner, 'id'>): Promise<boolean> {
    return isApiKeyId(id) && (await this.#parts.ring.findCaller(id)) === undefined;
  }

  /** The caller of a valid API key. @param acceptsId its id is enough, instead of the whole key */
  async findApiKey(key: string, acceptsId: boolean): Promise<Caller | undefined> {
    const { ring, restored } = this.#parts;
    const caller = await (acceptsId && isApiKeyId(key)
      ? ring.findCaller(key)
      : ring.find(key, digestToken(key)));
    return caller && restored.follow(caller);
  }

  async #find({
    id,
    tenant,
    expiresAtMs,
    session,
    authority,
    claims,
  }: StoredOwner): Promise<Caller | undefined> {
    const { ring, tokens, certificates, anonymous } = this.#parts;
    if (id === 'root') return newRootCaller();
    if (isApiKeyId(id)) return ring.findCaller(id);
    if (session !== undefined) return tokens.findSession(session);
    if (authority !== undefined) {
      const principal = certificates.findPrincipal(id, authority);
      return principal && new Caller({ ...principal, authority, expiresAtMs });
    }
    if (id.startsWith(JWT_PREFIX) && expiresAtMs !== undefined) {
      const { grants = [], limits = {} } = claims ?? {};
      return new Caller({ id, tenant, expiresAtMs, limits, grants: grants.map(toGrant) });
    }
    return id === anonymous?.principal.id ? anonymous : undefined;
  }
}
