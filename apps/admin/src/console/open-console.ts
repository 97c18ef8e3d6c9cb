import { fileURLToPath } from 'node:url';
import { httpsSettings } from '@holdfast/http';
import type { Clock } from '@holdfast/io';
import { SettingsFiles, tlsSettings } from '@holdfast/service';
import { type Logger, type MetricSource, scrape } from '@holdfast/telemetry';
import type { NodeTargets } from '../cluster/node-targets.ts';
import type { BackupMonitor } from '../health/backup-monitor.ts';
import { ProcessMonitor } from '../health/process-monitor.ts';
import type { Settings } from '../settings.ts';
import { HttpClusterSource } from './cluster-reading.ts';
import { Collector } from './collector.ts';
import { WebConsole, type ConsoleOptions } from './web-console.ts';
import { GatewayConnections } from './gateway-connections.ts';
import type { QueueMonitor } from './queue-monitor.ts';

interface ConsoleParts extends Required<Pick<ConsoleOptions, 'listKeyspaces'>> {
  /** The current tokens that nodes accept from clients. */
  readonly tokens: () => readonly string[];
  /** The current token for the metrics of other processes. */
  readonly metricsToken: () => string | undefined;
  /** The metrics of this process that its health depends on. */
  readonly ownMetrics: readonly MetricSource[];
  readonly clock: Clock;
  readonly queues: QueueMonitor;
  readonly backups: BackupMonitor;
  readonly log: Logger;
}

/** Creates the console for these nodes. @param page address of the folder with the built page */
export function openConsole(
  settings: Settings,
  nodes: NodeTargets,
  page: URL,
  { tokens, metricsToken, ownMetrics, clock, queues, backups, listKeyspaces, log }: ConsoleParts,
): WebConsole {
  const { gateways = [] } = settings;
  // They are followed for as long as the process runs.
  const trust = new SettingsFiles({
    shape: { tlsCa: tlsSettings.tlsCa, httpsCert: httpsSettings.httpsCert },
    settings,
    log,
  });
  const connections = new GatewayConnections(() => trust.current);
  const rootKey = settings.rootKey?.[0];
  const source = new HttpClusterSource({ nodes, gateways, connections, tokens, metricsToken, rootKey });
  const processes = new ProcessMonitor(
    async () => [
      ...(await source.readProcesses()),
      { name: 'the admin app', text: scrape(ownMetrics, true) },
    ],
    clock,
  );
  const collector = new Collector(source, Date.now, {
    queues,
    backups,
    processes,
    warningMs: settings.backlogWarningMs,
  });
  return new WebConsole({
    collector,
    queues,
    listKeyspaces,
    gateways,
    connections,
    webDirectory: fileURLToPath(page),
  });
}
