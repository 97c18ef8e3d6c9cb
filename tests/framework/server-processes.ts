import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { requireOk, Child, findEntryPoint, freePorts, httpUrl, until } from '@holdfast/launcher';
import type { RunningGateway, Settings } from './gateway-cluster.ts';

export const ROOT = dirname(dirname(import.meta.dirname));
/** The programs that tests start: the bundles of `npm start`, which start in half the time of the compiled modules. */
export const BUNDLES = join(ROOT, '.holdfast', 'servers');
/** Far above what anything here needs on a machine with other work. */
export const WAIT_MS_MAX = 60_000;
/** Likewise for the start of a process. It needs a second of processor time, which can take 20 s on a crowded machine. */
export const START_MS = 4 * WAIT_MS_MAX;
const CLUSTER_ID = '0a1b2c3d4e5f60718293a4b5c6d7e8f9';
/** Most tests divide the keyspace `default`, so that their keys are in several ranges. */
export const SEVERAL_RANGES = { HOLDFAST_INITIAL_SPLITS: 'c,k,s' };
const run = promisify(execFile);

export interface RunningNode {
  readonly id: number;
  readonly address: string;
  readonly http: string;
  readonly child: Child;
}

/** The process of a gateway or an admin app. */
export interface RunningApp extends RunningGateway {
  readonly child: Child;
}

/** Servers that a test starts one by one, each in its own process. All are gone at the end, with their directories. */
export class ServerProcesses implements AsyncDisposable {
  readonly log: string[] = [];
  readonly #children: Child[] = [];
  #directory: string | undefined;

  /**
   * Starts a data node, and does not wait until it is ready.
   * @param settings of a node that joins; without them, it founds a cluster
   * @param further settings of either kind of node
   */
  async startNode(id: number, settings?: Settings, further: Settings = {}): Promise<RunningNode> {
    this.#directory ??= mkdtempSync(join(tmpdir(), 'holdfast-members-'));
    const [tcp, http] = await freePorts(2);
    const address = `127.0.0.1:${tcp}`;
    const spec = {
      name: `node-${id}`,
      entry: findEntryPoint(BUNDLES, 'data-node'),
      settings: {
        HOLDFAST_NODE_ID: String(id),
        HOLDFAST_CLUSTER_ID: CLUSTER_ID,
        HOLDFAST_ADDRESS: address,
        HOLDFAST_DATA_DIRECTORY: join(this.#directory, `node-${id}`),
        HOLDFAST_HTTP_PORT: String(http),
        ...SEVERAL_RANGES,
        ...(settings ?? { HOLDFAST_MEMBERS: `${id}=${address}` }),
        ...further,
      },
      url: httpUrl(http),
      ports: [tcp, http],
    };
    const child = new Child(spec, (line) => this.log.push(`${id} | ${line}`));
    this.#children.push(child);
    return { id, address, http: spec.url, child };
  }

  /**
   * Starts a gateway or an admin app, and waits until it is ready.
   * @param port default: any free one
   * @param build that the process runs
   */
  async startApp(
    name: 'gateway' | 'admin',
    settings: Settings,
    port?: number,
    build: string = BUNDLES,
  ): Promise<RunningApp> {
    const ports = port === undefined ? await freePorts(1) : [port];
    const url = httpUrl(ports[0]);
    const spec = {
      name,
      entry: findEntryPoint(build, name),
      settings: { HOLDFAST_HTTP_PORT: String(ports[0]), ...settings },
      url,
      ports,
    };
    const child = new Child(spec, (line) => this.log.push(`${name} | ${line}`));
    this.#children.push(child);
    await until(`${name} is ready`, START_MS, () => requireOk(`${url}/readyz`));
    return {
      url,
      child,
      async stop() {
        child.signal('SIGTERM');
        await child.ended;
      },
    };
  }

  /** Sends SIGKILL to all processes. */
  kill(): void {
    for (const child of this.#children) child.signal('SIGKILL');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.kill();
    await Promise.all(this.#children.splice(0).map(({ ended }) => ended));
    if (this.#directory !== undefined) rmSync(this.#directory, { recursive: true, force: true });
  }
}

/** `holdfast cluster …`, the command that operators use. */
export async function clusterCommand(
  url: string,
  ...words: readonly string[]
): Promise<readonly { id: number; state: string; drained?: true }[]> {
  const command = join(ROOT, 'apps/cli/bin/holdfast.js');
  const args = ['cluster', ...words, '--url', url, '--json', '--deadline-ms', '20000'];
  const { stdout } = await run(process.execPath, [command, ...args]);
  return (JSON.parse(stdout) as { members: { id: number; state: string }[] }).members;
}
