import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { Metric, MetricSource, MetricsText } from '@holdfast/telemetry';
import { expiresSoon, type ValidityPeriod } from './certificates.ts';
import {
  SettingsFiles,
  type SettingsFilesOptions,
  type SettingsOf,
  type SettingsShape,
} from './settings-files.ts';
import { variableName } from './settings.ts';

/** The longest time before its end at which the log warns of a certificate, as the alert does, in milliseconds. */
const WARN_MS = 14 * 86_400_000;

export interface CertificateExpiry {
  /** Beginning of the certificate in use, in milliseconds since 1970; undefined without one. */
  readonly validFromMs: number | undefined;
  /** End of the certificate in use, in milliseconds since 1970; undefined without one. */
  readonly expiresAtMs: number | undefined;
}

/** One of the certificates that a process can have. */
export interface CertificateKind<Shape extends SettingsShape> {
  /** For the log: `TLS`, `HTTPS`. */
  readonly name: string;
  /** The setting with the certificate. */
  readonly key: keyof Shape & string;
  /** The setting with its private key. */
  readonly privateKey: keyof Shape & string;
  /** Why peers would reject the certificate at present, to follow "the certificate"; undefined if nothing is known. */
  readonly findProblem: (settings: SettingsOf<Shape>) => string | undefined;
  /** What happens after its end, for the log. */
  readonly consequence: string;
  readonly metrics: readonly Metric<CertificateExpiry>[];
}

/**
 * {@link SettingsFiles} for a certificate and what belongs to it. It also reports when the certificate expires.
 *
 * A change that introduces a problem is refused. One that only keeps the current problem is applied, so that an expired
 * certificate does not block the removal of an authority.
 */
export class CertificateFiles<Shape extends SettingsShape> implements CertificateExpiry, MetricSource {
  readonly #kind: CertificateKind<Shape>;
  readonly #log: SettingsFilesOptions<Shape>['log'];
  readonly #files: SettingsFiles<Shape>;
  #period: ValidityPeriod | undefined;
  #warning: string | undefined;

  constructor(kind: CertificateKind<Shape>, options: Omit<SettingsFilesOptions<Shape>, 'polled'>) {
    this.#kind = kind;
    this.#log = options.log;
    this.#files = new SettingsFiles({
      ...options,
      apply(next, previous) {
        const problem = kind.findProblem(next);
        if (problem !== undefined && problem !== kind.findProblem(previous))
          throw new Error(`${variableName(kind.key)}: the certificate ${problem}`);
        // OpenSSL accepts a certificate beside a key of another type, and then fails every handshake.
        const key = createPrivateKey(String(next[kind.privateKey]));
        if (!new X509Certificate(String(next[kind.key])).checkPrivateKey(key))
          throw new Error(`${variableName(kind.key)}: the certificate does not match its key`);
        options.apply?.(next, previous);
      },
      polled: () => this.#checkExpiry(),
    });
    this.#checkExpiry();
    const problem = this.hasExpired ? undefined : kind.findProblem(this.#files.current);
    if (problem !== undefined)
      this.#log.warn({ setting: variableName(kind.key) }, `the ${kind.name} certificate ${problem}`);
  }

  /** See {@link SettingsFiles.poll}. */
  poll(): Promise<boolean> {
    return this.#files.poll();
  }

  get validFromMs(): number | undefined {
    return this.#period?.validFromMs;
  }

  get expiresAtMs(): number | undefined {
    return this.#period?.expiresAtMs;
  }

  get hasExpired(): boolean {
    return this.#period !== undefined && this.#period.expiresAtMs <= Date.now();
  }

  addTo(metrics: MetricsText): void {
    metrics.add(this.#kind.metrics, this);
  }

  close(): void {
    this.#files.close();
  }

  /** Logs one line when the end is near, and one when it has come. */
  #checkExpiry(): void {
    const { name, key, consequence } = this.#kind;
    const period = (this.#period = readPeriod(this.#files.current[key]));
    if (period === undefined) return;
    const isNear = expiresSoon(period, Date.now(), WARN_MS);
    const state = this.hasExpired ? `has expired: ${consequence}` : 'expires soon';
    const warning = isNear ? `the ${name} certificate ${state}; replace its files` : undefined;
    if (warning !== undefined && warning !== this.#warning) {
      this.#log.warn({ expiresAt: new Date(period.expiresAtMs).toISOString() }, warning);
    }
    this.#warning = warning;
  }
}

/** Undefined for text that is no certificate, which the TLS stack reports. */
function readPeriod(cert: unknown): ValidityPeriod | undefined {
  if (typeof cert !== 'string') return undefined;
  try {
    const { validFromDate, validToDate } = new X509Certificate(cert);
    return { validFromMs: validFromDate.getTime(), expiresAtMs: validToDate.getTime() };
  } catch {
    return undefined;
  }
}
