import { type Prng, randomInteger } from '@holdfast/io';
import { Phase, type Server, type StoreCluster } from '@holdfast/sim';

/** Operations between two faults of a kind. */
const EVERY: readonly [number, number] = [5, 20];
/** How long a node is down, in milliseconds. */
const DOWN_MS: readonly [number, number] = [500, 3000];
/** How long a disk is slow, in milliseconds, and how many times slower. */
const SLOW_MS: readonly [number, number] = [500, 2000];
const SLOWDOWN = 300;
/** The longest way of a request to its node and through the log, in milliseconds. */
const LOST_MS = 50;
/** Longer than the default deadline of an operation, in milliseconds. */
const MAJORITY_MS: readonly [number, number] = [6000, 8000];

/** A fault that has begun. */
interface Begun {
  readonly afterMs: number;
  readonly end: () => void;
}
type Begin = (cluster: StoreCluster, random: Prng, clientHost: string) => Begun | undefined;

const FAULTS = {
  /** The connections of a client end after it has sent an operation, before the response. */
  'lost-answers': ({ servers, network }, _random, clientHost) => {
    const links = servers.map(({ machine }) => network.link(machine.host, clientHost));
    for (const link of links) link.sever();
    const end = (): void => {
      network.breakConnections((from, to) => from === clientHost || to === clientHost);
      for (const link of links) link.heal();
    };
    return { afterMs: LOST_MS, end };
  },
  /** A node that leads keys ends, and is started again. */
  'leader-dies': (cluster, random) => {
    const leader = cluster.servers.find(leads);
    if (leader === undefined) return undefined;
    leader.wanted = false;
    cluster.kill(leader, 'kill');
    return { afterMs: randomInteger(random, ...DOWN_MS), end: () => cluster.start(leader) };
  },
  /** A sync of the disk of one node takes 300 times as long. */
  'slow-disk': ({ servers }, random) => {
    const { faults } = servers[randomInteger(random, 0, servers.length - 1)].machine;
    faults.slowdown = SLOWDOWN;
    return { afterMs: randomInteger(random, ...SLOW_MS), end: () => void (faults.slowdown = 1) };
  },
  /** No node reaches another one: strong operations fail with 503. */
  'no-majority': ({ servers, network }, random) => {
    network.partition(...servers.map(({ machine }) => [machine.host]));
    return { afterMs: randomInteger(random, ...MAJORITY_MS), end: () => network.healAll() };
  },
} as const satisfies Readonly<Record<string, Begin>>;

export type FaultName = keyof typeof FAULTS;

/** Begins faults after numbers of operations that only the seed determines. */
export class SeededFaultInjector {
  readonly #cluster: StoreCluster;
  readonly #random: Prng;
  /** Operations until the next fault of each kind. */
  readonly #left: Map<FaultName, number>;
  readonly #wanted = new Set<FaultName>();
  /** One at a time, so that none hides another. */
  #isActive = false;

  constructor(cluster: StoreCluster, random: Prng, names: readonly FaultName[]) {
    this.#cluster = cluster;
    this.#random = random;
    this.#left = new Map(names.map((name) => [name, randomInteger(random, ...EVERY)]));
  }

  get isActive(): boolean {
    return this.#isActive;
  }

  /** The next operation meets this fault. */
  next(name: FaultName): void {
    this.#wanted.add(name);
  }

  /** A client sends an operation. */
  operated(clientHost: string): void {
    if (this.#isActive) return;
    for (const name of this.#wanted) {
      this.#wanted.delete(name);
      this.#begin(name, clientHost);
      return;
    }
    for (const [name, left] of this.#left) {
      this.#left.set(name, left - 1);
      if (left > 1) continue;
      this.#left.set(name, randomInteger(this.#random, ...EVERY));
      this.#begin(name, clientHost);
      return;
    }
  }

  #begin(name: FaultName, clientHost: string): void {
    const begin: Begin = FAULTS[name];
    const begun = begin(this.#cluster, this.#random, clientHost);
    if (begun === undefined) return;
    this.#isActive = true;
    // Of no machine, so that it ends whatever happens to them.
    this.#cluster.scheduler.schedule(begun.afterMs * 1000, Phase.input, undefined, () => {
      this.#isActive = false;
      begun.end();
    });
  }
}

function leads({ node }: Server): boolean {
  // Range 1 has the records of the cluster.
  return [...(node?.ranges.values() ?? [])].some(({ isLeader, id }) => isLeader && id > 1);
}
