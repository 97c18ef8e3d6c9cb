import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { Logger, Metric, MetricSource, MetricsText } from '@holdfast/telemetry';
import { variableName } from './settings.ts';
import type { TlsSettings } from './transport-settings.ts';

/** Interval at which the files are read, in milliseconds. */
const POLL_INTERVAL_MS = 10_000;
/** How long before its end the log warns of a certificate, as the alert does, in milliseconds. */
const WARN_MS = 14 * 86_400_000;

type Identity = { readonly cert: string; readonly key: string; readonly ca: string };

export interface TlsFilesOptions {
  /** The current settings. */
  readonly settings: TlsSettings;
  /** Uses the new identity. @throws when it is invalid */
  readonly renew: (identity: Identity) => void;
  readonly log: Pick<Logger, 'info' | 'warn'>;
  readonly environment?: Readonly<Record<string, string | undefined>>;
}

/**
 * Regularly reads the files in `HOLDFAST_TLS_CERT_FILE`, `_KEY_FILE` and `_CA_FILE`, so that certificates can be
 * renewed without a restart. While the files are invalid, for example because only one was replaced, the identity
 * stays.
 */
export class TlsFiles implements MetricSource {
  readonly #options: TlsFilesOptions;
  readonly #timer: NodeJS.Timeout;
  #used: string;
  /** End of the certificate in use, in milliseconds since 1970; undefined without TLS. */
  #expiresAtMs: number | undefined;
  #hasFailed = false;
  #warning: string | undefined;

  constructor(options: TlsFilesOptions) {
    this.#options = options;
    const { tlsCert, tlsKey, tlsCa } = options.settings;
    this.#used = [tlsCert, tlsKey, tlsCa].join('\n');
    this.#expiresAtMs = readExpiry(tlsCert);
    this.#warnOfExpiry();
    this.#timer = setInterval(() => void this.poll(), POLL_INTERVAL_MS).unref();
  }

  /** Reads the files now. */
  async poll(): Promise<void> {
    const { settings, renew, log } = this.#options;
    if (settings.tlsCert === undefined) return;
    try {
      const [cert = '', key = '', ca = ''] = await Promise.all(
        (['tlsCert', 'tlsKey', 'tlsCa'] as const).map((name) => this.#read(name)),
      );
      const found = [cert, key, ca].join('\n');
      if (found !== this.#used) {
        renew({ cert, key, ca });
        this.#used = found;
        this.#expiresAtMs = readExpiry(cert);
        log.info('TLS certificate renewed');
      }
      this.#hasFailed = false;
    } catch (error) {
      if (!this.#hasFailed)
        log.warn({ err: error }, 'the TLS files cannot be used: the previous certificate stays');
      this.#hasFailed = true;
    }
    this.#warnOfExpiry();
  }

  get expiresAtMs(): number | undefined {
    return this.#expiresAtMs;
  }

  /** Whether other processes reject connections of this one for that reason. */
  get hasExpired(): boolean {
    return this.#expiresAtMs !== undefined && this.#expiresAtMs <= Date.now();
  }

  /** One line when the end is near, and one when it has come. */
  #warnOfExpiry(): void {
    const expiresAtMs = this.#expiresAtMs ?? Number.POSITIVE_INFINITY;
    const isNear = expiresAtMs - Date.now() < WARN_MS;
    const state = this.hasExpired ? 'has expired: other processes reject this one' : 'expires soon';
    const warning = isNear ? `the TLS certificate ${state}; replace its files` : undefined;
    if (warning !== undefined && warning !== this.#warning) {
      this.#options.log.warn({ expiresAt: new Date(expiresAtMs).toISOString() }, warning);
    }
    this.#warning = warning;
  }

  addTo(metrics: MetricsText): void {
    metrics.add(TLS_METRICS, this);
  }

  close(): void {
    clearInterval(this.#timer);
  }

  /** A value that is not from a file stays. */
  async #read(name: keyof TlsSettings): Promise<string | undefined> {
    const { settings, environment = process.env } = this.#options;
    const variable = variableName(name);
    const path = environment[`${variable}_FILE`] ?? '';
    if (path === '' || (environment[variable] ?? '') !== '') return settings[name];
    return (await readFile(path, 'utf8')).trimEnd();
  }
}

export const TLS_METRICS: readonly Metric<TlsFiles>[] = [
  {
    kind: 'gauge',
    name: 'holdfast_tls_certificate_expiry_timestamp_seconds',
    help: 'When the certificate of this process expires, since 1970. Absent without TLS.',
    read: ({ expiresAtMs }) => (expiresAtMs === undefined ? undefined : expiresAtMs / 1000),
  },
];

/** Undefined for text that is no certificate, which the TLS stack reports. */
function readExpiry(cert: string | undefined): number | undefined {
  if (cert === undefined) return undefined;
  try {
    return new X509Certificate(cert).validToDate.getTime();
  } catch {
    return undefined;
  }
}
