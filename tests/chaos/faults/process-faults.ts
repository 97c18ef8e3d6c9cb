import { type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { describeEnding, pause } from '@holdfast/launcher';
import { type Fault, shuffled } from '@holdfast/sim';
import type { ChaosCluster } from '../cluster/chaos-cluster.ts';
import type { ChaosNode } from '../cluster/chaos-node.ts';
import type { Link } from '../proxy/link.ts';
import { NODE_HOSTS, type NodeHost } from '../proxy/links.ts';

type End = () => void | Promise<void>;

/** Begins a fault. `node` is a random one, or the leader for a name that ends with `-leader`. */
type Begin = (cluster: ChaosCluster, node: NodeHost, random: Random) => End | Promise<End>;

/** Time for a node to stop after SIGTERM. */
const STOP_MS_MAX = 20_000;

const kill: Begin = (cluster, node) => takeDown([cluster.node(node)], ({ process }) => process.kill());
const isolate: Begin = ({ links }, node) => cutAll(links.around(node));

/** Every fault of real processes: its shortest and longest duration in milliseconds, and its beginning. */
const FAULTS = {
  /** SIGKILL of one node; it starts again after the time. */
  kill: [50, 4_000, kill],
  'kill-leader': [50, 3_000, kill],
  'kill-all': [50, 1_000, ({ nodes }) => takeDown(nodes, ({ process }) => process.kill())],
  /** SIGTERM, and the process must end by itself with exit code 0. */
  stop: [50, 2_000, (cluster, node) => takeDown([cluster.node(node)], stopInOrder)],
  /** SIGSTOP, and SIGCONT after the time. */
  freeze: [100, 10_000, freeze],
  'freeze-leader': [1_000, 8_000, freeze],
  /** A node is cut off from the other nodes; clients still reach it. */
  isolate: [500, 6_000, isolate],
  'isolate-leader': [1_500, 6_000, isolate],
  /** Two nodes do not see each other; both see the third. */
  bridge: [
    500,
    6_000,
    ({ links }, node) => cutAll(links.betweenNodes.filter(({ from, to }) => from !== node && to !== node)),
  ],
  /** What the node sends reaches no other node; it hears everything. */
  mute: [500, 5_000, ({ links }, node) => cutAll(links.around(node).filter(({ from }) => from === node))],
  /** What other nodes send does not reach it; it is heard. */
  deaf: [500, 5_000, ({ links }, node) => cutAll(links.around(node).filter(({ to }) => to === node))],
  /** One direction of one link. */
  'one-way': [500, 5_000, ({ links }, _, random) => cutAll([randomPick(random, links.betweenNodes)])],
  /** Clients and gateway do not reach the node; the other nodes do. */
  'hide-from-clients': [
    500,
    5_000,
    ({ links }, node) => cutAll([...links.pair('clients', node), ...links.pair('gateway', node)]),
  ],
  /** Every link of one node is slow. */
  'slow-node': [1_000, 5_000, ({ links }, node, random) => delay(links.around(node), random, 20, 300)],
  /** All links are slow and of uneven speed. */
  'slow-links': [1_000, 5_000, ({ links }, _, random) => delay(links.all, random, 0, 150)],
  /** Chunks are lost and come late. */
  'lossy-links': [1_000, 5_000, ({ links }) => spoil(links.all, { loss: 0.1, corruption: 0 })],
  /** Bits flip on the way. */
  'corrupt-bytes': [500, 3_000, ({ links }) => spoil(links.all, { loss: 0, corruption: 0.01 })],
  /** Connections are reset. */
  reset: [0, 0, (cluster, _, random) => reset(cluster, random, false)],
  /** Connections end in the middle of a frame. */
  'reset-inside-frame': [0, 0, (cluster, _, random) => reset(cluster, random, true)],
  /** Connections, and those made meanwhile, drop everything for ever, without an error. */
  'black-hole': [100, 3_000, blackHole],
  /** Links are cut one by one in one order, and healed one by one in another. */
  swizzle: [2_000, 6_000, swizzle],
  /** SIGKILL of the gateway. */
  'kill-gateway': [50, 1_000, ({ gateway }) => gateway.kill().then(() => () => gateway.start())],
} as const satisfies Readonly<Record<string, readonly [number, number, Begin]>>;

export type FaultName = keyof typeof FAULTS;
export const FAULT_NAMES = Object.keys(FAULTS) as readonly FaultName[];

/** The fault for a nemesis. It begins and ends in the background, and the recovery of the cluster waits for that. */
export function createFault(cluster: ChaosCluster, name: FaultName): Fault {
  const [shortestMs, longestMs, begin]: readonly [number, number, Begin] = FAULTS[name];
  const beginAtNode = async (random: Random): Promise<End> => {
    const node = randomPick(random, NODE_HOSTS);
    return begin(cluster, name.endsWith('-leader') ? ((await cluster.leader()) ?? node) : node, random);
  };
  return {
    name,
    durationMs: [shortestMs, longestMs],
    begin: (random) => {
      const ending = Promise.withResolvers<void>();
      cluster.track(beginAtNode(random).then((end) => ending.promise.then(end)));
      return ending.resolve;
    },
  };
}

async function takeDown(
  nodes: readonly ChaosNode[],
  end: (node: ChaosNode) => Promise<unknown>,
): Promise<End> {
  for (const node of nodes) node.faultsDown++;
  await Promise.all(nodes.map(end));
  return () => {
    for (const node of nodes) if (--node.faultsDown === 0) node.process.start();
  };
}

/** A working node stops in order after SIGTERM, whatever the state of the others. @throws when it does not */
async function stopInOrder({ id, process }: ChaosNode): Promise<void> {
  if (process.frozen) return process.kill();
  let isLate = false;
  const timer = setTimeout(() => {
    // Another fault may have frozen it on the way.
    isLate = !process.frozen;
    void process.kill();
  }, STOP_MS_MAX);
  const ending = await process.terminate();
  clearTimeout(timer);
  if (isLate) throw new Error(`node ${id} received SIGTERM and still runs after ${STOP_MS_MAX} ms`);
  // A signal: killed by another fault, or stopped before it could listen to signals.
  if (ending !== undefined && ending.signal === null && ending.code !== 0)
    throw new Error(`node ${id} received SIGTERM and ended with ${describeEnding(ending)}`);
}

function freeze(cluster: ChaosCluster, id: NodeHost): End {
  const node = cluster.node(id);
  node.faultsFrozen++;
  node.process.freeze();
  return () => {
    if (--node.faultsFrozen === 0) node.process.thaw();
  };
}

function cutAll(links: readonly Link[]): End {
  const heals = links.map((link) => link.cut());
  return () => heals.forEach((heal) => heal());
}

/** The last fault to degrade a link decides its state, and the first one to end restores it. */
function delay(links: readonly Link[], random: Random, lowMs: number, highMs: number): End {
  for (const link of links) {
    const delayMs = randomInteger(random, lowMs, highMs);
    link.degrade({ delayMs, jitterMs: delayMs, loss: 0, corruption: 0 });
  }
  return () => links.forEach((link) => link.restore());
}

function spoil(links: readonly Link[], rates: { readonly loss: number; readonly corruption: number }): End {
  for (const link of links) link.degrade({ delayMs: 0, jitterMs: 0, ...rates });
  return () => links.forEach((link) => link.restore());
}

function reset({ nodes }: ChaosCluster, random: Random, isInsideFrame: boolean): End {
  for (const { proxy } of nodes) proxy.reset(() => randomChance(random, 0.5), isInsideFrame);
  return () => undefined;
}

function blackHole({ nodes, links }: ChaosCluster, _: NodeHost, random: Random): End {
  const ends = nodes.map(({ proxy }) => {
    const victims = new Set(links.hosts.filter(() => randomChance(random, 0.5)));
    return proxy.forget((from) => victims.has(from));
  });
  return () => ends.forEach((end) => end());
}

function swizzle({ links }: ChaosCluster, _: NodeHost, random: Random): End {
  const chosen = shuffled(random, links.betweenNodes).slice(
    0,
    randomInteger(random, 2, links.betweenNodes.length),
  );
  const stepMs = randomInteger(random, 100, 600);
  const heals = new Map<Link, () => void>();
  const steps = [
    ...chosen.map((link) => () => void heals.set(link, link.cut())),
    ...shuffled(random, chosen).map((link) => () => heals.get(link)?.()),
  ];
  let isOver = false;
  const work = (async (): Promise<void> => {
    for (const step of steps) {
      if (isOver) return;
      step();
      await pause(stepMs);
    }
  })();
  return () => {
    isOver = true;
    for (const heal of heals.values()) heal();
    return work;
  };
}
