import { digestToken, sameDigest, type TokenDigest } from '@holdfast/http';
import { type Clock, LruMap } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import type { z } from 'zod';
import type { ApiKeyRing } from '../api-keys/api-key-ring.ts';
import type { KnownRootKey, RootKey, TokenSource } from '../authenticator.ts';
import type { CertificateGrants } from '../certificates/certificate-grants.ts';
import { boundGrants } from '../grants/bound-grants.ts';
import { Caller } from '../grants/caller.ts';
import { CERTIFICATE_PREFIX, toGrant, type StoredGrant } from '../grants/principal.ts';
import { CREDENTIAL_FRESH_MS, CredentialCache } from '../cluster/credential-cache.ts';
import { EndedTokens } from '../cluster/ended-tokens.ts';
import { LOOKUPS_MAX, type SystemRecord, type SystemRecords } from '../cluster/system-records.ts';
import { CreationRates } from '../usage/creation-rates.ts';
import {
  isSessionToken,
  newTemporaryToken,
  type newTokenSchema,
  rootProof,
  temporaryTokenId,
  type TokenRecord,
  tokenRecordSchema,
} from './temporary-token.ts';

const PREFIX = 'token/';
/** Begins the id and the tenant of a person who has signed in with OpenID Connect. */
const SESSION_PREFIX = 'oidc:';
/** Longest wait for the store, in milliseconds. */
const LOOKUP_MS_MAX = 1000;
/** Most cached tokens. */
const KNOWN_MAX = 20_000;

interface Entry {
  readonly stored: SystemRecord;
  readonly record: TokenRecord;
  readonly digest: TokenDigest;
  readonly caller: Caller;
}

export interface IssuedToken {
  readonly token: string;
  readonly expiresAtMs: number;
}

export interface TemporaryTokensParts {
  readonly records: Pick<SystemRecords, 'get' | 'recall' | 'verify' | 'put' | 'change'>;
  readonly keys: Pick<ApiKeyRing, 'findCaller'>;
  readonly rootKey: Pick<RootKey, 'keys' | 'findKey'>;
  readonly certificates?: Pick<CertificateGrants, 'holds'>;
  readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
}

/**
 * Tokens with a short validity and a part of their creator's rights. They are records of the system keyspace, so all
 * gateways accept them. A record is read once, but the API key of its creator is checked for every request.
 *
 * A session is such a token without a creator: it has the rights that the operator has given to a person's groups. Signing out
 * deletes its record, so that is verified like the record of an API key.
 */
export class TemporaryTokens implements TokenSource {
  readonly #parts: TemporaryTokensParts;
  readonly #known = new LruMap<string, Entry>(KNOWN_MAX);
  readonly #sessions: CredentialCache<Entry>;
  readonly #closed = new EndedTokens<true>();
  readonly #rates = new CreationRates('temporary tokens');
  readonly #lookups = new Map<string, Promise<Entry | undefined>>();

