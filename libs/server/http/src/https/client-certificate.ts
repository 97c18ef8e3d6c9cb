import { X509Certificate } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';
import { findCertificationPath } from '@holdfast/service';

/** The certificate that the client of a connection has presented, and that the handshake has verified. */
export interface ClientCertificate {
  /** The common name of its subject. */
  readonly name: string;
  /** The SHA-256 fingerprint of the trusted authority from which it descends. */
  readonly authority: string;
  /** When it or one of its issuers expires, in milliseconds since 1970. */
  readonly expiresAtMs: number;
  /** False once it has expired, or its authority is no longer trusted. A connection can outlive both. */
  isValid(): boolean;
}

/** What a request presents: the value of its `Authorization` field, or the certificate of its connection. */
export type Credential = string | ClientCertificate;

const CERTIFICATES = new WeakMap<object, ClientCertificate>();

/**
 * The credential of a request. With an `Authorization` field, valid or not, the certificate is ignored.
 *
 * A certificate never counts for a request of a browser, which has `Origin` or `Sec-Fetch-Site` (Fetch Metadata). Browsers
 * present certificates without being asked to, so any page could act with their rights: one of another site, and also a
 * stored value that is opened as a document of this origin.
 *
 * @param connection the socket of the request
 */
export function findCredential(headers: IncomingHttpHeaders, connection: object): Credential | undefined {
  if (headers.authorization !== undefined) return headers.authorization;
  const isOfBrowser = headers.origin !== undefined || headers['sec-fetch-site'] !== undefined;
  return isOfBrowser ? undefined : CERTIFICATES.get(connection);
}

/**
 * Remembers the certificate of a connection after its handshake, if it is verified and has exactly one common name.
 *
 * @param getAuthorities those that are trusted at the time of the call, by their SHA-256 fingerprints
 */
export function recordCertificate(
  socket: TLSSocket,
  getAuthorities: () => ReadonlyMap<string, X509Certificate>,
): void {
  // Also for one that is not authorized: after a wrong signature, Node.js 26 resets the connection without this call.
  const certificate: Partial<DetailedPeerCertificate> = socket.getPeerCertificate(true);
  const name: unknown = certificate.subject?.CN;
  if (!socket.authorized || typeof name !== 'string') return;
  const chain = new Set<Partial<DetailedPeerCertificate>>([certificate]);
  // A root is its own issuer.
  for (const { issuerCertificate } of chain)
    if (issuerCertificate !== undefined) chain.add(issuerCertificate);
  // Node.js links these by their names alone, so they need not be the ones that the handshake has verified.
  const presented = Array.from(chain).flatMap(({ raw }) =>
    raw === undefined ? [] : new X509Certificate(raw),
  );
  const path = findCertificationPath(presented, [...getAuthorities().values()]);
  if (path === undefined) return;
  const authority = path[path.length - 1].fingerprint256;
  const expiresAtMs = Math.min(...path.map(({ validToDate }) => validToDate.getTime()));
  const isValid = (): boolean => Date.now() < expiresAtMs && getAuthorities().has(authority);
  CERTIFICATES.set(socket, { name, authority, expiresAtMs, isValid });
}

/** Gives a connection in memory, which carries one request of an HTTP/2 connection, the TLS properties of that one. */
export function inheritTls(inner: object, outer: object): void {
  // Fastify derives the protocol of a request from this.
  if ('encrypted' in outer) Object.assign(inner, { encrypted: outer.encrypted });
  const certificate = CERTIFICATES.get(outer);
  if (certificate !== undefined) CERTIFICATES.set(inner, certificate);
}
