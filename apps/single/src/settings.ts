import { join } from 'node:path';
import { settingsSchema as adminSchema } from '@holdfast/admin/settings';
import { settingsSchema as nodeSchema } from '@holdfast/data-node/settings';
import { settingsSchema as gatewaySchema } from '@holdfast/gateway/settings';
import {
  claimDataDirectory,
  developmentKeyPath,
  ensureWrappingKeyFile,
  formatNodeAddress,
  HOST,
  listProcesses,
  readClusterId,
  readDevelopmentKey,
  readNodeTokens,
  readPorts,
  resolveDataDirectory,
  SINGLE_DIRECTORY,
} from '@holdfast/launcher';
import { type Environment, type LogSettings, readSettings, SettingsError } from '@holdfast/service';
import type { z } from 'zod';

/** Variables that would need different values for the three parts, or that this process derives, with what to use instead. */
const UNSUPPORTED: Readonly<Record<string, string>> = {
  HOLDFAST_HTTP_PORT: 'set HOLDFAST_PORT_BASE, or HOLDFAST_GATEWAY_PORT',
  HOLDFAST_CONFIG: 'set the variables of the settings',
  HOLDFAST_DATA_DIRECTORY: 'set HOLDFAST_DATA_DIR',
  HOLDFAST_CLUSTER_ID: 'the id is in the file cluster-id of the data directory',
  HOLDFAST_NODE_ID: 'this is node 1',
  HOLDFAST_MEMBERS: 'further nodes join with `holdfast data-node`',
  HOLDFAST_JOIN: 'further nodes join with `holdfast data-node`',
  HOLDFAST_SEEDS: 'further nodes join with `holdfast data-node`',
};

export interface SingleSettings extends LogSettings {
  readonly node: z.output<typeof nodeSchema>;
  readonly gateway: z.output<typeof gatewaySchema>;
  readonly admin: z.output<typeof adminSchema>;
  readonly dataDirectory: string;
  /** The file with the generated root key; undefined when the environment has one. */
  readonly keyFile: string | undefined;
  /** The longest time for which the parts drain, one after the other, in milliseconds. */
  readonly drainMs: number;
}

/**
 * The settings of the three parts: those that `holdfast start` gives a cluster of one node, unless the environment has others.
 * Creates the data directory with the id of the cluster and, outside of production, a wrapping key and a development key, which
 * is the default of the root key and of the node token.
 *
 * @throws SettingsError; Error when the data directory belongs to three local nodes, or has lost the data of its node
 */
export function readSingleSettings(workingDirectory: string, environment: Environment): SingleSettings {
  const isSet = (name: string): boolean => Boolean(environment[name] || environment[`${name}_FILE`]);
  const problems = Object.entries(UNSUPPORTED)
    .filter(([name]) => isSet(name))
    .map(([name, instead]) => `${name}: not available with --single; ${instead}`);
  if (problems.length > 0) throw new SettingsError(problems);
  const ports = readPorts(environment, [1]);
  const dataDirectory = resolveDataDirectory(workingDirectory, environment);
  claimDataDirectory(dataDirectory, 'single');
  const generates = (name: string): boolean => !isSet(name) && environment['HOLDFAST_ENV'] !== 'production';
  const generatesKey = generates('HOLDFAST_ROOT_KEY') && !isSet('HOLDFAST_ROOT_KEY_SHA256');
  const address = environment['HOLDFAST_ADDRESS'] || formatNodeAddress(ports.nodes[0]);
  const httpHost = environment['HOLDFAST_HTTP_HOST'] || HOST;
  const own = [
    { HOLDFAST_DATA_DIRECTORY: join(dataDirectory, SINGLE_DIRECTORY), HOLDFAST_MEMBERS: `1=${address}` },
    { HOLDFAST_SEEDS: address },
    {
      HOLDFAST_SEEDS: address,
      HOLDFAST_NODES: `1=${localUrl(httpHost, ports.nodes[0].http)}`,
      HOLDFAST_NODE_HTTP_PORT: String(ports.nodes[0].http),
      HOLDFAST_GATEWAYS: localUrl(httpHost, ports.gateway, isSet('HOLDFAST_HTTPS_CERT')),
    },
  ];
  const rootKey = generatesKey ? readDevelopmentKey(dataDirectory) : '';
  const wrappingKeyFile = generates('HOLDFAST_WRAPPING_KEY')
    ? ensureWrappingKeyFile(dataDirectory)
    : undefined;
  const nodeTokens = generates('HOLDFAST_NODE_TOKEN')
    ? readNodeTokens(dataDirectory, environment['HOLDFAST_ROOT_KEY'])
    : undefined;
  const readParts = (clusterId: string): Pick<SingleSettings, 'node' | 'gateway' | 'admin'> => {
    const specs = listProcesses({
      root: workingDirectory,
      dataDirectory,
      clusterId,
      rootKey,
      nodeTokens,
      wrappingKeyFile,
      ports,
      logLevel: 'info',
    });
    const [node, gateway, admin] = specs.map(({ settings }, i): Environment => {
      const defaults = Object.entries({ ...settings, ...own[i] }).filter(([name]) => !isSet(name));
      return { ...environment, ...Object.fromEntries(defaults) };
    });
    return {
      node: readSettings(nodeSchema, node),
      gateway: readSettings(gatewaySchema, gateway),
      admin: readSettings(adminSchema, admin),
    };
  };
  // A start with invalid settings must not leave an id, which would count as a founded cluster.
  readParts('0'.repeat(32));
  const parts = readParts(readClusterId(dataDirectory));
  return {
    ...parts.node,
    ...parts,
    dataDirectory,
    keyFile: generatesKey ? developmentKeyPath(dataDirectory) : undefined,
    drainMs:
      parts.gateway.leaveMs + Math.max(parts.gateway.drainMs, parts.admin.drainMs) + parts.node.drainMs,
  };
}

/** The URL at which this machine reaches a server that listens on `host`. */
export function localUrl(host: string, port: number, isHttps = false): string {
  const reachable = host === '0.0.0.0' || host === '::' ? HOST : host;
  return `${isHttps ? 'https' : 'http'}://${reachable.includes(':') ? `[${reachable}]` : reachable}:${port}`;
}
