import { z } from 'zod';
import { parseCertificates, toTrustAnchors } from './certificates.ts';

/** A token between processes of the cluster. Without commas, which separate two tokens. */
export const nodeTokenSetting = z
  .string()
  .regex(/^[\x21-\x2b\x2d-\x7e]{16,512}$/, '16 to 512 visible ASCII characters without a comma');

/** Certificates or a key in PEM (RFC 7468). */
export const pemSetting = z.string().regex(/^-----BEGIN /, 'PEM');

/** One or more certificates in PEM. The TLS stack would silently skip a damaged authority, and all after it. */
export const certificatesSetting = pemSetting.refine((pem) => {
  try {
    return parseCertificates(pem).length > 0;
  } catch {
    return false;
  }
}, 'one or more certificates in PEM, none of them truncated or damaged');

/** Mutual TLS on the connections to data nodes and between them: all three or none. */
export const tlsSettings = {
  tlsCert: certificatesSetting
    .optional()
    .describe(
      'Certificate of this process for TLS with data nodes (PEM). Usually set with HOLDFAST_TLS_CERT_FILE.',
    ),
  tlsKey: pemSetting
    .optional()
    .describe('Private key of the certificate (PEM). Read it from a file with HOLDFAST_TLS_KEY_FILE.'),
  tlsCa: certificatesSetting
    .optional()
    .describe(
      'Certificate of the authority that signs the certificates of the cluster (PEM). Usually set with HOLDFAST_TLS_CA_FILE.',
    ),
};

export interface TlsSettings {
  readonly tlsCert?: string | undefined;
  readonly tlsKey?: string | undefined;
  readonly tlsCa?: string | undefined;
}

/** A refinement of schemas with {@link tlsSettings}: an incomplete identity is an error. */
export function isWholeTls({ tlsCert, tlsKey, tlsCa }: TlsSettings): boolean {
  return (
    (tlsCert === undefined) === (tlsKey === undefined) && (tlsKey === undefined) === (tlsCa === undefined)
  );
}

/** The error for {@link isWholeTls}. */
export const WHOLE_TLS = { error: 'tlsCert, tlsKey and tlsCa: all three or none', path: ['tlsKey'] };

/** The identity for a network; undefined for connections without TLS. */
export function readTls({
  tlsCert: cert,
  tlsKey: key,
  tlsCa: ca,
}: TlsSettings): { readonly cert: string; readonly key: string; readonly ca: string } | undefined {
  return cert === undefined || key === undefined || ca === undefined
    ? undefined
    : { cert, key, ca: toTrustAnchors(ca) };
}
