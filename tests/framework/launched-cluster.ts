import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { OpResult } from '@holdfast/client';
import { IS_FULL_SCALE } from '@holdfast/io/test-scale';
import {
  requireOk,
  describeEnding,
  type Ending,
  freeClusterPorts,
  LocalCluster,
  nodeName,
  nodesUrl,
  until,
} from '@holdfast/launcher';
import { DELETE_RANGE_KEYS_MAX, isInternalKeyspace, OpKind } from '@holdfast/wire';
import { afterAll } from 'vitest';
import type { ClientOver, GatewayCluster, Settings, Way } from './gateway-cluster.ts';
import { Http } from './http.ts';
import { connectToGateway, connectToNodes, LAUNCHED_KEY } from './patient-client.ts';
import { ProcessCluster } from './process-cluster.ts';
import {
  BUNDLES,
  type RunningApp,
  ServerProcesses,
  SEVERAL_RANGES,
  START_MS,
  WAIT_MS_MAX,
} from './server-processes.ts';

export { BUNDLES, ROOT, START_MS, WAIT_MS_MAX } from './server-processes.ts';

/**
 * For an admin process that a test kills during a job, so that the next one takes over soon. Other processes keep the default: a pause
 * of two thirds of the lease can end an attempt, and a crowded machine causes pauses of more than a second.
 */
export const SHORT_JOB_LEASE: Settings = { HOLDFAST_JOB_LEASE_MS: '5000' };

export interface LaunchOptions {
  /** One process instead of five, as with `start --single`, for a test that ends no process. */
  readonly isSingle?: boolean;
  /** Gets the directory in which the nodes create theirs, `node-1` and so on. Its result is called when the processes have ended. */
  readonly prepare?: (directory: string) => () => void;
  /** For all processes. */
  readonly sharedSettings?: Settings;
  readonly gatewaySettings?: Settings;
  readonly nodeSettings?: Settings;
  /** The build that the processes run. */
  readonly build?: string;
}

/** A real cluster of real processes on free ports and in a directory of its own, both gone at the end. */
export class LaunchedCluster extends ProcessCluster implements GatewayCluster {
  readonly http: Http;
  readonly #cluster: LocalCluster;
  readonly #directory: string;
  readonly #lines: string[];
  readonly #added = new ServerProcesses();
  #onlyAdmin: RunningApp | undefined;
  readonly #unprepare: (() => void) | undefined;

  static async start(options: LaunchOptions = {}): Promise<LaunchedCluster> {
    const { prepare, sharedSettings, gatewaySettings, build = BUNDLES, isSingle = false } = options;
    const ports = await freeClusterPorts();
    const directory = mkdtempSync(join(tmpdir(), 'holdfast-test-'));
    const unprepare = prepare?.(directory);
    const lines: string[] = [];
    const cluster = new LocalCluster({
      root: build,
      dataDirectory: directory,
      ports: isSingle ? { ...ports, nodes: ports.nodes.slice(0, 1) } : ports,
      isSingle,
      sharedSettings,
      rootKey: LAUNCHED_KEY,
      gatewaySettings,
      nodeSettings: { ...SEVERAL_RANGES, ...options.nodeSettings },
      onLine: (name, line) => lines.push(`${name} | ${line}`),
      onEnd: (name, ending) => lines.push(`${name} | ended: ${describeEnding(ending)}`),
    });
    const test = new LaunchedCluster(cluster, directory, lines, unprepare);
    try {
      await cluster.start(START_MS);
      await until('the gateway is ready', START_MS, () => requireOk(`${cluster.gatewayUrl}/readyz`));
    } catch (error) {
      await test[Symbol.asyncDispose]();
      throw new Error(`the cluster did not start:\n${lines.join('\n')}`, { cause: error });
    }
    return test;
  }

  /** Has the data directory of each node: `node-1` and so on. */
  get directory(): string {
    return this.#directory;
  }

  private constructor(
    cluster: LocalCluster,
    directory: string,
    lines: string[],
    unprepare: (() => void) | undefined,
  ) {
    super(nodesUrl(cluster.ports.nodes));
    this.#unprepare = unprepare;
    this.#cluster = cluster;
    this.#directory = directory;
    this.#lines = lines;
    this.http = new Http(cluster.gatewayUrl, cluster.rootKey);
  }

