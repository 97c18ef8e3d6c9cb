import type { RangeId } from '@holdfast/io';
import { checkTree, CorruptionError } from '@holdfast/lsm';
import { readExpiry, type Node } from '@holdfast/store';
import { Violation } from '../checkers/violation.ts';
import { hostKernels } from '../world/host-kernels.ts';
import type { Machine } from '../world/machine.ts';
import type { Scheduler } from '../world/scheduler.ts';
import { digestNode } from './replica-digests.ts';
import { SCRATCH_DIRECTORY, TREE_DIRECTORY } from './directories.ts';
import type { StoreCluster } from './store-cluster.ts';
import type { Server } from './server.ts';

/** Longest time until idle replicas have the same index. */
const CONVERGE_MS = 10_000;
/** Longest time until ranges are where they should be, and nothing is left elsewhere. */
const PLACED_MS = 120_000;
/** A request whose client has left can wait until its deadline, and is gone a second later. */
const DEADLINE_MS_DEFAULT = 5000;
const CLEANUP_MS = 1000;
/** Longest time for the repair of damaged data, and the interval of checks. */
const REPAIR_MS = 30_000;
const REPAIR_POLL_INTERVAL_MS = 500;
/** Longest time for which a node may keep an abandoned transfer. */
const SCRATCH_MS = 30_000;
/** First byte of user keys in a tree. */
const DATA_KEYS = 2;
/** Longest time between the end of a replica and that of its keys in the tree, on a healed node. */
const REMOVAL_MS = 1000;
/** Most comparisons of all replicas, because changes can happen during each. */
const POLLS_MAX = 20;

/**
 * Checks a healed cluster without writes: every replica reaches the same index, has the same newest version of every
 * key and no leftover data, and all its tables are valid.
 *
 * @throws Violation
 */
export async function checkFinalState(cluster: StoreCluster): Promise<void> {
  const { scheduler, servers } = cluster;
  await scheduler.runUntil(scheduler.nowUs + PLACED_MS * 1000, () => misplacedIn(cluster) === undefined);
  const misplaced = misplacedIn(cluster);
  if (misplaced !== undefined) throw new Violation('liveness-placement', misplaced);
  const damaged = cluster.members.filter(({ rottenTables }) => rottenTables.size > 0);
  for (const server of damaged) await repaired(scheduler, server, digestNode);
  await scheduler.runUntil(scheduler.nowUs + CONVERGE_MS * 1000, () => unevenIn(cluster).length === 0);
  const uneven = unevenIn(cluster);
  if (uneven.length > 0) throw new Violation('liveness-converge', `replicas differ in ${uneven.join(', ')}`);
  await checkEqual(cluster);
  await checkSwept(cluster);
  const requestsMs = (cluster.options.deadlineMsMax ?? DEADLINE_MS_DEFAULT) + CLEANUP_MS;
  for (const { id, machine, node } of cluster.members) {
    const inFlight = (): number => node?.status().requestsInFlight ?? 0;
    await scheduler.runUntil(scheduler.nowUs + requestsMs * 1000, () => inFlight() === 0);
    if (inFlight() > 0)
      throw new Violation('nothing-left', `node ${id} still works on ${inFlight()} requests`);
    const spare = (): number => tableFiles(machine) - liveTables(node);
    await scheduler.runUntil(scheduler.nowUs + CONVERGE_MS * 1000, () => spare() === 0);
    if (spare() !== 0)
      throw new Violation('live-files', `node ${id} has ${spare()} table files more than tables`);
    const scratch = (): number => machine.disk.files(SCRATCH_DIRECTORY).length;
    await scheduler.runUntil(scheduler.nowUs + SCRATCH_MS * 1000, () => scratch() === 0);
    if (scratch() > 0)
      throw new Violation('live-files', `node ${id} keeps ${scratch()} files of snapshots that are over`);
  }
  for (const server of servers) {
    // A node that stays down does not repair anything.
    if (server.out && server.rottenTables.size > 0) continue;
    cluster.kill(server, 'kill');
    const { machine } = server;
    const environment = machine.start();
    const disk = cluster.options.wrapDisk?.(environment, machine.lives) ?? environment.disk;
    const report = await settled(
      scheduler,
      checkTree({ disk, kernels: hostKernels }, TREE_DIRECTORY),
      'a read of every table',
    );
    // Damage that was never read has not been found.
    const [fault] = report.faults.filter(({ path }) => !server.rottenTables.has(path));
    if (fault !== undefined)
      throw new Violation('tables-whole', `node ${server.id}: ${fault.path}: ${fault.detail}`);
  }
}

/** Expired values are removed whenever they are due, so replicas are compared while nothing is applied. */
async function checkEqual(cluster: StoreCluster): Promise<void> {
  const { scheduler } = cluster;
  for (let poll = 1; ; poll++) {
    const before = describePositions(cluster);
    const differences: string[] = [];
    let hasStrayKeys = false;
    const digests = new Map<RangeId, string>();
    for (const server of cluster.members) {
      const { ranges, strayKeys } = await repaired(scheduler, server, digestNode);
      if (strayKeys.length > 0) {
        hasStrayKeys = true;
        differences.push(
          `node ${server.id} has keys of ranges that it does not have: ${strayKeys.join(', ')}`,
        );
      }
      for (const [range, digest] of ranges) {
        const known = digests.get(range);
        if (known === undefined) digests.set(range, digest);
        else if (known !== digest)
          differences.push(`range ${range}: node ${server.id} has ${digest}, another one ${known}`);
      }
    }
    if (differences.length === 0) return;
    const isStill = !hasStrayKeys && before === describePositions(cluster) && unevenIn(cluster).length === 0;
    if (isStill || poll === POLLS_MAX) throw new Violation('equal-replicas', differences.join('; '));
    // A replica leaves the list of ranges before its keys leave the tree, and a backlog of expired values takes many entries.
    await scheduler.runUntil(scheduler.nowUs + REMOVAL_MS * 1000);
    await scheduler.runUntil(scheduler.nowUs + CONVERGE_MS * 1000, () => unevenIn(cluster).length === 0);
  }
}

