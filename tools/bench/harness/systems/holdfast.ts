import { once } from 'node:events';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import {
  formatNodeAddress,
  findEntryPoint,
  freeClusterPorts,
  freePorts,
  httpUrl,
  nodeName,
  type Ports,
  listProcesses,
  RUNTIME_FLAGS,
} from '@holdfast/launcher';
import { ROOT } from '../../../root.ts';
import { WORKLOAD_NAMES } from '../workloads.ts';
import { LoggedChild, waitUntil } from './child.ts';
import { CLUSTER_ID, ROOT_KEY } from './cluster-id.ts';
import { nodeArguments } from './node-command.ts';
import type { RunningSystem, StartOptions, System } from './system.ts';

const PLAIN_ENTRY = join(import.meta.dirname, '..', 'holdfast-node.ts');
const PROFILE_PRELOAD = join(import.meta.dirname, '..', 'profile-preload.ts');
const NODES = 3;

/** What the benchmark reads of a node's status, from the message channel or over HTTP. */
interface Status {
  readonly ready: boolean;
  readonly ranges: readonly { readonly role: string }[];
}

/** Three data nodes as plain processes: the store without a framework. */
export const holdfast: System = {
  name: 'holdfast',
  about: 'three data nodes without NestJS, each write synced on a majority; @holdfast/client over TCP',
  replicas: NODES,
  workloads: WORKLOAD_NAMES,
  missing: () => undefined,
  async start(options) {
    const ports = await freePorts(NODES);
    const addresses = ports.map((port) => `127.0.0.1:${port}`);
    return startNodes(options, addresses, {
      start: (i) =>
        new LoggedChild(options.directory, {
          name: `node-${i + 1}`,
          command: process.execPath,
          args: [
            ...nodeArguments([...RUNTIME_FLAGS, ...(options.nodeFlags ?? [])]),
            PLAIN_ENTRY,
            String(i + 1),
            join(options.directory, `node-${i + 1}`),
            addresses.join(','),
            String(options.retentionMs ?? ''),
            ...(options.memoryBytes === undefined ? [] : [String(options.memoryBytes)]),
          ],
          ipc: true,
        }),
      async status(_, child, signal) {
        child.process.send('status');
        const [reply] = (await once(child.process, 'message', { signal })) as [{ readonly status: Status }];
        return reply.status;
      },
    });
  },
};

/** The same nodes, with a keyspace that needs no majority. */
export const holdfastLeaderless: System = {
  ...holdfast,
  name: 'holdfast-leaderless',
  about: 'as holdfast, with a leaderless keyspace: a write is acknowledged when it is synced on one node',
  async start(options) {
    const running = await holdfast.start(options);
    const { target } = running;
    return { ...running, target: target.kind === 'holdfast' ? { ...target, isLeaderless: true } : target };
  },
};

/** Three data node applications, as they are deployed. */
export const holdfastNest: System = {
  ...holdfast,
  name: 'holdfast-nest',
  about: 'three data node applications (NestJS), each write synced on a majority; @holdfast/client over TCP',
  missing: () =>
    existsSync(findEntryPoint(ROOT, 'data-node')) ? undefined : 'apps/data-node is not built: npm run build',
  start: async (options) => startNodeApplications(options, await freeClusterPorts()),
};

/** Starts one application, with the settings that `npm start` gives it. */
export function startApplication(options: StartOptions, ports: Ports, name: string): LoggedChild {
  const { directory, nodeFlags = [], profiled = false } = options;
  const layout = {
    root: ROOT,
    dataDirectory: directory,
    clusterId: CLUSTER_ID,
    rootKey: ROOT_KEY,
    ports,
    logLevel: 'warn',
  };
  const server = listProcesses(layout).find((one) => one.name === name)!;
  const preload = profiled ? ['--import', PROFILE_PRELOAD] : [];
  return new LoggedChild(directory, { ...server, nodeFlags: [...preload, ...nodeFlags], ipc: profiled });
}

export function startNodeApplications(options: StartOptions, ports: Ports): Promise<RunningSystem> {
  return startNodes(options, ports.nodes.map(formatNodeAddress), {
    start: (i) => startApplication(options, ports, nodeName(i + 1)),
    async status(i, _, signal) {
      const response = await fetch(`${httpUrl(ports.nodes[i].http)}/status`, { signal });
      return (await response.json()) as Status;
    },
  });
}

interface NodeKind {
  start(i: number): LoggedChild;
  status(i: number, child: LoggedChild, signal: AbortSignal): Promise<Status>;
}

async function startNodes(
  options: StartOptions,
  addresses: readonly string[],
  kind: NodeKind,
): Promise<RunningSystem> {
  mkdirSync(options.directory, { recursive: true });
  const children = addresses.map((_, i) => kind.start(i));
  const statuses = (): Promise<readonly Status[]> =>
    Promise.all(children.map((child, i) => kind.status(i, child, AbortSignal.timeout(1000))));
  const ready = (): Promise<void> =>
    waitUntil('the cluster', children, async () => (await statuses()).every((status) => status.ready));
  await ready();
  return {
    children,
    target: { kind: 'holdfast', addresses },
    async leader() {
      const led = (await statuses()).map(
        (status) => status.ranges.filter((range) => range.role === 'leader').length,
      );
      return children[led.indexOf(Math.max(...led))];
    },
    async restart(child) {
      const i = children.indexOf(child);
      children[i] = kind.start(i);
      await ready();
    },
    async stop() {
      await Promise.all(children.map((child) => child.stop()));
    },
  };
}