  get gatewayUrl(): string {
    return this.#cluster.gatewayUrl;
  }

  /** What the gateway takes as a bearer token for everything. */
  get rootKey(): string {
    return this.#cluster.rootKey;
  }

  get adminUrl(): string {
    return this.#cluster.adminUrl;
  }

  /** Where each kind of process serves its metrics: `127.0.0.1:7721`. */
  get metricsTargets(): Readonly<Record<'node' | 'gateway' | 'admin', readonly string[]>> {
    const { nodes, gateway, admin } = this.#cluster.ports;
    const at = (port: number): string => `127.0.0.1:${port}`;
    return { node: nodes.map(({ http }) => at(http)), gateway: [at(gateway)], admin: [at(admin)] };
  }

  /** Where the data nodes listen: `127.0.0.1:7711`. */
  get addresses(): readonly string[] {
    return this.nodesUrl.replace('holdfast://', '').split(',');
  }

  get nowMs(): number {
    return Date.now();
  }

  get nodes(): readonly string[] {
    return this.#cluster.names.filter((name) => name.startsWith('node-'));
  }

  /** What the processes have said so far. */
  get log(): string {
    return this.#lines.join('\n');
  }

  connect<W extends Way = 'holdfast://'>(way?: W): Promise<ClientOver<W>> {
    const client =
      way === 'http://'
        ? connectToGateway(this.gatewayUrl, { token: this.rootKey })
        : connectToNodes(this.nodesUrl);
    return client as Promise<ClientOver<W>>;
  }

  /** @param build that the process runs */
  addGateway(settings: Settings = {}, port?: number, build?: string): Promise<RunningApp> {
    return this.#added.startApp(
      'gateway',
      { ...this.appSettings, HOLDFAST_WRAPPING_KEY_FILE: this.#cluster.wrappingKeyFile, ...settings },
      port,
      build,
    );
  }

  /** Starts one more admin process. */
  addAdmin(settings: Settings = {}): Promise<RunningApp> {
    return this.#added.startApp('admin', { ...this.appSettings, ...settings });
  }

