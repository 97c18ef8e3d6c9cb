import { hostname } from 'node:os';
import type { ClientOptions } from '@holdfast/client';
import { DirectClient } from '@holdfast/client/direct';
import { type Clock, Prng, type Random } from '@holdfast/io';
import { nodeKernels, systemRandomSeed, TcpNetwork } from '@holdfast/io-node';
import {
  addressSetting,
  clusterIdSetting,
  type Environment,
  listSetting,
  nodeTokenSetting,
  SettingsFiles,
  TlsFiles,
  readTls,
  tlsSettings,
} from '@holdfast/service';
import type { Logger, MetricSource } from '@holdfast/telemetry';
import { ZONE_BYTES_MAX } from '@holdfast/wire';
import { z } from 'zod';
import { BackgroundClock, currentOrigin } from '../audit/request-origin.ts';
import { logClient } from './client-log.ts';
import { ClientCounts, ClientMetrics } from './client-metrics.ts';

/** The settings for the connection to the data nodes; refine them with `isWholeTls`. */
export const clusterSettings = {
  seeds: listSetting(addressSetting)
    .default(['127.0.0.1:7711', '127.0.0.1:7712', '127.0.0.1:7713'])
    .describe('Addresses of data nodes for the first connection: host:port,host:port.'),
  clusterId: clusterIdSetting
    .optional()
    .describe('Id of the cluster. Default: that of the first node that answers.'),
  clientToken: listSetting(nodeTokenSetting)
    .optional()
    .describe(
      'Shared secret that data nodes require from clients. Of a list, the first is presented. Read it from a file with HOLDFAST_CLIENT_TOKEN_FILE.',
    ),
  nodeToken: listSetting(nodeTokenSetting)
    .optional()
    .describe(
      'Shared secret for data nodes that require the same one from clients and nodes. Read it from a file with HOLDFAST_NODE_TOKEN_FILE.',
    ),
  zone: z
    .string()
    .max(ZONE_BYTES_MAX)
    .optional()
    .describe(
      'Name of the zone in which this process runs. Weak reads and leaderless requests prefer a data node with the same HOLDFAST_ZONE.',
    ),
  ...tlsSettings,
};

type ClusterSettings = z.output<z.ZodObject<typeof clusterSettings>>;

/** The connection of an app to its cluster. */
export interface ClusterConnection {
  readonly client: DirectClient;
  /** Names this process in the audit log. */
  readonly name: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly metrics: readonly MetricSource[];
  /** The current tokens for the data nodes, of which the first is presented; empty without any. */
  tokens(): readonly string[];
  close(): Promise<void>;
}

export interface ClusterOptions {
  readonly log: Logger;
  /** Name and version of the app, for the logs of the nodes. */
  readonly agent: string;
  /** Apply every write of this client once, even if its response is lost: see `ClientOptions`. */
  readonly exactlyOnce?: boolean;
  readonly trace?: ClientOptions['trace'];
  /** The one that the settings were read from. Default: that of the process. */
  readonly environment?: Environment | undefined;
}

/** Connects in the background: operations wait until a node responds. */
export function openCluster(
  settings: ClusterSettings,
  { log, agent, exactlyOnce = false, trace, environment }: ClusterOptions,
): ClusterConnection {
  const { clusterId, seeds } = settings;
  const tls = readTls(settings);
  const clock = new BackgroundClock();
  const name = `${agent} on ${hostname()}`;
  const random = new Prng(systemRandomSeed());
  const network = new TcpNetwork(tls === undefined ? {} : { tls });
  const tlsFiles = new TlsFiles({
    settings,
    renew: (identity) => network.renewTls(identity),
    log,
    environment,
  });
  const key = settings.clientToken === undefined ? 'nodeToken' : 'clientToken';
  const tokenFile = new SettingsFiles({
    shape: { [key]: clusterSettings[key] },
    settings: { [key]: settings[key] },
    log,
    environment,
  });
  const tokens = (): readonly string[] => tokenFile.current[key] ?? [];
  const counts = new ClientCounts();
  const client = new DirectClient({
    network,
    clock,
    random,
    kernels: nodeKernels,
    seeds,
    proxy: true,
    zone: settings.zone,
    observer: logClient(log, counts),
    agent,
    exactlyOnce,
    trace,
    auditOrigin: () => ({ ...currentOrigin(), process: name }),
    ...(clusterId === undefined ? {} : { clusterId }),
    currentToken: () => tokens()[0] ?? '',
  });
  return {
    client,
    name,
    clock,
    random,
    metrics: [new ClientMetrics(client, counts), tlsFiles],
    tokens,
    async close() {
      await client.close();
      tlsFiles.close();
      tokenFile.close();
    },
  };
}
