/** Checks of X.509 certificates (RFC 5280) in PEM (RFC 7468). The TLS stack makes its own only when a peer connects. */
import { X509Certificate } from 'node:crypto';

const PEM_BLOCK = /-----BEGIN ([A-Z\d ]+)-----(?:(?!-----).)*-----END \1-----/gs;
/** Outside of the complete blocks: a boundary, or the beginning of one at the end of the text. */
const PEM_FRAGMENT = /-----(?:BEGIN|END)|(?:^|\n)(?:-{1,5}|-----[A-Z]+)$/;

/**
 * The certificates in a PEM text, in order. Comments and complete blocks of other kinds, such as a key, are skipped.
 *
 * @throws Error when a block is incomplete, or a certificate is malformed
 */
export function parseCertificates(pem: string): readonly X509Certificate[] {
  if (PEM_FRAGMENT.test(pem.replaceAll(PEM_BLOCK, '').trimEnd()))
    throw new Error('a PEM block is incomplete');
  return Array.from(pem.matchAll(PEM_BLOCK))
    .filter(([, label]) => label.endsWith('CERTIFICATE'))
    .map(([block]) => new X509Certificate(block));
}

/** OpenSSL's `X509_CERT_AUX` with the trusted purposes `serverAuth` and `clientAuth`, in DER. */
const TRUSTED_FOR_TLS = Buffer.from('3016301406082b0601050507030106082b06010505070302', 'hex');

/**
 * Authorities in a form in which OpenSSL trusts each of them. It otherwise accepts only chains that end at a trusted root, but
 * step and cfssl issue from an intermediate authority. `tls.Server` of Node.js 26 ignores `allowPartialTrustChain`, so
 * intermediate certificates are marked, as by `openssl x509 -addtrust`.
 */
export function toTrustAnchors(pem: string): string {
  return pem.replaceAll(PEM_BLOCK, (block, label) => {
    if (label !== 'CERTIFICATE') return block;
    const { subject, issuer, raw } = new X509Certificate(block);
    if (subject === issuer) return block;
    const lines = Buffer.concat([raw, TRUSTED_FOR_TLS])
      .toString('base64')
      .replaceAll(/.{1,64}/g, '$&\n');
    return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----`;
  });
}

/** The validity period of a certificate, in milliseconds since 1970. */
export interface ValidityPeriod {
  readonly validFromMs: number;
  readonly expiresAtMs: number;
}

/**
 * Whether the renewal of a certificate is overdue: less than `marginMs` and less than a fifth of its lifetime are left. Automatic
 * renewals begin when a third is left.
 */
export function expiresSoon(
  { validFromMs, expiresAtMs }: ValidityPeriod,
  nowMs: number,
  marginMs: number,
): boolean {
  return expiresAtMs - nowMs < Math.min(marginMs, (expiresAtMs - validFromMs) / 5);
}

/** Why a certificate is not valid at present; undefined when it is. */
export function findValidityProblem({ validFromDate, validToDate }: X509Certificate): string | undefined {
  if (Date.now() < validFromDate.getTime()) return `is not valid before ${validFromDate.toISOString()}`;
  return Date.now() < validToDate.getTime() ? undefined : `expired at ${validToDate.toISOString()}`;
}

/**
 * The certification path from a certificate to the nearest of `authorities`, with both ends. It checks signatures and the
 * validity periods of the issuers, but no constraints, so it does not replace the verification of a handshake.
 *
 * @param chain the certificate, followed by intermediate ones in any order
 * @returns undefined when there is none
 */
export function findCertificationPath(
  [certificate, ...intermediates]: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): readonly X509Certificate[] | undefined {
  // Like OpenSSL, prefer trusted issuers. Each is used once, so that a cycle ends.
  const issuers = new Set(
    [...authorities, ...intermediates].filter((one) => findValidityProblem(one) === undefined),
  );
  const path = [certificate];
  for (const last of path) {
    if (authorities.some(({ raw }) => raw.equals(last.raw))) return path;
    const issuer = [...issuers].find((one) => last.checkIssued(one) && last.verify(one.publicKey));
    if (issuer === undefined) break;
    issuers.delete(issuer);
    path.push(issuer);
  }
  return undefined;
}
