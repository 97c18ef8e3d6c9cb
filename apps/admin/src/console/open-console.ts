import { fileURLToPath } from 'node:url';
import { httpsSettings } from '@holdfast/http';
import { SettingsFiles, tlsSettings } from '@holdfast/service';
import type { Logger } from '@holdfast/telemetry';
import type { NodeTargets } from '../cluster/node-targets.ts';
import type { BackupMonitor } from '../health/backup-monitor.ts';
import type { Settings } from '../settings.ts';
import { HttpClusterSource } from './cluster-reading.ts';
import { Collector } from './collector.ts';
import { WebConsole, type ConsoleOptions } from './web-console.ts';
import { GatewayConnections } from './gateway-connections.ts';
import type { QueueMonitor } from './queue-monitor.ts';

interface ConsoleParts extends Required<Pick<ConsoleOptions, 'listKeyspaces'>> {
  /** The current tokens that nodes accept from clients. */
  readonly tokens: () => readonly string[];
  /** The current token for the metrics of gateways. */
  readonly metricsToken: () => string | undefined;
  readonly queues: QueueMonitor;
  readonly backups: BackupMonitor;
  readonly log: Logger;
}

/** Creates the console for these nodes. @param page address of the folder with the built page */
export function openConsole(
  settings: Settings,
  nodes: NodeTargets,
  page: URL,
  { tokens, metricsToken, queues, backups, listKeyspaces, log }: ConsoleParts,
): WebConsole {
  const { gateways = [] } = settings;
  // They are followed for as long as the process runs.
  const trust = new SettingsFiles({
    shape: { tlsCa: tlsSettings.tlsCa, httpsCert: httpsSettings.httpsCert },
    settings,
    log,
  });
  const connections = new GatewayConnections(() => trust.current);
  const collector = new Collector(
    new HttpClusterSource({ nodes, gateways, connections, tokens, metricsToken }),
    Date.now,
    { queues, backups, warningMs: settings.backlogWarningMs },
  );
  return new WebConsole({
    collector,
    queues,
    listKeyspaces,
    gateways,
    connections,
    webDirectory: fileURLToPath(page),
  });
}
