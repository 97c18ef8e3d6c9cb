import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync } from 'node:fs';
import {
  formatNodeAddress,
  findEntryPoint,
  freeClusterPorts,
  httpUrl,
  nodeName,
  type Ports,
  listProcesses,
} from '@holdfast/launcher';
import { ROOT } from '../../../root.ts';
import { workloadsExcept } from '../workloads.ts';
import { LoggedChild, waitUntil } from './child.ts';
import { CLUSTER_ID, ROOT_KEY } from './cluster-id.ts';
import type { RunningSystem, StartOptions, System } from './system.ts';

/** What the benchmark reads of a node's status. */
interface Status {
  readonly ready: boolean;
  readonly ranges: readonly { readonly role: string }[];
}

/** Three data nodes, as they are deployed. */
export const holdfast: System = {
  name: 'holdfast',
  about: 'three data nodes, each write synced on a majority; @holdfast/client over TCP',
  replicas: 3,
  workloads: workloadsExcept('transaction', 'across', 'query'),
  missing: () =>
    existsSync(findEntryPoint(ROOT, 'data-node')) ? undefined : 'apps/data-node is not built: npm run build',
  start: async (options) => startNodes(options, await freeClusterPorts()),
};

/** Shows what encryption at rest costs. */
export const holdfastEncrypted: System = {
  ...holdfast,
  name: 'holdfast-encrypted',
  about: 'as holdfast, with encryption at rest',
  start: (options) =>
    holdfast.start({ ...options, settings: { HOLDFAST_ENCRYPTION_KEY: randomBytes(32).toString('hex') } }),
};

/** The same nodes, with a keyspace that needs no majority. */
export const holdfastLeaderless: System = withClientOptions(
  'holdfast-leaderless',
  'with a leaderless keyspace: a write is acknowledged when it is synced on one node',
  { isLeaderless: true },
);

/** Shows what idempotency keys cost. */
export const holdfastWithoutKeys: System = withClientOptions(
  'holdfast-without-keys',
  'without idempotency keys',
  {
    exactlyOnce: false,
  },
);

function withClientOptions(
  name: string,
  about: string,
  options: Partial<Record<'isLeaderless' | 'exactlyOnce', boolean>>,
): System {
  return {
    ...holdfast,
    name,
    about: `as holdfast, ${about}`,
    async start(startOptions) {
      const running = await holdfast.start(startOptions);
      const { target } = running;
      return { ...running, target: target.kind === 'holdfast' ? { ...target, ...options } : target };
    },
  };
}

/** Starts one application, with the settings that `npm start` gives it. */
export function startApplication(
  { directory, root = ROOT, nodeFlags = [], settings }: StartOptions,
  ports: Ports,
  name: string,
): LoggedChild {
  const layout = {
    root,
    dataDirectory: directory,
    clusterId: CLUSTER_ID,
    rootKey: ROOT_KEY,
    ports,
    logLevel: 'warn',
  };
  const server = listProcesses(layout).find((one) => one.name === name)!;
  return new LoggedChild(directory, { ...server, nodeFlags, settings: { ...server.settings, ...settings } });
}

export async function startNodes(options: StartOptions, ports: Ports): Promise<RunningSystem> {
  mkdirSync(options.directory, { recursive: true });
  const start = (i: number): LoggedChild => startApplication(options, ports, nodeName(i + 1));
  const children = ports.nodes.map((_, i) => start(i));
  const statuses = (): Promise<readonly Status[]> =>
    Promise.all(
      ports.nodes.map(async ({ http }) => {
        const response = await fetch(`${httpUrl(http)}/status`, { signal: AbortSignal.timeout(1000) });
        return (await response.json()) as Status;
      }),
    );
  const ready = (): Promise<void> =>
    waitUntil('the cluster', children, async () => (await statuses()).every((status) => status.ready));
  await ready();
  return {
    children,
    target: { kind: 'holdfast', addresses: ports.nodes.map(formatNodeAddress) },
    async leader() {
      const led = (await statuses()).map(
        (status) => status.ranges.filter((range) => range.role === 'leader').length,
      );
      return children[led.indexOf(Math.max(...led))];
    },
    async restart(child) {
      const i = children.indexOf(child);
      children[i] = start(i);
      await ready();
    },
    async stop() {
      await Promise.all(children.map((child) => child.stop()));
    },
  };
}
