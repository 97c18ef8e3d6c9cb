import {
  type CertificateExpiry,
  CertificateFiles,
  findValidityProblem,
  parseCertificates,
  tlsSettings,
} from '@holdfast/service';
import type { Logger, Metric, MetricSource, MetricsText } from '@holdfast/telemetry';
import type { FastifyInstance } from 'fastify';
import { addHttps } from './https-edge.ts';
import { type CheckedSettings, findClientCaProblem, httpsSettings } from './https-settings.ts';

/** The authorities of the cluster are followed too, because those of callers must differ from the current ones. */
const FOLLOWED = { ...httpsSettings, tlsCa: tlsSettings.tlsCa };

/** The HTTPS of an app, with certificates that follow their files. Without `httpsCert`, it does nothing. */
export class Https implements MetricSource {
  readonly #settings: CheckedSettings;
  readonly #log: Logger;
  #files: CertificateFiles<typeof FOLLOWED> | undefined;

  constructor(settings: CheckedSettings, log: Logger) {
    this.#settings = settings;
    this.#log = log;
  }

  get isEnabled(): boolean {
    return this.#settings.httpsCert !== undefined;
  }

  /** Call this after `addHttp2`, and before the server listens. @throws Error when certificate or key are invalid */
  attach(fastify: FastifyInstance): void {
    if (!this.isEnabled) return;
    const settings = this.#settings;
    const renew = addHttps(fastify, settings);
    this.#files = new CertificateFiles(
      {
        name: 'HTTPS',
        key: 'httpsCert',
        privateKey: 'httpsKey',
        consequence: 'clients reject this server',
        metrics: HTTPS_METRICS,
        findProblem: ({ httpsCert = '' }) => findValidityProblem(parseCertificates(httpsCert)[0]),
      },
      {
        shape: FOLLOWED,
        settings,
        apply: (next, previous) => {
          const problem = findClientCaProblem(next);
          if (problem !== undefined) throw new Error(`HOLDFAST_HTTPS_CLIENT_CA: ${problem}`);
          renew(next);
          // Only the operator knows which names clients use, so this is no reason to refuse the certificate.
          const [names, previousNames] = [next, previous].map(listNames);
          if (previousNames.length > 0 && !names.some((name) => previousNames.includes(name)))
            this.#log.warn(
              { names, previousNames },
              'the new HTTPS certificate shares no name with the previous one',
            );
        },
        log: this.#log,
      },
    );
  }

  addTo(metrics: MetricsText): void {
    this.#files?.addTo(metrics);
  }

  close(): void {
    this.#files?.close();
  }
}

/** The alternative names of the certificate, such as `DNS:example.org`. */
function listNames({ httpsCert = '' }: CheckedSettings): readonly string[] {
  return parseCertificates(httpsCert)[0].subjectAltName?.split(', ') ?? [];
}

export const HTTPS_METRICS: readonly Metric<CertificateExpiry>[] = [
  {
    kind: 'gauge',
    name: 'holdfast_https_certificate_expiry_timestamp_seconds',
    help: 'When the certificate for HTTPS expires, since 1970. Absent without HTTPS.',
    read: ({ expiresAtMs }) => (expiresAtMs === undefined ? undefined : expiresAtMs / 1000),
  },
  {
    kind: 'gauge',
    name: 'holdfast_https_certificate_not_before_timestamp_seconds',
    help: 'When that certificate became valid, since 1970.',
    read: ({ validFromMs }) => (validFromMs === undefined ? undefined : validFromMs / 1000),
  },
];
