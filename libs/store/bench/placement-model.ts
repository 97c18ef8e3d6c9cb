/**
 * A model of a large cluster over the real planner: how many moves the loss of a zone causes, and how long they take. No
 * node runs; a copy takes as long as its bytes need. `npm run measure:placement -- --nodes 1000 --ranges 1000000`.
 */
import { encodePlacementRecord, type PlacementOrder, type RangeRecord } from '@holdfast/catalog';
import { type NodeId, nodeId, Prng, randomInteger, type RangeId, rangeId } from '@holdfast/io';
import { parseArgs } from 'node:util';
import type { Move, NodeView, RangeView } from '../src/control/placement/cluster-view.ts';
import { planMoves } from '../src/control/placement/plan-moves.ts';

const { values } = parseArgs({
  options: {
    nodes: { type: 'string', default: '1000' },
    ranges: { type: 'string', default: '1000000' },
    mebibytes: { type: 'string', default: '64' },
    looks: { type: 'string', default: '100000' },
  },
});
const NODES = Number(values.nodes);
const RANGES = Number(values.ranges);
const RANGE_BYTES = Number(values.mebibytes) * 2 ** 20;
const ZONES = 4;
const REPLICAS = 3;
/** What a node sends and receives for copies, in bytes per second. */
const COPY_BYTES_PER_SECOND = 100 * 2 ** 20;
/** An order, a learner, a joint change and their reports, in seconds: the part of a move that is not its bytes. */
const MOVE_SECONDS_MIN = 3;
/** Between two plans. A real cluster plans every second, so that copies follow each other sooner. */
const PLAN_SECONDS = 5;

/** Each move adds learners, enters and leaves a joint configuration: so often its record changes. */
const RECORDS_PER_MOVE = 3;
/** Of today. Revisions have this many digits. */
const REVISION = 1.2e14;

const zoneOf = (node: number): number => (node - 1) % ZONES;
let nodes: readonly NodeView[] = Array.from({ length: NODES }, (_, i) => ({
  id: nodeId(i + 1),
  zone: `zone ${zoneOf(i + 1)}`,
  isUp: true,
  loses: undefined,
  takes: true,
  capacityBytes: 2 ** 43,
}));

/** Each range in three of the four zones. */
function firstRanges(): RangeView[] {
  const random = new Prng(1);
  const perZone = Math.floor(NODES / ZONES);
  return Array.from({ length: RANGES }, (_, i) => {
    const voters = Array.from({ length: REPLICAS }, (_replica, replica) =>
      nodeId(randomInteger(random, 0, perZone - 1) * ZONES + ((i + replica) % ZONES) + 1),
    );
    const leader = voters[i % REPLICAS];
    return { id: rangeId(i + 1), voters, learners: [], isJoint: false, leader, bytes: RANGE_BYTES };
  });
}

/** Plans and executes moves until nothing is left to do. */
function settle(ranges: RangeView[]): Readonly<Record<string, number>> {
  const running = new Map<RangeId, Move & { readonly endsAt: number }>();
  // Two copies at a time share the bandwidth of a node.
  const moveSeconds = MOVE_SECONDS_MIN + (2 * RANGE_BYTES) / COPY_BYTES_PER_SECOND;
  let [seconds, moves, planMs, looks, metaBytesMax] = [0, 0, 0, 0, 0];
  for (; looks < Number(values.looks); looks++, seconds += PLAN_SECONDS) {
    for (const [id, { voters, endsAt }] of running) {
      if (endsAt > seconds) continue;
      const range = ranges[id - 1];
      const leader = range.leader !== 0 && voters.includes(range.leader) ? range.leader : voters[0];
      ranges[id - 1] = { ...range, voters, leader };
      running.delete(id);
    }
    const start = performance.now();
    const planned = planMoves({ nodes, ranges, running, replicas: REPLICAS });
    planMs += performance.now() - start;
    for (const move of planned) running.set(move.range, { ...move, endsAt: seconds + moveSeconds });
    moves += planned.length;
    metaBytesMax = Math.max(
      metaBytesMax,
      metaBytesPerSecond([...running.values()], planned.length / PLAN_SECONDS),
    );
    if (planned.length + running.size === 0) break;
  }
  const left = ranges.filter(({ voters }) => voters.some((node) => !nodes[node - 1].isUp)).length;
  const hours = Math.round(seconds / 36) / 100;
  const alive = nodes.filter(({ isUp }) => isUp).length;
  return {
    moves,
    'ranges left to repair': left,
    hours,
    'ms for each plan': Math.round(planMs / (looks + 1)),
    'MB/s from the leader of meta to the others': Math.round((metaBytesMax * (alive - 1)) / 1e5) / 10,
  };
}

/** What is written to `meta`: once a second all running orders, and the records of ranges that have changed. */
function metaBytesPerSecond(running: readonly Move[], movesPerSecond: number): number {
  const [move] = running;
  if (move === undefined) return 0;
  const order: PlacementOrder = { ...move, revision: REVISION };
  const record: RangeRecord = {
    id: move.range,
    start: 'ab'.repeat(25),
    end: 'ab'.repeat(25),
    generation: 12,
    leader: move.voters[0],
    voters: move.voters,
    learners: [],
    confRevision: REVISION,
    decision: { reason: move.reason, atMs: 1.8e12 },
  };
  const recordBytes = encodePlacementRecord(record).length;
  return (
    running.length * encodePlacementRecord([order]).length + movesPerSecond * RECORDS_PER_MOVE * recordBytes
  );
}

function replicasPerNode(ranges: readonly RangeView[]): string {
  const counts = new Map<NodeId, number>(nodes.flatMap(({ id, isUp }) => (isUp ? [[id, 0]] : [])));
  for (const { voters } of ranges) {
    for (const node of voters) if (counts.has(node)) counts.set(node, (counts.get(node) ?? 0) + 1);
  }
  const sorted = [...counts.values()].sort((a, b) => a - b);
  return `${sorted[0]} to ${sorted.at(-1)}`;
}

const ranges = firstRanges();
console.log(
  `${NODES} nodes in ${ZONES} zones, ${RANGES} ranges of ${values.mebibytes} MiB, ${REPLICAS} replicas`,
);
console.log(`replicas per node before: ${replicasPerNode(ranges)}`);
nodes = nodes.map((node) =>
  zoneOf(node.id) === 0 ? { ...node, isUp: false, loses: 'is dead', takes: false } : node,
);
console.log('one zone is lost:', settle(ranges));
console.log(`replicas per node afterwards: ${replicasPerNode(ranges)}`);
