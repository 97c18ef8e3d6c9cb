import { isIP } from 'node:net';
import { checkServerIdentity, createSecureContext, type PeerCertificate } from 'node:tls';
import type { Address } from '@holdfast/io';
import { parseAddress } from './tcp-address.ts';

/** The certificate of this process, and the authorities that it trusts. All in PEM. */
export interface TlsIdentity {
  /** The certificate, followed by intermediate ones if there are any. */
  readonly cert: string;
  readonly key: string;
  /** Certificates of trusted authorities: usually the one authority of the cluster. */
  readonly ca: string;
}

/** Only TLS 1.3: both ends of every connection belong to this project. */
export const TLS_VERSION = 'TLSv1.3' as const;

/** @throws Error when certificate or key are invalid or do not match. */
export function checkTlsIdentity(identity: TlsIdentity): void {
  createSecureContext({ ...identity, minVersion: TLS_VERSION });
}

/** The name that the peer's certificate must have. An IP address has no server name (RFC 6066, section 3). */
export function serverName(host: string): string {
  return isIP(host) === 0 ? host : '';
}

/** Whether a certificate names the host of this address. */
export function isCertifiedFor(certificate: PeerCertificate, address: Address): boolean {
  const host = parseAddress(address)?.host;
  return host !== undefined && checkServerIdentity(host, certificate) === undefined;
}
