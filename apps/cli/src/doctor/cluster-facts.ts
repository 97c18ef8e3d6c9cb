import type { ClusterStatus } from '@holdfast/client';
import type { ClusterView } from '@holdfast/service';
import { ClusterError } from '../cluster-error.ts';
import { verifyCluster } from '../commands/audit-commands.ts';
import { splitAddresses, type Target } from '../connection.ts';
import { HttpConnection } from '../http-connection.ts';
import type {
  ApiKeyFacts,
  BackupFacts,
  ClusterFacts,
  GatewayFacts,
  ScheduleFacts,
  ServerFacts,
} from './checklist.ts';
import type { Health } from './health.ts';

/** Reads the facts from a gateway and the admin app, with the token of an administrator. Nothing is changed. */
export function readClusterFacts(
  gateway: Target,
  admin: Target,
): ClusterFacts & {
  cluster(): Promise<ClusterStatus>;
  health(): Promise<Health>;
  silentAdmins(): Promise<readonly string[]>;
} {
  const [gateways, admins] = [gateway, admin].map((all) =>
    splitAddresses(all.url).map((url) => ({ ...all, url })),
  );
  return {
    nowMs: Date.now(),
    servers: once(() =>
      Promise.all([
        ...gateways.map((one) => probe(one, '/v1/cluster')),
        ...admins.map((one) => probe(one, '/v1/nodes')),
      ]),
    ),
    gateways: () =>
      Promise.all(
        gateways.map(async (one) => ({
          ...(await get<GatewayFacts>(one, '/v1/cluster/gateway')),
          url: one.url,
        })),
      ),
    nodes: once(async () => {
      const { nodes } = await get<ClusterView>(admin, '/v1/nodes');
      if (nodes.length === 0) throw new Error('the admin app does not know the members yet');
      return nodes;
    }),
    async apiKeys() {
      const all: ApiKeyFacts[] = [];
      for (let query = ''; ;) {
        const { keys, next } = await get<{ keys: ApiKeyFacts[]; next?: string }>(
          gateway,
          `/v1/api-keys${query}`,
        );
        all.push(...keys);
        if (next === undefined) return all;
        query = `?after=${next}`;
      }
    },
    schedules: async () => (await get<{ schedules: ScheduleFacts[] }>(admin, '/v1/schedules')).schedules,
    cluster: () => get<ClusterStatus>(gateway, '/v1/cluster'),
    health: () => get<Health>(admin, '/v1/health'),
    async silentAdmins() {
      const results = await Promise.allSettled(admins.map((one) => get(one, '/healthz')));
      return admins.filter((_, i) => results[i].status === 'rejected').map(({ url }) => url);
    },
    drills: async () => (await get<{ jobs: { state: string }[] }>(admin, '/v1/jobs?kind=backup-drill')).jobs,
    backups: once(() => get<BackupFacts>(admin, '/v1/backups')),
    auditProblems: async () => (await verifyCluster(gateway)).problems,
  };
}

/** @param path a route that needs a token */
async function probe(target: Target, path: string): Promise<ServerFacts> {
  await using outsider = new HttpConnection({ ...target, token: undefined, https: { ca: target.https?.ca } });
  const isOpen = (route: string): Promise<boolean> =>
    outsider.request({ method: 'GET', path: route }).then(
      () => true,
      (error: unknown) => {
        if (error instanceof ClusterError && error.status === 401) return false;
        throw error;
      },
    );
  return { url: target.url, isApiOpen: await isOpen(path), areMetricsOpen: await isOpen('/metrics') };
}

async function get<T>(target: Target, path: string): Promise<T> {
  await using connection = new HttpConnection(target);
  return (await connection.json({ method: 'GET', path })) as T;
}

function once<T>(read: () => Promise<T>): () => Promise<T> {
  let result: Promise<T> | undefined;
  return () => (result ??= read());
}
