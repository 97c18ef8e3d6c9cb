import { readFileSync } from 'node:fs';
import {
  Auditor,
  type ClusterConnection,
  createAccess,
  openCluster,
  SystemRecords,
  TenantMetrics,
} from '@holdfast/access';
import { KeyspacePurger } from '@holdfast/control';
import { MetricsTokens, type Environment } from '@holdfast/service';
import { type Logger, type MetricSource, openSpanExport, createSampler } from '@holdfast/telemetry';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { allowOrigins } from './cors.ts';
import { ClusterCursorSecret } from './cursors/cursor-secret.ts';
import { createGatewayApp } from './gateway-app.ts';
import { addApiPages } from './openapi/api-pages.ts';
import { Readiness } from './readiness.ts';
import type { Settings } from './settings.ts';
import { RequestTraces } from './tracing/request-traces.ts';

const { version } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as {
  readonly version: string;
};

/** Interval for storing usage, in milliseconds. A killed process loses at most this much. */
const USAGE_WRITE_MS = 10_000;

/** A gateway without a listening socket. */
export interface Gateway {
  readonly app: NestFastifyApplication;
  /** From this call on, `/readyz` returns 503, and connections end with their next response. */
  leave(): void;
  /** Stops accepting requests, ends those in progress, and closes all connections. */
  close(): Promise<void>;
}

interface OpenGatewayOptions {
  /** The connection to the nodes, which the gateway closes at its end. Default: one over TCP, as the settings describe it. */
  readonly cluster?: ClusterConnection;
  /** The one that the settings were read from. Default: that of the process. */
  readonly environment?: Environment;
  /** Metrics of the server that the gateway runs in. */
  readonly metrics?: readonly MetricSource[];
}

/** The composition root: creates every object of the gateway once. */
export async function openGateway(
  settings: Settings,
  log: Logger,
  options: OpenGatewayOptions = {},
): Promise<Gateway> {
  const { env: environment } = process;
  const spans = await openSpanExport({ service: 'holdfast-gateway', version, environment, log });
  const sampler = createSampler(environment);
  const traces = new RequestTraces({ spans, sampler, slowMs: settings.slowRequestMs, log });
  const cluster =
    options.cluster ??
    openCluster(settings, {
      log,
      agent: `holdfast-gateway/${version}`,
      trace: spans && traces.current,
      environment: options.environment,
    });
  const { client, clock, random } = cluster;
  const access = createAccess(settings, client, clock, log, options.environment);
  const { usage } = access.management;
  const usageTimer = setInterval(() => void usage.write(), USAGE_WRITE_MS);
  const readiness = new Readiness(client);
  const { keyspaces, indexes, statements } = client;
  const purger = new KeyspacePurger({
    keyspaces: client.keyspaceAdmin,
    indexes,
    clock,
    random,
    purged: (keyspace, keys) => log.info({ keyspace, keys }, 'all data of a deleted keyspace is removed'),
    failed(error) {
      const cause = error.code === 'HF_INTERNAL' ? { err: error } : { reason: error.message };
      log.warn(cause, 'deleted keyspaces wait for the next try');
    },
  });
  const { authenticator, management, jwts } = access;
  const auditor = new Auditor({ client, keys: management, clock, log, process: cluster.name });
  const cursors = new ClusterCursorSecret(new SystemRecords(client));
  cursors.preload();
  const metricsTokens = new MetricsTokens(settings, log, options.environment);
  const app = await createGatewayApp(
    client,
    readiness,
    log,
    authenticator,
    management,
    { keyspaces, indexes, statements, purger, jwts, slowQueryMs: settings.slowRequestMs },
    client.cluster,
    {
      metrics: [
        ...cluster.metrics,
        auditor,
        ...(options.metrics ?? []),
        new TenantMetrics(management.accounts),
        ...(spans ? [spans] : []),
      ],
      metricsTokens,
      auditor,
      traces,
      cursors,
    },
  );
  if (settings.corsOrigins !== undefined) allowOrigins(app, settings.corsOrigins);
  addApiPages(app, version);
  return {
    app,
    leave: () => readiness.drain(),
    async close() {
      readiness.drain();
      await app.close();
      clearInterval(usageTimer);
      purger.close();
      cursors.close();
      metricsTokens.close();
      access.close();
      await Promise.all([usage.write(), auditor.close()]);
      await cluster.close();
      await spans?.close();
    },
  };
}
