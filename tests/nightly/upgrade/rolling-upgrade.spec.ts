import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import type { Client } from '@holdfast/client';
import { connect } from '@holdfast/client/node';
import { type KeyspaceId, keyspaceId, nodeId } from '@holdfast/io';
import { type Child, freePorts, httpUrl, until } from '@holdfast/launcher';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { buildOf, obstacleTo } from '../../../tools/release/build-of.ts';
import { command } from '../../framework/command.ts';
import { WAIT_MS_MAX, ROOT, START_MS, TestCluster } from '../../framework/cluster.ts';
import { startGateway } from '../../framework/further-gateway.ts';
import { Http, keyPath } from '../../framework/http.ts';
import { type KeyHttp, Workload } from '../../framework/workload.ts';
import { VariousWrites } from './various-writes.ts';

/** The build before the formats of this one: there is no release yet. `npm run release -- test-upgrade` names another one. */
const FIRST = '2eadc47fa4c7';
const EARLIER = process.env['HOLDFAST_UPGRADE_FROM'] ?? FIRST;
/** Its processes could hang at a late timer, before and after an upgrade. Tested is the way from a build without that. */
const REPAIRS = FIRST.startsWith(EARLIER) ? ['libs/client/src/tcp/engine/timer-wheel.ts'] : [];
/** This build, as it is published. */
const THIS = join(ROOT, 'packages', 'server');
/** How often the cluster is upgraded and returns. `ROUNDS=10` gives a figure. */
const ROUNDS = Number(process.env['ROUNDS'] ?? 1);
const DEADLINE = { 'holdfast-deadline-ms': '5000' };
/** The earlier build does not have this setting, and rejects unknown ones. */
const WITH_WAY_BACK = { HOLDFAST_FINALIZE: 'manual' };
/** The end of the log, when a step has failed. */
const LOG_CHARACTERS_SHOWN = 30_000;
const NODES = ['node-1', 'node-2', 'node-3'];
const DEFAULT_KEYSPACE: KeyspaceId = keyspaceId(1);

const obstacle = obstacleTo(EARLIER);

