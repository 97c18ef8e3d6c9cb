import { type Child, freePorts, until } from '@holdfast/launcher';
import { expect, it, onTestFinished } from 'vitest';
import { Pool } from 'undici';
import { Balancer, hasBalancer } from '../../framework/balancer.ts';
import { WAIT_MS_MAX, clusterOfFile } from '../../framework/launched-cluster.ts';
import { skipIf } from '../../framework/skip-if.ts';

const openCluster = clusterOfFile();

const CALLERS = 8;
const DEADLINE_MS = 5000;
/** The end of the log of the nodes, when a request has failed: it names the leaders. */
const LOG_CHARACTERS_SHOWN = 20_000;
/** Restarts of every process. `ROUNDS=10` gives a figure. */
const ROUNDS = Number(process.env['ROUNDS'] ?? 1);

it(
  'two gateways behind a balancer and three data nodes are restarted in turn, and no request fails',
  { ...skipIf(!hasBalancer, 'needs haproxy'), timeout: ROUNDS * 8 * WAIT_MS_MAX },
  async () => {
    const cluster = await openCluster();
    const [first = 0, second = 0] = await freePorts(2);
    const ports = [first, second];
    const start = async (port: number): Promise<Child> =>
      (await cluster.addGateway({ HOLDFAST_LEAVE_MS: '3000' }, port)).child;
    const gateways = await Promise.all(ports.map(start));
    let stopped = false;
    onTestFinished(() => {
      stopped = true;
      for (const gateway of gateways) gateway.signal('SIGKILL');
    });
    const balancer = await Balancer.start([first, second]);

    const pool = new Pool(balancer.url, {
      connections: CALLERS,
      headersTimeout: DEADLINE_MS,
      bodyTimeout: DEADLINE_MS,
    });
    const failures: string[] = [];
    let done = 0;
    let slowestMs = 0;
    const headers = { authorization: `Bearer ${cluster.rootKey}` };
    const call = async (caller: number): Promise<void> => {
      const path = `/v1/keyspaces/default/keys/rolling-${caller}`;
      for (let i = 0; !stopped; i++) {
        // Strong requests, each sent once: a POST is repeated by no proxy and no client.
        const request = i % 2 === 0 ? `POST ${path}:increment` : `GET ${path}`;
        const [method = '', target = ''] = request.split(' ');
        const sentMs = performance.now();
        try {
          const answer = await pool.request({ method: method as 'GET' | 'POST', path: target, headers });
          const body = await answer.body.text();
          if (answer.statusCode !== 200) failures.push(`${request}: ${answer.statusCode} ${body}`);
        } catch (error) {
          failures.push(`${request}: ${String(error)}`);
        }
        slowestMs = Math.max(slowestMs, performance.now() - sentMs);
        done++;
      }
    };
    const callers = Array.from({ length: CALLERS }, (_, i) => call(i));
    for (let round = 0; round < ROUNDS; round++) {
      for (const [i, port] of ports.entries()) {
        gateways[i].signal('SIGTERM');
        expect(await gateways[i].ended).toEqual({ code: 0, signal: null });
        gateways[i] = await start(port);
        const before = done;
        await until('requests go on', WAIT_MS_MAX, () => done > before + 100);
        await balancer.hasBoth();
      }
      for (const node of cluster.nodes) {
        expect(await cluster.end(node, 'SIGTERM')).toEqual({ code: 0, signal: null });
        await cluster.restart(node);
      }
      const figures = `${done} requests, ${failures.length} failed, slowest ${Math.round(slowestMs)} ms`;
      console.log(`round ${round + 1}: ${figures}`);
    }
    stopped = true;
    await Promise.all(callers);
    expect(failures, cluster.log.slice(-LOG_CHARACTERS_SHOWN)).toEqual([]);
    expect(done).toBeGreaterThan(500);
    await pool.close();
  },
);
