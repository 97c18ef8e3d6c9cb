import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { HoldfastError } from '@holdfast/client';
import { EncryptedDisk, MasterKeys } from '@holdfast/encryption';
import type { Prng } from '@holdfast/io';
import { FileDisk } from '@holdfast/io-node';
import {
  describeEnding,
  type Ending,
  findEntryPoint,
  freePorts,
  pause,
  UnrecoverableError,
  until,
} from '@holdfast/launcher';
import type { NodeSettings } from '@holdfast/store';
import { Http } from '../../framework/http.ts';
import { ProcessCluster } from '../../framework/process-cluster.ts';
import { Links, NODE_HOSTS, type NodeHost } from '../proxy/links.ts';
import { NodeProxy } from '../proxy/node-proxy.ts';
import type { ChaosNode } from './chaos-node.ts';
import { fetchStatus } from './node-status.ts';
import { demandEqualReplicas, demandWholeTables } from './replicas.ts';
import { STORE_SETTINGS_VARIABLE } from './store-settings.ts';
import { Supervised } from './supervised.ts';
import { SEVERAL_RANGES } from '../../framework/server-processes.ts';

const HOST = '127.0.0.1';
/** Of the gateway; known to these tests alone. */
export const ROOT_KEY = `hf_dev_${randomBytes(32).toString('base64url')}`;
const root = join(import.meta.dirname, '..', '..', '..');
const PLAIN_NODE = fileURLToPath(import.meta.resolve('./plain-node.ts'));
const CONVERGE_MS = 30_000;
const STOP_MS_MAX = 20_000;
/** Errors that only the faults and settings of a chaos run explain. */
const FURTHER_CODES: ReadonlySet<string> = new Set([
  // Old versions can go after a second: a query that is held up for longer has lost its revision.
  'HF_COMPACTED',
  // A transaction has waited until its deadline for the locks of one whose range has no leader.
  'HF_CONFLICT',
  // Bytes are flipped on the way.
  'HF_PROTOCOL',
  // Blocks are damaged at rest. Anything but a wrong value will do.
  'HF_CORRUPTION',
]);

export interface ClusterOptions {
  /** Data directories and logs of the processes go here. */
  readonly directory: string;
  readonly random: Prng;
  /** Undefined: the data node as it is shipped. Otherwise the plain node with these settings. */
  readonly storage: Partial<NodeSettings> | undefined;
  readonly isEncrypted: boolean;
  /** Called with each line of {@link ChaosCluster.notes}. */
  readonly onNote: ((line: string) => void) | undefined;
}

/** Three data nodes and a gateway as processes of this machine; all connections to a node use its proxy. */
export class ChaosCluster extends ProcessCluster {
  readonly directory: string;
  readonly links: Links;
  readonly clusterId: string;
  readonly nodes: readonly ChaosNode[];
  readonly gateway: Supervised;
  readonly gatewayUrl: string;
  /** Sends plain requests to the gateway. */
  readonly http: Http;
  /** The steps of the run other than its faults, with their times. */
  readonly notes: string[] = [];
  readonly #onNote: ClusterOptions['onNote'];
  /** The faults that are beginning, in effect, or ending. */
  readonly #faults = new Set<Promise<void>>();

  static async create(options: ClusterOptions): Promise<ChaosCluster> {
    const links = new Links(options.random.fork());
    const ports = await freePorts(2 * NODE_HOSTS.length + 1);
    const proxies: NodeProxy[] = [];
    for (const [i, node] of NODE_HOSTS.entries())
      proxies.push(await NodeProxy.open(node, ports[i] ?? 0, links));
    return new ChaosCluster(options, links, ports, proxies);
  }

