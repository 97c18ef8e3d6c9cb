import type { ClientOptions } from '@holdfast/client';
import { DirectClient } from '@holdfast/client/direct';
import type { ServedClient } from '@holdfast/gateway/serve-client';
import { type Clock, Prng, type RangeId } from '@holdfast/io';
import { CLUSTER_ID, Coverage, Scheduler, StoreCluster, type StoreClusterOptions } from '@holdfast/sim';
import { REVISION_EPOCH_MS } from '@holdfast/wire';
import { Deadlines } from './deadlines.ts';
import { type Duration, durationMs } from './duration.ts';
import { type FaultName, SeededFaultInjector } from './faults.ts';
import { TimeTravel } from './time-travel.ts';
import { VirtualTime } from './virtual-time.ts';

const MIB = 2 ** 20;

/** A fast network and disks, and clocks without deviations. */
const MACHINES = {
  latency: { minMs: 0.1, meanMs: 0.5, spikes: 0, bandwidth: 100_000 },
  turnUs: 50,
  driftMax: 0,
  skewMsMax: 0,
  // Small, because the memory of a memtable is reserved at once.
  settings: { memtableBytes: MIB, segmentBytes: MIB },
  tree: { tableBytes: MIB, levelBaseBytes: 4 * MIB },
} as const satisfies Partial<StoreClusterOptions>;

/** The deadline of the cluster's own operations, in milliseconds. It outlasts the elections after a fault. */
const OWN_DEADLINE_MS = 30_000;

/** Revisions count the time from 2026 in 53 bits, which last until 2095. This leaves some years to advance. */
const START_MS_END = Date.UTC(2090, 0, 1);

export interface TestClusterOptions {
  /** Determines all delays and faults. Default 1. */
  readonly seed?: number;
  /** Default 3. */
  readonly nodes?: number;
  /** What happens from time to time. Default: nothing. */
  readonly faults?: readonly FaultName[];
  /** The time at which the clock of the cluster starts, in the years 2026 to 2089 (UTC). Default 2026-06-01T00:00:00Z. */
  readonly startAt?: Date;
}

/** Options of a client, without the parts that the cluster provides. */
export type TestClientOptions = Pick<ClientOptions, 'deadlineMs' | 'exactlyOnce' | 'observer'>;

/**
 * Starts a cluster in this process. It ends with `close`, or with `await using`.
 * @throws RangeError for a `startAt` outside of its range
 */
export async function startTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const cluster = new TestCluster(options);
  await cluster.ready();
  return cluster;
}

/**
 * Real nodes on simulated machines: disks, network and clocks are those of the simulator that tests Holdfast itself. Its
 * time passes only while operations are in progress, so nothing depends on the speed of the test.
 *
 * Equal seeds and equal operations, one after the other, meet equal faults at the same operations.
 */
export class TestCluster implements AsyncDisposable {
  readonly #scheduler = new Scheduler();
  readonly #cluster: StoreCluster;
  readonly #time: VirtualTime;
  readonly #travel: TimeTravel;
  readonly #faults: SeededFaultInjector;
  /** Of a machine without a process of its own. */
  readonly #clock: Clock;
  readonly #clients: DirectClient[] = [];
  readonly #gateways: ServedClient[] = [];
  #failure: Error | undefined;
  /** Calls in progress that can wait without an operation: for the leases of cached schemas, for a closed revision, or for a retry. */
  #waitingCalls = 0;

