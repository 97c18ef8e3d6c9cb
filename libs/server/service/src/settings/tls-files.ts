import { checkServerIdentity } from 'node:tls';
import type { Logger, Metric } from '@holdfast/telemetry';
import { type CertificateExpiry, CertificateFiles } from './certificate-files.ts';
import {
  findCertificationPath,
  findValidityProblem,
  parseCertificates,
  toTrustAnchors,
} from './certificates.ts';
import type { Environment } from './settings.ts';
import { type TlsSettings, tlsSettings } from './transport-settings.ts';

/** The extended key usages of RFC 5280, section 4.2.1.12. */
const SERVER_AUTH = '1.3.6.1.5.5.7.3.1';
const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2';

type Identity = { readonly cert: string; readonly key: string; readonly ca: string };

export interface TlsFilesOptions {
  /** The current settings. */
  readonly settings: TlsSettings;
  /** Of a data node: the DNS name or IP address at which others reach it. An IPv6 address can have brackets. */
  readonly host?: string;
  /** Uses the new identity. @throws when it is invalid */
  readonly renew: (identity: Identity) => void;
  readonly log: Pick<Logger, 'info' | 'warn'>;
  readonly environment?: Environment | undefined;
}

/** Follows the files in `HOLDFAST_TLS_CERT_FILE`, `_KEY_FILE` and `_CA_FILE`. */
export class TlsFiles extends CertificateFiles<typeof tlsSettings> {
  constructor({ renew, host, ...options }: TlsFilesOptions) {
    super(
      {
        name: 'TLS',
        key: 'tlsCert',
        privateKey: 'tlsKey',
        consequence: 'other processes reject this one',
        metrics: TLS_METRICS,
        findProblem: (settings) => findProblem(settings, host),
      },
      {
        ...options,
        shape: tlsSettings,
        apply: ({ tlsCert: cert = '', tlsKey: key = '', tlsCa: ca = '' }) =>
          renew({ cert, key, ca: toTrustAnchors(ca) }),
      },
    );
  }
}

/** Why a process with the same authorities would reject this one. */
function findProblem({ tlsCert, tlsCa }: TlsSettings, host: string | undefined): string | undefined {
  if (tlsCert === undefined || tlsCa === undefined) return undefined;
  const chain = parseCertificates(tlsCert);
  const [certificate] = chain;
  const problem = findValidityProblem(certificate);
  if (problem !== undefined) return problem;
  if (findCertificationPath(chain, parseCertificates(tlsCa)) === undefined)
    return 'is not signed by a valid authority of HOLDFAST_TLS_CA';
  // A certificate without this extension is valid for every purpose.
  const { keyUsage = [SERVER_AUTH, CLIENT_AUTH] } = certificate as { readonly keyUsage?: readonly string[] };
  if (!keyUsage.includes(CLIENT_AUTH)) return 'is not valid for TLS clients';
  if (host === undefined) return undefined;
  if (!keyUsage.includes(SERVER_AUTH)) return 'is not valid for TLS servers';
  return checkServerIdentity(host.replace(/^\[(.*)\]$/, '$1'), certificate.toLegacyObject()) === undefined
    ? undefined
    : `does not name ${host}, the address of this node`;
}

export const TLS_METRICS: readonly Metric<CertificateExpiry>[] = [
  {
    kind: 'gauge',
    name: 'holdfast_tls_certificate_expiry_timestamp_seconds',
    help: 'When the certificate of this process expires, since 1970. Absent without TLS.',
    read: ({ expiresAtMs }) => (expiresAtMs === undefined ? undefined : expiresAtMs / 1000),
  },
  {
    kind: 'gauge',
    name: 'holdfast_tls_certificate_not_before_timestamp_seconds',
    help: 'When that certificate became valid, since 1970.',
    read: ({ validFromMs }) => (validFromMs === undefined ? undefined : validFromMs / 1000),
  },
];
