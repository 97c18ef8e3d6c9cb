import {
  bearerToken,
  type ClientCertificate,
  type Credential,
  digestToken,
  sameDigest,
  type TokenDigest,
} from '@holdfast/http';
import { HoldfastError } from '@holdfast/wire';
import type { CertificateGrants } from './certificates/certificate-grants.ts';
import { Caller } from './grants/caller.ts';
import { ANONYMOUS_TENANT, FULL_GRANT, ROOT_TENANT } from './grants/principal.ts';

/** The same for every reason: which check has failed is not disclosed. */
const DETAIL = 'the request needs a valid token: Authorization: Bearer <token>';

/** One kind of token. */
export interface TokenSource {
  /**
   * Undefined for a token that is of another kind or invalid; which of the two is not disclosed.
   *
   * @throws HoldfastError, also as a rejection, when the token cannot be checked at the moment.
   */
  find(token: string, digest: TokenDigest): Caller | undefined | Promise<Caller | undefined>;
}

/** Determines the caller from an `Authorization` header or a client certificate. */
export interface Authenticator {
  /**
   * Without a promise if possible.
   *
   * @param connection the connection of the request
   * @throws HoldfastError HF_UNAUTHENTICATED, also as a rejection.
   */
  authenticate(authorization: Credential | undefined, connection?: object): Caller | Promise<Caller>;
}

/** A header and its parsed token. */
interface ReadToken {
  readonly authorization: string;
  readonly token: string;
  readonly digest: TokenDigest;
}

/** Tries the sources in order. */
export class TokenAuthenticator implements Authenticator {
  readonly #sources: readonly TokenSource[];
  readonly #certificates: CertificateGrants | undefined;
  /**
   * The last token of each connection: most have only one, and computing its digest costs as much as routing. It is
   * compared with earlier tokens of the same connection only, so the duration discloses nothing about other tokens. Its
   * validity is checked for every request.
   */
  readonly #last = new WeakMap<object, ReadToken>();

  constructor(sources: readonly TokenSource[], certificates?: CertificateGrants) {
    this.#certificates = certificates;
    this.#sources = sources;
  }

  authenticate(authorization: Credential | undefined, connection?: object): Caller | Promise<Caller> {
    if (typeof authorization === 'object') return this.#identify(authorization);
    const last = connection === undefined ? undefined : this.#last.get(connection);
    const read = last?.authorization === authorization ? last : readToken(authorization);
    if (read === undefined) throw new HoldfastError('HF_UNAUTHENTICATED', { detail: DETAIL });
    if (connection !== undefined && read !== last) this.#last.set(connection, read);
    return this.#ask(read.token, read.digest, 0);
  }

  #identify(certificate: ClientCertificate): Caller {
    const caller = this.#certificates?.identify(certificate);
    if (caller !== undefined && certificate.isValid()) return caller;
    throw new HoldfastError('HF_UNAUTHENTICATED', { detail: DETAIL });
  }

  #ask(token: string, digest: TokenDigest, first: number): Caller | Promise<Caller> {
    for (let i = first; i < this.#sources.length; i++) {
      const found = this.#sources[i].find(token, digest);
      if (found instanceof Promise) return found.then((caller) => caller ?? this.#ask(token, digest, i + 1));
      if (found !== undefined) return found;
    }
    throw new HoldfastError('HF_UNAUTHENTICATED', { detail: DETAIL });
  }
}

function readToken(authorization: string | undefined): ReadToken | undefined {
  const token = bearerToken(authorization);
  if (authorization === undefined || token === undefined) return undefined;
  return { authorization, token, digest: digestToken(token) };
}

export function newRootCaller(): Caller {
  return new Caller({ id: 'root', tenant: ROOT_TENANT, grants: [FULL_GRANT], limits: {} });
}

/** One root key. A process that has only its digest cannot act as the operator elsewhere. */
export interface KnownRootKey {
  readonly digest: TokenDigest;
  readonly key?: string | undefined;
}

/** The key of the operator, from the settings; several during a rotation. It has all rights and creates the other keys. */
export class RootKey implements TokenSource {
  #entries: readonly (KnownRootKey & { readonly caller: Caller })[] = [];

  constructor(...keys: readonly string[]) {
    this.replace(keys);
  }

  get keys(): readonly KnownRootKey[] {
    return this.#entries;
  }

  /** From now on, exactly these keys are accepted. @param digests the SHA-256 of further ones, in hexadecimal digits */
  replace(keys: readonly string[], digests: readonly string[] = []): void {
    const known = [
      ...keys.map((key) => ({ key, digest: digestToken(key) })),
      ...digests.map((hex) => ({ digest: Buffer.from(hex, 'hex') })),
    ];
    this.#entries = known.map((one) => ({ ...one, caller: this.find('', one.digest) ?? newRootCaller() }));
  }

  find(_token: string, digest: TokenDigest): Caller | undefined {
    for (const entry of this.#entries) if (sameDigest(digest, entry.digest)) return entry.caller;
    return undefined;
  }

  /** The key that a caller has presented; undefined when it is not one of the current ones. */
  findKey({ principal }: Caller): KnownRootKey | undefined {
    return this.#entries.find(({ caller }) => caller.principal === principal);
  }
}

/** Every caller has all rights: for development and tests. */
export class OpenAccess implements Authenticator {
  readonly #caller = new Caller({
    id: 'anonymous',
    tenant: ANONYMOUS_TENANT,
    grants: [FULL_GRANT],
    limits: {},
  });

  authenticate(): Caller {
    return this.#caller;
  }
}
