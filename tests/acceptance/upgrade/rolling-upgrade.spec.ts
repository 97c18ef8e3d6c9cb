import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type Client, model } from '@holdfast/client';
import { connect } from '@holdfast/client/node';
import { type Child, freePorts, httpUrl, until } from '@holdfast/launcher';
import { PROTOCOL_VERSION_MAX } from '@holdfast/wire';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { prepareBuild } from '../../../tools/release/prepare-build.ts';
import { LATEST_RELEASE } from '../../../tools/release/releases.ts';
import { command } from '../../framework/command.ts';
import { BUNDLES, WAIT_MS_MAX, START_MS, LaunchedCluster } from '../../framework/launched-cluster.ts';
import { incrementDecimal, readDecimal } from '../../framework/decimal-increment.ts';
import { Http } from '../../framework/http.ts';
import { Load } from '../../framework/load.ts';
import { VariousWrites } from './various-writes.ts';

/** How often the cluster is upgraded and returns. `ROUNDS=10` gives a figure. */
const ROUNDS = Number(process.env['ROUNDS'] ?? 1);
const DEADLINE_MS = 5_000;
const WITH_WAY_BACK = { HOLDFAST_FINALIZE: 'manual' };
/** The end of the log, when a step has failed. */
const LOG_CHARACTERS_SHOWN = 30_000;
const KNOWN = model(z.object({ known: z.int() }));
const NODES = ['node-1', 'node-2', 'node-3'];

describe(`rolling upgrade from ${LATEST_RELEASE.version} to the checkout`, () => {
  let earlier: string;
  const next = BUNDLES;
  let cluster: LaunchedCluster;
  let spare: Child;
  let sparePort: number;
  let http: Http;
  let db: Client;
  let requests: Load;
  let writes: VariousWrites;

  beforeAll(async () => {
    earlier = prepareBuild(LATEST_RELEASE.commit).servers;
    cluster = await LaunchedCluster.start({ build: earlier });
    [sparePort] = await freePorts(1);
    ({ child: spare } = await cluster.addGateway({}, sparePort, earlier));
    http = new Http(cluster.gatewayUrl, cluster.rootKey);
    db = await connect(cluster.nodesUrl, { token: cluster.rootKey });
    // Each request is sent once, to the gateway that a balancer would choose.
    const balanced = { request: (...request: Parameters<Http['request']>) => http.request(...request) };
    requests = await Load.start(cluster.nodesUrl, { http: balanced, deadlineMs: DEADLINE_MS });
    writes = new VariousWrites(db);
  });
  afterAll(async () => {
    await Promise.all([requests?.[Symbol.asyncDispose](), writes?.stop()]);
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
    const [acknowledged, done] = [requests.writes, writes.done];
    await until('requests go on', WAIT_MS_MAX, () => {
      return requests.writes > acknowledged + 200 && writes.done > done + 40;
    });
    const failures = { http: requests.errors.splice(0), client: writes.failures.splice(0) };
    expect(failures).toEqual({ http: [], client: [] });
  };

  const sums: string[] = [];
  /**
   * Whether an increment has the meaning of the next version. Earlier ones must keep theirs when a log is replayed. Until then, the write
   * of a model can be refused, but does no harm.
   */
  const isNextInEffect = async (): Promise<boolean> => {
    expect(await Promise.all(sums.map((_, i) => readDecimal(db, `decimal/${i}`)))).toEqual(sums);
    sums.push(await incrementDecimal(db, `decimal/${sums.length}`));
    const isNext = sums.at(-1) === 'exact';
    await db.keyspace('default').set('model', { known: 1, other: 1 });
    await Promise.allSettled([db.keyspace('default', KNOWN).set('model', { known: 2 })]);
    const { value } = (await db.keyspace('default').get('model')) ?? {};
    expect(value).toEqual({ known: isNext ? 2 : expect.any(Number), other: 1 });
    return isNext;
  };

  /** Clients use the other gateway while one is replaced. */
  const sendTo = async (url: string): Promise<void> => {
    const before = http;
    http = new Http(url, cluster.rootKey);
    await before.close();
  };

  const replaceNodes = async (build: string): Promise<void> => {
    for (const name of NODES) {
      const settings = build === next ? WITH_WAY_BACK : {};
      expect(await cluster.replace(name, build, settings)).toEqual({ code: 0, signal: null });
      await goOn();
      expect(await isNextInEffect()).toBe(false);
      await requests.cluster.checkReplicas();
    }
  };

  const replaceGateways = async (build: string): Promise<void> => {
    await sendTo(httpUrl(sparePort));
    expect(await cluster.replace('gateway', build)).toEqual({ code: 0, signal: null });
    await sendTo(cluster.gatewayUrl);
    spare.signal('SIGTERM');
    expect(await spare.ended).toEqual({ code: 0, signal: null });
    ({ child: spare } = await cluster.addGateway({}, sparePort, build));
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
    'nodes, gateways and admin app become those of the next version, and return (%i)',
    { timeout: 14 * START_MS },
    async () => {
      await replaceNodes(next);
      await replaceGateways(next);
      await replaceAdmin(next);
      await replaceAdmin(earlier);
      await replaceGateways(earlier);
      await replaceNodes(earlier);
    },
  );

  it(
    'after the upgrade is finalized, the cluster uses the new formats',
    { timeout: 8 * START_MS },
    async () => {
      await replaceNodes(next);
      await replaceGateways(next);
      await replaceAdmin(next);
      expect((await db.cluster.status()).formats).toBe(LATEST_RELEASE.format);
      const environment = { HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_TOKEN: cluster.rootKey };
      const members = promisify(execFile)(
        process.execPath,
        [join(next, 'dist', 'cli.js'), 'cluster', 'members'],
        { env: environment },
      );
      expect((await members).stderr).toContain('not finalized');
      expect(await command(['cluster', 'finalize'], environment)).toMatchObject({ code: 0, err: '' });
      expect((await db.cluster.status()).formats).toBe(PROTOCOL_VERSION_MAX);
      await until('the first node has applied commands of the new format', WAIT_MS_MAX, () => {
        const identity = readFileSync(join(cluster.directory, 'node-1', 'identity.json'), 'utf8');
        return identity.includes(`"formatVersion": ${PROTOCOL_VERSION_MAX}`);
      });
      await expect.poll(isNextInEffect).toBe(true);
      await goOn();
      await requests.cluster.checkReplicas();
    },
  );

  it('and a node of the earlier build refuses to start', async () => {
    await expect(cluster.replace('node-1', earlier)).rejects.toThrow(/format/);
    await cluster.replace('node-1', next, WITH_WAY_BACK);
    await goOn();
    expect(await isNextInEffect()).toBe(true);
    await requests.cluster.checkReplicas();
  });

  it('no acknowledged write is lost', async () => {
    await Promise.all([requests.stop(), writes.stop()]);
    await requests.check();
  });
});
