import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '@holdfast/client';
import { connect } from '@holdfast/client/node';
import { nodeId } from '@holdfast/io';
import { freeClusterPorts, freePorts, LocalCluster, nodesUrl, until } from '@holdfast/launcher';
import { hostAndPort } from '../harness/load/address.ts';
import { HttpConnection, httpRequest } from '../harness/load/http-connection.ts';
import { inLoops } from '../harness/benchmark-cluster.ts';
import { cpuSeconds } from '../harness/process-usage.ts';

export const WAIT_MS_MAX = 600_000;
const SERVING = ['node-1', 'node-2', 'node-3', 'gateway'];

/** Three nodes and a gateway of some build, with default settings, in a temporary directory. A fourth node can be added. */
export class GrowingCluster implements AsyncDisposable {
  readonly processes: LocalCluster;
  /** Connected to the nodes. */
  readonly db: Client;
  readonly #spare: LocalCluster;
  readonly #idle: HttpConnection[] = [];

  static async start(root: string): Promise<GrowingCluster> {
    const ports = await freeClusterPorts();
    const [tcp, http] = await freePorts(2);
    const options = {
      root,
      dataDirectory: mkdtempSync(join(tmpdir(), 'holdfast-growth-')),
      logLevel: 'error',
      onLine: (name: string, line: string) => console.error(`${name}: ${line}`),
    };
    const processes = new LocalCluster({ ...options, ports });
    const spare = new LocalCluster({
      ...options,
      ports: { ...ports, nodes: [...ports.nodes, { id: 4, tcp, http }] },
    });
    process.once('exit', () => [processes, spare].forEach((cluster) => cluster.kill()));
    for (const name of SERVING) processes.spawn(name);
    await processes.ready(WAIT_MS_MAX, SERVING);
    return new GrowingCluster(
      processes,
      spare,
      await connect(nodesUrl(ports.nodes), { token: processes.nodeToken, deadlineMs: 60_000 }),
    );
  }

  private constructor(processes: LocalCluster, spare: LocalCluster, db: Client) {
    this.processes = processes;
    this.#spare = spare;
    this.db = db;
  }

  /** Sends a request to the gateway, and returns the body of the response. @throws Error unless it has succeeded */
  async request(
    method: string,
    path: string,
    body: unknown,
    token = this.processes.rootKey,
  ): Promise<string> {
    const address = new URL(this.processes.gatewayUrl).host;
    const { host, port } = hostAndPort(address);
    const connection = this.#idle.pop() ?? new HttpConnection(host, port);
    const headers = { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json' };
    const request = httpRequest(method, address, `/v1${path}`, headers, Buffer.from(JSON.stringify(body)));
    const [status, text] = await new Promise<[number, string]>((resolve) =>
      connection.send(request, (code, bytes) => resolve([code, bytes.toString()])),
    );
    if (status < 200 || status > 299) throw new Error(`${method} ${path}: ${status} ${text}`);
    this.#idle.push(connection);
    return text;
  }

  /** The gateway ends idle connections. */
  closeConnections(): void {
    for (const connection of this.#idle.splice(0)) connection.close();
  }

  /** The processor time of the nodes and the gateway during some work, in seconds. */
  async measureCpu(work: () => Promise<unknown>): Promise<number> {
    const read = (): number =>
      SERVING.reduce((sum, name) => sum + cpuSeconds(this.processes.getPid(name) ?? 0), 0);
    const before = read();
    await work();
    return read() - before;
  }

  /** The processor time of one call in microseconds, with `loops` of them in progress. A quarter as many warm the code up. */
  async measureCall(loops: number, count: number, call: (i: number) => Promise<unknown>): Promise<number> {
    await inLoops(loops, count / 4, (i) => call(count + i));
    const seconds = await this.measureCpu(() => inLoops(loops, count, call));
    this.closeConnections();
    return (1e6 * seconds) / count;
  }

  /** Kills the third node and starts it again. @returns the seconds until it is ready */
  async restartNode(): Promise<number> {
    await this.processes.end('node-3', 'SIGKILL');
    return measureSeconds(() => {
      this.processes.spawn('node-3');
      return this.processes.ready(WAIT_MS_MAX, ['node-3']);
    });
  }

  /** Resolves when the fourth node is a member. */
  async addNode(): Promise<void> {
    this.#spare.spawn('node-4');
    await this.db.cluster.addNode(nodeId(4), `127.0.0.1:${this.#spare.ports.nodes[3].tcp}`);
    await this.#spare.ready(WAIT_MS_MAX, ['node-4']);
  }

  /** Waits until the fourth node has this share of the ranges. @returns their number */
  awaitRebalancing(share: number): Promise<number> {
    return until('the new node has its ranges', 3 * WAIT_MS_MAX, async () => {
      await sleep(250);
      const ranges = await this.db.cluster.fetchRanges();
      const moved = ranges.filter(({ nodes }) => nodes.includes(nodeId(4))).length;
      return moved >= share * ranges.length && moved;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.closeConnections();
    await this.db.close();
    await Promise.all([
      ...SERVING.map((name) => this.processes.end(name, 'SIGKILL')),
      this.#spare.end('node-4', 'SIGKILL'),
    ]);
    rmSync(this.processes.dataDirectory, { recursive: true, force: true });
  }
}

export async function measureSeconds(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return (performance.now() - beganMs) / 1000;
}
