import type { ClientCertificate } from '@holdfast/http';
import { jsonSetting, parseCertificates } from '@holdfast/service';
import { z } from 'zod';
import { Caller } from '../grants/caller.ts';
import {
  CERTIFICATE_PREFIX,
  GRANTS_MAX,
  grantSchema,
  limitsSchema,
  type Principal,
  toGrant,
} from '../grants/principal.ts';

/** Most names in `HOLDFAST_HTTPS_CLIENT_GRANTS`. */
const CERTIFICATE_NAMES_MAX = 10_000;

/** A common name has at most 64 characters (RFC 5280, appendix A.1). It becomes a part of the name of a tenant. */
const nameSchema = z
  .string()
  .regex(
    /^[\x21-\x2e\x30-\x7e]{1,64}$/,
    'a name has 1 to 64 printable ASCII characters, no space and no slash',
  );

const entrySchema = z.strictObject({
  grants: z.array(grantSchema).min(1).max(GRANTS_MAX),
  limits: limitsSchema.default({}),
});

/** By the common name of a certificate, its grants and limits: an object, or its JSON text. */
export const certificateGrantsSetting = jsonSetting(
  z
    .record(nameSchema, entrySchema)
    .refine(
      (all) => Object.keys(all).length <= CERTIFICATE_NAMES_MAX,
      `more than ${CERTIFICATE_NAMES_MAX} names`,
    ),
);

type Entries = z.output<typeof certificateGrantsSetting>;

/** The callers that client certificates identify. A certificate whose name is not listed identifies nobody. */
export class CertificateGrants {
  #principals: ReadonlyMap<string, Principal> = new Map();
  /** By SHA-256 fingerprint. */
  #authorities: ReadonlySet<string> = new Set();
  /** Saves creating a caller for each request of a connection. */
  #callers = new WeakMap<ClientCertificate, Caller>();

  constructor(entries: Entries = {}) {
    this.replace(entries);
  }

  /** Applies to the next request, also on open connections. */
  replace(entries: Entries): void {
    this.#callers = new WeakMap();
    this.#principals = new Map(
      Object.entries(entries).map(([name, { grants, limits }]) => {
        const id = CERTIFICATE_PREFIX + name;
        return [id, { id, tenant: id, grants: grants.map(toGrant), limits }];
      }),
    );
  }

  /** Replaces the authorities for {@link holds}. @param pem their certificates */
  trust(pem: string): void {
    this.#authorities = new Set(parseCertificates(pem).map(({ fingerprint256 }) => fingerprint256));
  }

  /** The caller has the expiry and the authority of the certificate, which its temporary tokens inherit. */
  identify(certificate: ClientCertificate): Caller | undefined {
    const known = this.#callers.get(certificate);
    if (known !== undefined) return known;
    const { name, authority, expiresAtMs } = certificate;
    const principal = this.#principals.get(CERTIFICATE_PREFIX + name);
    if (principal === undefined) return undefined;
    const caller = new Caller({ ...principal, authority, expiresAtMs });
    this.#callers.set(certificate, caller);
    return caller;
  }

  /** The present rights of a certificate that was accepted earlier; undefined unless it still {@link holds}. */
  findPrincipal(id: string, authority: string): Principal | undefined {
    return this.holds(id, authority) ? this.#principals.get(id) : undefined;
  }

  /** Whether the principal with this id still has grants, and the authority of its certificate is still trusted. */
  holds(id: string, authority: string): boolean {
    return this.#principals.has(id) && this.#authorities.has(authority);
  }
}