describe.skipIf(obstacle !== undefined)(
  `rolling upgrade from ${EARLIER}${obstacle ? `: ${obstacle}` : ''}`,
  () => {
    let earlier: string;
    let cluster: TestCluster;
    let spare: Child;
    let sparePort: number;
    let http: Http;
    let db: Client;
    let requests: Workload;
    let writes: VariousWrites;

    /** Each request is sent once, to the gateway that a balancer would choose. */
    const balanced: KeyHttp = {
      get: (key) => http.request('GET', keyPath(key), { headers: DEADLINE }),
      put: (key, body) => http.request('PUT', keyPath(key), { body, headers: DEADLINE }),
    };

    beforeAll(async () => {
      earlier = buildOf(EARLIER, REPAIRS);
      execFileSync(process.execPath, [join(ROOT, 'packages', 'prepack.ts')], { cwd: THIS, stdio: 'ignore' });
      cluster = await TestCluster.start(undefined, {}, earlier);
      [sparePort] = await freePorts(1);
      spare = await startGateway(cluster, sparePort, {}, earlier);
      http = new Http(cluster.gatewayUrl, cluster.rootKey);
      db = await connect(cluster.nodesUrl);
      requests = new Workload(balanced, 'upgrade').start();
      writes = new VariousWrites(db);
    }, 3 * START_MS);
    afterAll(async () => {
      await Promise.all([requests?.stop(), writes?.stop()]);
      await db?.close();
      await http?.close();
      spare?.signal('SIGKILL');
      await cluster?.[Symbol.asyncDispose]();
    });

    afterEach(async ({ task }) => {
      if (task.result?.state !== 'fail') return;
      const states = cluster.metricsTargets.node.map(async (address) => {
        const response = await fetch(`http://${address}/readyz`);
        return `${address}: ${await response.text()}`;
      });
      console.log(cluster.log.slice(-LOG_CHARACTERS_SHOWN), await Promise.allSettled(states));
    });

    const goOn = async (): Promise<void> => {
      const [acknowledged, done] = [requests.acknowledged, writes.done];
      await until('requests go on', WAIT_MS_MAX, () => {
        return requests.acknowledged > acknowledged + 200 && writes.done > done + 40;
      });
      const failures = { http: requests.failures.splice(0), client: writes.failures.splice(0) };
      expect(failures).toEqual({ http: [], client: [] });
    };

    /** Clients use the other gateway while one is replaced. */
    const sendTo = async (url: string): Promise<void> => {
      const before = http;
      http = new Http(url, cluster.rootKey);
      await before.close();
    };

    const replaceNodes = async (build: string): Promise<void> => {
      for (const name of NODES) {
        const settings = build === THIS ? WITH_WAY_BACK : {};
        expect(await cluster.replace(name, build, settings)).toEqual({ code: 0, signal: null });
        await goOn();
        await expectEqualReplicas(db);
      }
    };

    const replaceGateways = async (build: string): Promise<void> => {
      await sendTo(httpUrl(sparePort));
      expect(await cluster.replace('gateway', build)).toEqual({ code: 0, signal: null });
      await sendTo(cluster.gatewayUrl);
      spare.signal('SIGTERM');
      expect(await spare.ended).toEqual({ code: 0, signal: null });
      spare = await startGateway(cluster, sparePort, {}, build);
      await goOn();
    };

    /** A job that has begun before continues in the other build. */
    const replaceAdmin = async (build: string): Promise<void> => {
      const environment = { HOLDFAST_ADMIN: cluster.adminUrl, HOLDFAST_TOKEN: cluster.rootKey };
      const begun = await command(['job', 'start', 'integrity-scan', '--no-wait', '--json'], environment);
      expect(begun, begun.err).toMatchObject({ code: 0 });
      const { id } = JSON.parse(begun.out) as { readonly id: string };
      expect(await cluster.replace('admin', build)).toEqual({ code: 0, signal: null });
      const ended = await command(['job', 'watch', id, '--json'], environment);
      expect(ended, ended.err).toMatchObject({ code: 0 });
    };

    const rounds = Array.from({ length: ROUNDS }, (_, i) => i + 1);
    it.each(rounds)(
      'nodes, gateways and admin app become those of this build, and return (%i)',
      { timeout: 14 * START_MS },
      async () => {
        await replaceNodes(THIS);
        await replaceGateways(THIS);
        await replaceAdmin(THIS);
        await replaceAdmin(earlier);
        await replaceGateways(earlier);
        await replaceNodes(earlier);
      },
    );

    it('after the upgrade is finalized, new features work', { timeout: 8 * START_MS }, async () => {
      await replaceNodes(THIS);
      await replaceGateways(THIS);
      await replaceAdmin(THIS);
      const overRanges = () => db.keyspace<number>('default').atomic().set('a', 1).set('z', 1).commit();
      await expect(overRanges()).rejects.toMatchObject({ code: 'HF_UNSUPPORTED', outcome: 'not_applied' });
      const environment = { HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_TOKEN: cluster.rootKey };
      expect((await command(['cluster', 'members'], environment)).err).toContain('not finalized');
      expect(await command(['cluster', 'finalize'], environment)).toMatchObject({ code: 0, err: '' });
      await until('all ranges use the new formats', WAIT_MS_MAX, async () => (await overRanges()).committed);
      await goOn();
      await expectEqualReplicas(db);
    });

    it('and a node of the earlier build refuses to start', { timeout: 3 * START_MS }, async () => {
      await expect(cluster.replace('node-1', earlier)).rejects.toThrow(/format/);
      await cluster.replace('node-1', THIS, WITH_WAY_BACK);
      await goOn();
    });

    it('no acknowledged write is lost', async () => {
      await Promise.all([requests.stop(), writes.stop()]);
      await requests.verify();
      expect(requests.violations).toEqual([]);
      console.log(
        `${requests.acknowledged} writes and ${requests.reads} reads over HTTP, ${writes.done} operations of the client library`,
      );
    });
  },
);

async function expectEqualReplicas(db: Client): Promise<void> {
  const nodes = NODES.map((_, i) => nodeId(i + 1));
  for (let from: Uint8Array | undefined = new Uint8Array(0); from !== undefined;) {
    const compared = await db.replicas.compare(DEFAULT_KEYSPACE, from, nodes, { deadlineMs: WAIT_MS_MAX });
    expect(compared).toMatchObject({ agree: true, digests: nodes.map(() => ({ failure: undefined })) });
    from = compared.next;
  }
}
