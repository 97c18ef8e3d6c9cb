import { EMPTY_BYTES, type NodeId, type RangeId, rangeId } from '@holdfast/io';
import { type ConfState, lacksQuorum } from '@holdfast/raft';
import { META_RANGE, SYSTEM_KEYSPACE } from '../../range/bootstrap.ts';
import type { UnsafeRecovery } from '../../base/identity.ts';
import { pickNewest } from '../../control/placement/known-ranges.ts';
import { toHex } from '../../base/hex.ts';
import { DATA_KEYS_END, dataKey } from '../../base/tree-keys.ts';
import type { DiskReport, HexSpan, KeyspaceReport, ReplicaReport } from './disk-report.ts';

/** The distance from the highest id or generation in a surviving tree to the first new one. Logs and records can have higher ones. */
const NUMBER_GAP = 100_000;

/** The surviving disks cannot be made a cluster as they are. Nothing has been changed. */
export class RecoveryError extends Error {
  override readonly name = 'RecoveryError';
}

export interface RangeOutcome extends HexSpan {
  readonly range: RangeId;
  /**
   * - `intact`: a majority of its voters has survived, and with it every acknowledged write.
   * - `minority`: writes after `lastWriteMs` are lost, if there were any.
   * - `lost`: no replica has survived. The range is created again without rows, on the first of `nodes`.
   */
  readonly state: 'intact' | 'minority' | 'lost';
  /** The survivors with a replica. */
  readonly nodes: readonly NodeId[];
  /** Its surviving voters without a replica. */
  readonly emptyVoters: readonly NodeId[];
  /** See `RaftConfig`. */
  readonly lastChange: number;
  readonly lastWriteMs: number;
}

export interface RecoveryPlan extends UnsafeRecovery {
  readonly clusterId: string;
  /** In the order of their keys. Together they cover all keys. */
  readonly ranges: readonly RangeOutcome[];
  readonly keyspaces: readonly KeyspaceReport[];
  /** The generation of ranges that are created again, which is above that of all others. */
  readonly generation: number;
}

type Replica = ReplicaReport & { readonly node: NodeId };

/**
 * Decides how the nodes with these disks continue without all other nodes. The same reports, in any order, give the same plan.
 *
 * @throws RecoveryError
 */
export function planRecovery(reports: readonly DiskReport[]): RecoveryPlan {
  const disks = reports.toSorted((a, b) => a.node - b.node);
  checkDisks(disks);
  const survivors = disks.map(({ node }) => node);
  const replicas = disks.flatMap(({ node, replicas: own }) =>
    own.map((replica): Replica => ({ ...replica, node })),
  );
  const latest = disks.reduce((a, b) => (b.membersRevision > a.membersRevision ? b : a));
  const stranger = survivors.find((node) => !latest.members.includes(node));
  if (stranger !== undefined)
    throw new RecoveryError(`node ${stranger} is not a member of the cluster: leave its directory out`);
  const named = [
    ...latest.members,
    ...disks.flatMap(({ lostNodes }) => lostNodes),
    ...replicas.flatMap(listMembers),
  ];
  const lostNodes = [...new Set(named)].filter((node) => !survivors.includes(node)).sort((a, b) => a - b);
  // A replica that has been removed from its range takes part in nothing.
  const own = replicas.filter((replica) => listMembers(replica).includes(replica.node));
  const newest = pickNewest(own.map((replica) => ({ ...replica, id: replica.range })));
  const members = own
    .filter((replica) => listMembers(newest.get(replica.range) ?? replica).includes(replica.node))
    .sort(byStart);
  const surviving = survivingRanges(members, lostNodes);
  const generationsMin = fenceOutdated(members, lostNodes, surviving);
  if (!surviving.some(({ range }) => range === META_RANGE))
    throw new RecoveryError('no disk has the records of the cluster: restore a backup into a new cluster');
  const firstId = replicas.reduce((most, { range }) => Math.max(most, range), 0) + NUMBER_GAP;
  const lost = gapsBetween(surviving).map((span, i): RangeOutcome => {
    const nodes = [survivors[i % survivors.length]];
    return {
      ...span,
      range: rangeId(firstId + i),
      state: 'lost',
      nodes,
      emptyVoters: [],
      lastChange: 0,
      lastWriteMs: 0,
    };
  });
  const ranges = [...surviving, ...lost].sort(byStart);
  if (ranges.every(({ state }) => state === 'intact')) {
    throw new RecoveryError(
      'these nodes have a majority of every range, so no recovery is needed: start them, and remove the others with `holdfast cluster remove`',
    );
  }
  const generation = replicas.reduce((most, replica) => Math.max(most, replica.generation), 0) + NUMBER_GAP;
  const { clusterId, keyspaces } = latest;
  return {
    clusterId,
    survivors,
    lostNodes,
    groups: Object.fromEntries(
      surviving.map(({ range, nodes: holders, emptyVoters, lastChange }) => [
        range,
        { holders, emptyVoters, lastChange },
      ]),
    ),
    spans: members.map(({ node, start, end }) => ({ node, start, end })),
    ranges,
    keyspaces,
    generation,
    generationsMin,
    rangeIdMax: firstId + lost.length,
  };
}