  constructor(parts: TemporaryTokensParts) {
    this.#parts = parts;
    this.#sessions = new CredentialCache(
      'sessions',
      parts.clock,
      (...request) => this.#readSession(...request),
      CREDENTIAL_FRESH_MS,
    );
  }

  /**
   * @throws HoldfastError HF_FORBIDDEN when the caller has a temporary token itself, or lacks one of the rights;
   * HF_QUOTA_EXCEEDED when it has just created many
   */
  async create(
    caller: Caller,
    { grants, expiresInSeconds }: z.output<typeof newTokenSchema>,
  ): Promise<IssuedToken> {
    const {
      id: parent,
      tenant,
      limits,
      isTemporary,
      authority,
      expiresAtMs: parentEndsMs,
    } = caller.principal;
    if (isTemporary === true) {
      throw new HoldfastError('HF_FORBIDDEN', { detail: 'a temporary token cannot create tokens' });
    }
    const { clock, records } = this.#parts;
    // The key that was presented: a token of the old key must not outlast a rotation.
    const rootKey = this.#parts.rootKey.findKey(caller);
    demandGrants(caller, grants);
    // The caller's grant may be for an earlier keyspace with the same name.
    const bound = await boundGrants(records, grants);
    demandGrants(caller, bound);
    const expiresAtMs = Math.min(
      clock.wallMs() + expiresInSeconds * 1000,
      parentEndsMs ?? Number.POSITIVE_INFINITY,
    );
    return this.#issue({ parent, authority, tenant, limits, grants: bound, expiresAtMs }, rootKey);
  }

  /**
   * Issues the token of a person whom an identity provider has authenticated.
   *
   * @param user unique at the provider; the id of the principal is `oidc:<user>`
   * @throws HoldfastError HF_QUOTA_EXCEEDED when the person has just opened many
   */
  openSession(user: string, grants: readonly StoredGrant[], lifetimeMs: number): Promise<IssuedToken> {
    // Names of users can have characters that tenants cannot.
    const tenant = SESSION_PREFIX + digestToken(user).toString('hex', 0, 16);
    const expiresAtMs = this.#parts.clock.wallMs() + lifetimeMs;
    return this.#issue({
      parent: SESSION_PREFIX + user,
      tenant,
      limits: {},
      grants: [...grants],
      expiresAtMs,
    });
  }

  /**
   * Ends the session of an authenticated token: at once in this process, and within five seconds in all others.
   *
   * @throws HoldfastError HF_BAD_REQUEST for any other kind of token
   */
  async closeSession(token: string): Promise<void> {
    const id = temporaryTokenId(token);
    const entry = id === undefined ? undefined : await this.#sessions.get(id);
    if (id === undefined || entry === undefined) {
      throw new HoldfastError('HF_BAD_REQUEST', { detail: 'the token does not belong to a session' });
    }
    await this.#parts.records.change({ checks: [], steps: [{ key: PREFIX + id }] });
    this.#closed.set(id, true);
    this.#sessions.forget(id);
  }

  async #issue(rights: Omit<TokenRecord, 'digest'>, rootKey?: KnownRootKey): Promise<IssuedToken> {
    const { clock, records } = this.#parts;
    const { parent, expiresAtMs } = rights;
    const { id, token } = newTemporaryToken(isSession(rights));
    const nowMs = clock.wallMs();
    this.#rates.count(parent, nowMs);
    const record: TokenRecord = {
      ...rights,
      digest: digestToken(token).toString('hex'),
      ...(rootKey && { rootDigestProof: rootProof(rootKey.digest, id) }),
      ...(rootKey?.key !== undefined && { rootProof: rootProof(rootKey.key, id) }),
    };
    const ttlMs = Math.max(1, Math.ceil(expiresAtMs - nowMs));
    await records.put(PREFIX + id, record, { expect: 'absent', ttlMs });
    return { token, expiresAtMs };
  }

  find(token: string, digest: TokenDigest): Caller | undefined | Promise<Caller | undefined> {
    const id = temporaryTokenId(token);
    if (id === undefined) return undefined;
    const entry = isSessionToken(token) ? this.#sessions.get(id) : (this.#known.get(id) ?? this.#lookup(id));
    return entry instanceof Promise
      ? entry.then((found) => this.#admit(id, found, digest))
      : this.#admit(id, entry, digest);
  }

  /** The caller of a session by its public id; undefined when it has ended. @throws HoldfastError if that is unknown now */
  async findSession(id: string): Promise<Caller | undefined> {
    const entry = await this.#sessions.get(id);
    return entry && this.#admit(id, entry, entry.digest);
  }

  /** See `CredentialCache.refresh`. */
  refresh(): void {
    this.#sessions.refresh();
  }

  #admit(
    id: string,
    entry: Entry | undefined,
    digest: TokenDigest,
  ): Caller | undefined | Promise<Caller | undefined> {
    if (entry === undefined || !sameDigest(entry.digest, digest)) return undefined;
    const { record, caller } = entry;
    if (this.#parts.clock.wallMs() >= record.expiresAtMs) {
      this.#known.delete(id);
      return undefined;
    }
    const holds = this.#parentHolds(id, record);
    if (holds instanceof Promise) return holds.then((yes) => (yes ? caller : undefined));
    return holds ? caller : undefined;
  }

  #parentHolds(
    id: string,
    { parent, authority, rootProof: proof, rootDigestProof }: TokenRecord,
  ): boolean | Promise<boolean> {
    const { rootKey, keys, certificates } = this.#parts;
    if (parent === 'root')
      return rootKey.keys.some(({ key, digest }) =>
        rootDigestProof === undefined
          ? key !== undefined && proof === rootProof(key, id)
          : rootDigestProof === rootProof(digest, id),
      );
    if (parent.startsWith(CERTIFICATE_PREFIX))
      return authority !== undefined && certificates?.holds(parent, authority) === true;
    // A JWT cannot be revoked, and the token does not outlive it.
    if (parent.startsWith('jwt:') || isSession({ parent })) return true;
    const key = keys.findCaller(parent);
    return key instanceof Promise ? key.then((found) => found !== undefined) : key !== undefined;
  }

  /** At most one lookup per id at a time. */
  #lookup(id: string): Promise<Entry | undefined> {
    const running = this.#lookups.get(id);
    if (running !== undefined) return running;
    if (this.#lookups.size >= LOOKUPS_MAX) {
      return Promise.reject(new HoldfastError('HF_OVERLOADED', { retryAfterMs: LOOKUP_MS_MAX }));
    }
    const lookup = this.#read(id).finally(() => this.#lookups.delete(id));
    this.#lookups.set(id, lookup);
    return lookup;
  }

  async #read(id: string): Promise<Entry | undefined> {
    const stored = await this.#parts.records.recall(PREFIX + id, LOOKUP_MS_MAX).catch((cause: unknown) => {
      const detail = 'tokens cannot be read at the moment';
      throw new HoldfastError('HF_UNAVAILABLE', { detail, outcome: 'not_applied', cause });
    });
    const entry = stored && toEntry(id, stored);
    if (entry !== undefined) this.#known.set(id, entry);
    return entry;
  }

  async #readSession(
    id: string,
    deadlineMs: number,
    verified: Entry | undefined,
  ): Promise<Entry | undefined> {
    if (this.#closed.get(id) === true) return undefined;
    const stored = await this.#parts.records.verify(PREFIX + id, deadlineMs, verified?.stored);
    if (stored === undefined && this.#sessions.peek(id) !== undefined) this.#closed.set(id, true);
    const entry = stored && toEntry(id, stored);
    return entry !== undefined && isSession(entry.record) ? entry : undefined;
  }
}

function toEntry(id: string, stored: SystemRecord): Entry {
  const { success, data: record, error } = tokenRecordSchema.safeParse(stored.json);
  if (!success) throw new HoldfastError('HF_CORRUPTION', { detail: 'not a token', cause: error });
  return { stored, record, digest: Buffer.from(record.digest, 'hex'), caller: toCaller(id, record) };
}

function isSession({ parent }: Pick<TokenRecord, 'parent'>): boolean {
  return parent.startsWith(SESSION_PREFIX);
}

/** The same principal as its creator for limits and usage, but with fewer rights. */
function toCaller(id: string, { parent, tenant, limits, grants, expiresAtMs }: TokenRecord): Caller {
  return new Caller({
    id: parent,
    tenant,
    limits,
    grants: grants.map(toGrant),
    expiresAtMs,
    isTemporary: true,
    ...(isSession({ parent }) && { session: id }),
  });
}

/** @throws HoldfastError HF_FORBIDDEN when the caller lacks one of them. */
function demandGrants(caller: Caller, grants: readonly StoredGrant[]): void {
  const missing = grants.findIndex((grant) => !caller.mayGrant(toGrant(grant)));
  if (missing < 0) return;
  throw new HoldfastError('HF_FORBIDDEN', { detail: `grants.${missing}: exceeds the rights of the caller` });
}