  /**
   * Kills the admin process of the cluster, or that of the previous call, and starts another one. Any admin process can take any job,
   * so a test that depends on which one does, or on its place for backups, needs this instead of {@link addAdmin}.
   */
  async replaceAdmin(settings: Settings = {}): Promise<RunningApp> {
    await this.end('admin', 'SIGKILL');
    this.#onlyAdmin?.child.signal('SIGKILL');
    return (this.#onlyAdmin = await this.addAdmin(settings));
  }

  /** What a further gateway or admin app needs. */
  get appSettings(): Settings {
    return {
      HOLDFAST_SEEDS: this.addresses.join(),
      HOLDFAST_ROOT_KEY: this.rootKey,
      HOLDFAST_NODE_TOKEN: this.#cluster.nodeToken,
    };
  }

  /** The environment in which the command and the client library connect to the data nodes. */
  get nodesEnvironment(): Settings {
    return { HOLDFAST_URL: this.nodesUrl, HOLDFAST_TOKEN: this.rootKey };
  }

  /** Sends a request with the root key to the process at this URL. @throws Error for any status but 2xx. */
  async call<T>(url: string, method: string, path: string, body?: object): Promise<T> {
    const response = await fetch(url + path, {
      method,
      headers: { authorization: `Bearer ${this.rootKey}`, 'content-type': 'application/json' },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    if (!response.ok) throw new Error(`${response.status}: ${await response.text()}`);
    return (await response.json()) as T;
  }

  /** The node that leads most ranges, as soon as there is one. */
  leader(): Promise<string> {
    return until('a range has a leader', WAIT_MS_MAX, () => this.#cluster.leader());
  }

  /** The node that leads a range. */
  findLeader(range: number): Promise<string> {
    return until(`range ${range} has a leader`, WAIT_MS_MAX, async () => {
      const { ranges } = await this.#cluster.view();
      const leader = ranges.find(({ id }) => id === range)?.leader ?? 0;
      return leader !== 0 && nodeName(leader);
    });
  }

  /** Ends a node by a signal. */
  end(name: string, signal: 'SIGKILL' | 'SIGTERM'): Promise<Ending | undefined> {
    return this.#cluster.end(name, signal);
  }

  signal(name: string, signal: 'SIGSTOP' | 'SIGCONT' | 'SIGUSR2'): void {
    this.#cluster.signal(name, signal);
  }

  /**
   * Ends a process in order, and starts the one of another build in its place, with the same data.
   * @param settings that only this build has
   */
  async replace(name: string, build: string, settings: Settings = {}): Promise<Ending | undefined> {
    const ending = await this.#cluster.end(name, 'SIGTERM');
    this.#cluster.replace(name, build, settings);
    this.#cluster.spawn(name);
    await this.#cluster.ready(START_MS, [name]);
    return ending;
  }

  /** Starts nodes that have ended, and waits until they and the gateway are ready. */
  async restart(...names: readonly string[]): Promise<void> {
    for (const name of names) this.#cluster.spawn(name);
    await this.#cluster.ready(START_MS, [...names, 'gateway']);
  }

  /**
   * Deletes keyspaces, indexes and keys, ends added processes, and starts what a failed test has left dead. Keys for the API and
   * jobs stay.
   */
  async clear(): Promise<void> {
    await this.reset();
    await this.#added[Symbol.asyncDispose]();
    const dead = this.#cluster.names.filter((name) => this.#cluster.getPid(name) === undefined);
    await this.restart(...dead);
    await using db = await connectToNodes(this.nodesUrl, { deadlineMs: WAIT_MS_MAX });
    for (const { name, state } of await db.keyspaces.list()) {
      if (name !== 'default' && state === 'active') await db.keyspaces.delete(name);
    }
    for (const { name } of await db.indexes.list('default')) await db.indexes.delete('default', name);
    await db.keyspace('default').deleteRange({ prefix: '' });
    for (const { name: keyspace } of await db.keyspaceAdmin.listAll()) {
      if (!isInternalKeyspace(keyspace)) continue;
      for (let key: Uint8Array | undefined = new Uint8Array(0); key !== undefined;) {
        const deleted: OpResult = await db.execute({
          kind: OpKind.deleteRange,
          keyspace,
          key,
          limit: DELETE_RANGE_KEYS_MAX,
        });
        key = deleted.resumeKey?.slice();
      }
    }
    this.#lines.length = 0;
  }

  /** Ends everything at once. */
  kill(): void {
    this.#added.kill();
    this.#cluster.kill();
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 10 });
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await this.reset();
    await this.http.close();
    await this.#added[Symbol.asyncDispose]();
    await this.#cluster.stop();
    this.#unprepare?.();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

/**
 * Five processes for the tests of one file, which calls this at its top level. The result starts them at its first call, and returns
 * them running and without data. They end with the file, because an idle cluster takes a tenth of a core.
 */
export function clusterOfFile(): () => Promise<LaunchedCluster> {
  let cluster: LaunchedCluster | undefined;
  afterAll(() => cluster?.[Symbol.asyncDispose]());
  return async () => {
    await cluster?.clear();
    return (cluster ??= await LaunchedCluster.start());
  };
}

/** {@link clusterOfFile} at the full scale, and otherwise the shared process. Tests that need several nodes are `FULL_SCALE_ONLY`. */
export function scaledCluster(): () => Promise<LaunchedCluster> {
  return IS_FULL_SCALE ? clusterOfFile() : sharedProcess;
}

let shared: Promise<LaunchedCluster> | undefined;

/**
 * The single process that test files use one after the other, without data. Its start takes longer than most files, and a worker of
 * Vitest runs one file at a time.
 */
export async function sharedProcess(): Promise<LaunchedCluster> {
  shared ??= startShared();
  const cluster = await shared;
  await cluster.clear();
  return cluster;
}

async function startShared(): Promise<LaunchedCluster> {
  const cluster = await LaunchedCluster.start({
    isSingle: true,
    gatewaySettings: { HOLDFAST_WEBHOOK_ALLOW: '127.0.0.1' },
  });
  // Vitest ends its workers by this signal.
  process.once('SIGTERM', () => {
    cluster.kill();
    process.kill(process.pid, 'SIGTERM');
  });
  return cluster;
}