function checkDisks(disks: readonly DiskReport[]): void {
  if (disks.length === 0) throw new RecoveryError('at least one data directory is needed');
  for (const [i, { node, clusterId, isStale }] of disks.entries()) {
    if (clusterId !== disks[0].clusterId)
      throw new RecoveryError(`nodes ${disks[0].node} and ${node} belong to different clusters`);
    if (node === disks[i - 1]?.node) throw new RecoveryError(`there are two different disks of node ${node}`);
    if (isStale && disks.length > 1)
      throw new RecoveryError(`the directory of node ${node} is an outdated copy: leave it out`);
    const earlier = disks.find(({ lostNodes }) => lostNodes.includes(node));
    if (earlier !== undefined)
      throw new RecoveryError(`node ${earlier.node} has already been recovered without node ${node}`);
  }
}

/** The ranges that the replicas form, by their latest descriptors. A replica that lags behind catches up through Raft. */
function survivingRanges(
  replicas: readonly Replica[],
  lostNodes: readonly NodeId[],
): readonly RangeOutcome[] {
  const ranges = new Map<RangeId, Replica[]>();
  for (const replica of replicas) ranges.set(replica.range, [...(ranges.get(replica.range) ?? []), replica]);
  return Array.from(ranges.values(), (all): RangeOutcome => {
    const latest = all.reduce((a, b) => (b.generation > a.generation ? b : a));
    const { range, start, generation } = latest;
    const nodes = all.map(({ node }) => node).sort((a, b) => a - b);
    // An older replica with these keys creates the range when it catches up.
    const hasKeys = (node: NodeId): boolean =>
      nodes.includes(node) ||
      replicas.some(
        (other) =>
          other.node === node && other.generation < generation && other.start <= start && start < other.end,
      );
    const confs = [...latest.confs, ...all.flatMap((copy) => copy.confs.slice(1))];
    const voters = new Set(confs.flatMap((one) => [...one.voters, ...one.votersOutgoing]));
    const emptyVoters = [...voters].filter((node) => !lostNodes.includes(node) && !hasKeys(node));
    const silent = [...lostNodes, ...emptyVoters];
    const hasLost = (one: ConfState): boolean =>
      listMembers({ conf: one }).some((node) => lostNodes.includes(node));
    if (confs.some((one) => lacksQuorum(one, silent) && !hasLost(one))) {
      throw new RecoveryError(
        `node ${latest.node} has an outdated replica of range ${range}, which node ${emptyVoters[0]} has left: leave the directory of one of these nodes out`,
      );
    }
    return {
      range,
      start,
      // A replica from before a split still has the keys of the right half, and will create that range.
      end: all.reduce((last, { end }) => (end > last ? end : last), start),
      state: confs.some((one) => lacksQuorum(one, silent)) ? 'minority' : 'intact',
      nodes,
      emptyVoters,
      lastChange: Math.max(...all.map(({ lastChange }) => lastChange)),
      lastWriteMs: Math.max(...all.map(({ lastWriteMs }) => lastWriteMs)),
    };
  });
}

/**
 * Two replicas with common keys must not both become leaders. That is a danger when the older one has lost its majority, and
 * does not need the vote of the newer one. It is then kept from leading until it has caught up.
 *
 * @param replicas in the order of their keys
 * @throws RecoveryError when no replica of its range exists that it could catch up with
 */
function fenceOutdated(
  replicas: readonly Replica[],
  lostNodes: readonly NodeId[],
  ranges: readonly RangeOutcome[],
): UnsafeRecovery['generationsMin'] {
  const latest = pickNewest(replicas.map(({ range: id, generation }) => ({ id, generation })));
  const generationsMin: Record<RangeId, number> = {};
  let open: readonly Replica[] = [];
  for (const replica of replicas) {
    open = open.filter(({ end }) => end > replica.start);
    for (const other of open) {
      const [older, newer] = other.generation < replica.generation ? [other, replica] : [replica, other];
      const { emptyVoters = [] } = ranges.find(({ range }) => range === older.range) ?? {};
      const needsNewer = listMembers(older).includes(newer.node) && !emptyVoters.includes(newer.node);
      const silent = [...lostNodes, ...emptyVoters];
      if (needsNewer || !older.confs.some((conf) => lacksQuorum(conf, silent))) continue;
      const { generation } = latest.get(older.range) ?? older;
      if (generation === older.generation) {
        throw new RecoveryError(
          `node ${older.node} has an outdated replica of range ${older.range}, which overlaps range ${newer.range} on node ${newer.node}: leave the directory of one of these nodes out`,
        );
      }
      generationsMin[older.range] = generation;
    }
    open = [...open, replica];
  }
  return generationsMin;
}

/** The keys that none of the spans has. */
function gapsBetween(spans: readonly HexSpan[]): readonly HexSpan[] {
  const gaps: HexSpan[] = [];
  const last = toHex(DATA_KEYS_END);
  let reached = toHex(dataKey(SYSTEM_KEYSPACE, EMPTY_BYTES));
  for (const { start, end } of [...spans.toSorted(byStart), { start: last, end: last }]) {
    if (start > reached) gaps.push({ start: reached, end: start });
    if (end > reached) reached = end;
  }
  return gaps;
}

function listMembers({ conf }: Pick<ReplicaReport, 'conf'>): readonly NodeId[] {
  return [...conf.voters, ...conf.votersOutgoing, ...conf.learners];
}

function byStart(a: HexSpan, b: HexSpan): number {
  return a.start < b.start ? -1 : a.start > b.start ? 1 : 0;
}