  constructor({ seed = 1, nodes = 3, faults = [], startAt }: TestClusterOptions) {
    const wallStartMs = startAt?.getTime();
    if (wallStartMs !== undefined && !(wallStartMs >= REVISION_EPOCH_MS && wallStartMs < START_MS_END))
      throw new RangeError(
        `startAt must be in the years 2026 to 2089, not ${startAt?.toJSON() ?? 'an invalid date'}`,
      );
    const scheduler = this.#scheduler;
    const report = (violation: Error): void => {
      this.#failure ??= violation;
      scheduler.fail(violation);
    };
    this.#cluster = new StoreCluster(
      scheduler,
      { ...MACHINES, seed, nodes, wallStartMs },
      new Coverage(),
      report,
    );
    this.#clock = this.#cluster.addClientMachine(0).clock;
    this.#faults = new SeededFaultInjector(this.#cluster, new Prng(seed), faults);
    this.#time = new VirtualTime(
      scheduler,
      () => this.#waitingCalls > 0 || this.#clients.some(({ pendingOps }) => pendingOps > 0),
    );
    this.#travel = new TimeTravel({
      time: this.#time,
      clock: this.#clock,
      deadlines: new Deadlines(
        () => this.#client({ exactlyOnce: true, deadlineMs: OWN_DEADLINE_MS, trace: () => undefined }),
        this.#clock,
      ),
      sleep: (ms) => this.#cluster.suspend(ms),
      hasFault: () => this.#faults.isActive,
      report,
    });
  }

  /** Resolves when the nodes have elected their leaders. */
  async ready(): Promise<void> {
    const { servers } = this.#cluster;
    for (const server of servers) this.#cluster.start(server);
    const isLed = ({ id }: { readonly id: RangeId }): boolean =>
      servers.some(({ node }) => node?.ranges.get(id)?.isLeader === true);
    await this.#time.until(() =>
      servers.some(({ node }) => node !== undefined && [...node.ranges.values()].every(isLed)),
    );
  }

  /** An ordinary client, as `connect` of `@holdfast/client` returns it. The cluster closes it. */
  connect(options: TestClientOptions = {}): DirectClient {
    return this.#travel.follow(this.#client({ exactlyOnce: true, ...options }), 'test');
  }

  /**
   * A gateway on a port of this machine, for clients of other languages and other processes: `http://127.0.0.1:port`. It accepts
   * any token. Also for `Deno.openKv`, with `/kv/default`.
   *
   * @param port 0: any free one
   * @returns its URL
   */
  async listen(port = 0): Promise<string> {
    // Most tests need no HTTP, which takes longer to load than a cluster to start.
    const { serveClient } = await import('@holdfast/gateway/serve-client');
    const client = this.#travel.follow(this.#client({ exactlyOnce: false, proxy: true }), 'gateway');
    const gateway = await serveClient(client, port);
    this.#gateways.push(gateway);
    return gateway.url;
  }

  /** Begins a fault now, at the next operation of any client. It ends by itself. */
  fail(fault: FaultName): void {
    this.#faults.next(fault);
  }

  /**
   * Lets time pass: values expire, faults end, leases that nobody renews end, and workers process the messages that become due.
   * The clients of {@link connect} keep their leases, locks and messages. All machines sleep while nothing is due, so that an hour
   * takes milliseconds.
   *
   * @param duration `500ms`, `90s`, `15m`, `12h`, `7d`, or milliseconds
   * @throws RangeError for anything else
   */
  async advance(duration: Duration): Promise<void> {
    await this.#travel.advance(durationMs(duration));
  }

  /** Milliseconds since 1970 in the cluster. */
  get nowMs(): number {
    return this.#clock.wallMs();
  }

  /** Ends gateways, clients and nodes. @throws the first internal error of a node */
  async close(): Promise<void> {
    await this.#travel.close();
    for (const gateway of this.#gateways.splice(0)) await gateway.close();
    for (const client of this.#clients.splice(0)) await client.close();
    this.#time.close();
    if (this.#failure !== undefined) throw this.#failure;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #client(options: Partial<ClientOptions>): DirectClient {
    const environment = this.#cluster.addClientMachine(this.#cluster.clientHosts.length);
    const { host } = environment.process;
    const client = new DirectClient({
      ...environment,
      seeds: this.#cluster.addresses,
      clusterId: CLUSTER_ID,
      trace: () => {
        this.#faults.operated(host);
        return undefined;
      },
      ...options,
    });
    this.#clients.push(client);
    this.#keepTimeGoing(client.schemas, ['set', 'delete', 'settle']);
    this.#keepTimeGoing(client.statements, ['page']);
    this.#keepTimeGoing(client.coordination, ['putFeed', 'restartFeed']);
    this.#keepTimeGoing(client.changeLogs, ['open', 'end', 'findRevision']);
    return client;
  }

  #keepTimeGoing<T extends object>(service: T, methods: readonly (keyof T)[]): void {
    for (const name of methods) {
      const call = service[name] as (...given: unknown[]) => Promise<unknown>;
      Reflect.set(service, name, (...given: unknown[]) => {
        const result = call.apply(service, given);
        this.#waitingCalls++;
        return result.finally(() => this.#waitingCalls--);
      });
    }
  }
}