  private constructor(
    { directory, storage, isEncrypted, onNote }: ClusterOptions,
    links: Links,
    ports: readonly number[],
    proxies: readonly NodeProxy[],
  ) {
    super(`holdfast://${proxies.map(({ address }) => address).join(',')}`);
    const onUnexpectedEnd = (name: string, ending: Ending): void =>
      this.fail(new Error(`${name} ended by itself, ${describeEnding(ending)}`));
    this.directory = directory;
    this.#onNote = onNote;
    this.links = links;
    this.clusterId = randomBytes(16).toString('hex');
    const members = proxies.map(({ node, address }) => `${node}=${address}`).join(',');
    this.nodes = proxies.map((proxy, i) => {
      const name = `node-${proxy.node}`;
      const dataDirectory = join(directory, name);
      const httpPort = ports[NODE_HOSTS.length + i] ?? 0;
      const key = isEncrypted ? randomBytes(32).toString('hex') : undefined;
      const program = {
        name,
        ...(storage === undefined
          ? { entry: findEntryPoint(root, 'data-node') }
          : { entry: PLAIN_NODE, nodeFlags: ['--conditions=holdfast-source'] }),
        settings: {
          HOLDFAST_NODE_ID: String(proxy.node),
          HOLDFAST_CLUSTER_ID: this.clusterId,
          HOLDFAST_MEMBERS: members,
          ...SEVERAL_RANGES,
          HOLDFAST_ADDRESS: `${HOST}:${ports[i]}`,
          HOLDFAST_DATA_DIRECTORY: dataDirectory,
          HOLDFAST_HTTP_HOST: HOST,
          HOLDFAST_HTTP_PORT: String(httpPort),
          ...(key !== undefined && { HOLDFAST_ENCRYPTION_KEY: key }),
          [STORE_SETTINGS_VARIABLE]: JSON.stringify(storage ?? {}),
        },
        logFile: join(directory, `${name}.log`),
      };
      return {
        id: proxy.node,
        process: new Supervised(program, (ending) => onUnexpectedEnd(name, ending)),
        proxy,
        dataDirectory,
        disk:
          key === undefined ? new FileDisk() : new EncryptedDisk(new FileDisk(), MasterKeys.parse(key, name)),
        faultsDown: 0,
        faultsFrozen: 0,
        status: () => fetchStatus(`http://${HOST}:${httpPort}/status`),
      };
    });
    const gatewayPort = ports[2 * NODE_HOSTS.length] ?? 0;
    this.gatewayUrl = `http://${HOST}:${gatewayPort}`;
    this.http = new Http(this.gatewayUrl, ROOT_KEY);
    this.gateway = new Supervised(
      {
        name: 'gateway',
        entry: findEntryPoint(root, 'gateway'),
        settings: {
          HOLDFAST_HTTP_HOST: HOST,
          HOLDFAST_HTTP_PORT: String(gatewayPort),
          HOLDFAST_SEEDS: proxies.map(({ address }) => address).join(','),
          HOLDFAST_CLUSTER_ID: this.clusterId,
          HOLDFAST_ROOT_KEY: ROOT_KEY,
          HOLDFAST_LOG_LEVEL: 'warn',
        },
        logFile: join(directory, 'gateway.log'),
      },
      (ending) => onUnexpectedEnd('gateway', ending),
    );
  }

  node(id: NodeHost): ChaosNode {
    const node = this.nodes.find((candidate) => candidate.id === id);
    if (node === undefined) throw new Error(`there is no node ${id}`);
    return node;
  }

  note(what: string): void {
    const line = `${(this.clock.nowMs() / 1000).toFixed(3)} s  ${what}`;
    this.notes.push(line);
    this.#onNote?.(line);
  }

  /** {@link recover} waits for this fault to end. Its failure fails the run. */
  track(fault: Promise<void>): void {
    const tracked = fault
      .catch((error: unknown) => this.fail(error))
      .finally(() => this.#faults.delete(tracked));
    this.#faults.add(tracked);
  }

  override tolerates(error: HoldfastError): boolean {
    return super.tolerates(error) || FURTHER_CODES.has(error.code);
  }

  /**
   * Afterwards every node knows a leader of every range, and the gateway finds them.
   *
   * @throws DeadlineError; UnrecoverableError when a process does not stay up.
   */
  override async recover(ms: number): Promise<void> {
    await Promise.all(this.#faults);
    for (const { process } of this.nodes) process.start();
    this.gateway.start();
    const endMs = performance.now() + ms;
    const left = (): number => Math.max(1, endMs - performance.now());
    for (const node of this.nodes) {
      await until(`node ${node.id} is ready`, left(), async () => {
        demandRunning(node.process);
        return (await node.status()).ready;
      });
    }
    await until('the gateway is ready', left(), async () => {
      demandRunning(this.gateway);
      const response = await fetch(`${this.gatewayUrl}/readyz`, { signal: AbortSignal.timeout(2_000) });
      await response.arrayBuffer();
      return response.ok;
    });
  }

  /** Also stops every process in order, and reads all tables. */
  override async checkReplicas(): Promise<void> {
    this.note(
      `all replicas have the same ${await demandEqualReplicas(this.nodes, this.clusterId, CONVERGE_MS)} keys`,
    );
    for (const process of [this.gateway, ...this.nodes.map((node) => node.process)]) {
      const { name } = process.program;
      const ending = await Promise.race([process.terminate(), pause(STOP_MS_MAX)]);
      if (ending === undefined) throw new Error(`${name} received SIGTERM and does not end`);
      if (ending.code !== 0) throw new Error(`${name} stopped with ${describeEnding(ending)}`);
    }
    for (const node of this.nodes) await demandWholeTables(node);
    // A process may have ended by itself since the last wait.
    await this.pass(0);
  }

  /** The node that leads most ranges, as far as the living ones know. */
  async leader(): Promise<NodeHost | undefined> {
    const led = new Map<NodeHost, number>();
    const asked = this.nodes.map((node) =>
      node.status().then(
        ({ ranges }) => led.set(node.id, ranges.filter(({ role }) => role === 'leader').length),
        () => undefined,
      ),
    );
    await Promise.all(asked);
    const [most] = [...led].sort((a, b) => b[1] - a[1]);
    return most === undefined || most[1] === 0 ? undefined : most[0];
  }

  /** Ends every process at once and forgets every connection. */
  async destroy(): Promise<void> {
    await Promise.all([...this.nodes.map(({ process }) => process.kill()), this.gateway.kill()]);
    for (const { proxy } of this.nodes) proxy.close();
  }
}

function demandRunning(process: Supervised): void {
  if (!process.running)
    throw new UnrecoverableError(`${process.program.name} does not run: ${process.logTail()}`);
}