/** Expired values are removed from every tree, not only hidden. */
async function checkSwept(cluster: StoreCluster): Promise<void> {
  const { scheduler } = cluster;
  for (const server of cluster.members) {
    const { id, node } = server;
    if (node === undefined) continue;
    const dueMs = node.time.nowMs();
    const overdue = async (): Promise<number> => {
      let keys = 0;
      for await (const { key, value } of node.tree.scan()) {
        const expiresAtMs = key[0] === DATA_KEYS ? readExpiry(value) : 0;
        if (expiresAtMs !== 0 && expiresAtMs <= dueMs) keys++;
      }
      return keys;
    };
    const deadlineUs = scheduler.nowUs + CONVERGE_MS * 1000;
    let left = await repaired(scheduler, server, overdue);
    while (left > 0 && scheduler.nowUs < deadlineUs) {
      await scheduler.runUntil(scheduler.nowUs + 1_000_000);
      left = await repaired(scheduler, server, overdue);
    }
    if (left > 0) throw new Violation('expired-removed', `node ${id} keeps ${left} keys that have expired`);
  }
}

function tableFiles({ disk }: Machine): number {
  return disk.files(TREE_DIRECTORY).filter(({ path }) => path.endsWith('.sst')).length;
}

function liveTables(node: Node | undefined): number {
  return node?.tree.stats().levels.reduce((sum, { tables }) => sum + tables, 0) ?? 0;
}

/**
 * Repeats a read of the data of a node until none of it is damaged. Any read can find damage: the index of an
 * open table is not read again.
 */
async function repaired<T>(
  scheduler: Scheduler,
  { id, node, rottenTables }: Server,
  read: (node: Node) => Promise<T>,
): Promise<T> {
  if (node === undefined) throw new Violation('liveness-converge', `node ${id} is not running`);
  const deadlineUs = scheduler.nowUs + REPAIR_MS * 1000;
  while (scheduler.nowUs < deadlineUs) {
    try {
      return await settled(scheduler, read(node), 'a scan of a tree');
    } catch (error) {
      if (!(error instanceof CorruptionError) || rottenTables.size === 0) throw error;
    }
    await scheduler.runUntil(scheduler.nowUs + REPAIR_POLL_INTERVAL_MS * 1000);
  }
  throw new Violation('liveness-repair', `node ${id} has damaged tables ${REPAIR_MS} ms after all is well`);
}

/** Applied and committed index of every replica. */
function describePositions({ members }: StoreCluster): string {
  return members
    .flatMap(({ id: server, node }) =>
      (node?.status().ranges ?? []).map(({ id, applied, commit }) => `${server}/${id}:${applied}/${commit}`),
    )
    .join(' ');
}

/** Ranges whose replicas have applied or committed different indexes. */
function unevenIn({ members }: StoreCluster): readonly string[] {
  const positions = new Map<RangeId, Set<string>>();
  for (const { node } of members) {
    for (const { id, applied, commit } of node?.status().ranges ?? []) {
      positions.set(id, (positions.get(id) ?? new Set()).add(`${applied}/${commit}`));
    }
  }
  return [...positions].flatMap(([id, at]) => (at.size === 1 ? [] : [`${id} (${[...at].join(' and ')})`]));
}

/**
 * A range with the wrong number of voters, or with a replica on a node that is no member of it; undefined when there is
 * none.
 */
function misplacedIn({ members, membership }: StoreCluster): string | undefined {
  // Damaged nodes that stay down are still members.
  const nodes = membership?.nodes.length ?? members.length;
  const wanted = Math.min(nodes, membership?.replicas ?? nodes);
  for (const { id: server, node } of members) {
    if (node === undefined) return `node ${server} is not running`;
    if (node.ranges.leaving > 0) return `node ${server} does not finish the removal of a replica`;
    for (const { id, voters, learners } of node.status().ranges) {
      const isMember = voters.includes(server) || learners.includes(server);
      if (!isMember)
        return `node ${server} keeps a replica of range ${id}, whose voters are ${voters.join()}`;
      if (voters.length !== wanted)
        return `range ${id} has the voters ${voters.join()}, ${wanted} are wanted`;
    }
  }
  return undefined;
}

/** Lets time pass until `work` settles. @throws Violation when it does not */
export async function settled<T>(
  scheduler: Scheduler,
  work: Promise<T>,
  what: string,
  timeoutMs: number = CONVERGE_MS,
): Promise<T> {
  let done = false;
  const mark = (): void => {
    done = true;
  };
  work.then(mark, mark);
  await scheduler.runUntil(scheduler.nowUs + timeoutMs * 1000, () => done);
  if (!done) throw new Violation('liveness-converge', `${what} does not end`);
  return work;
}
