import { createConfState } from '@holdfast/raft';
import { nodeId, type NodeId, Prng, pureKernels, type RangeId, rangeId } from '@holdfast/io';
import { FRAME_HEADER_BYTES, FrameType } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import { SetClock } from '../../testing/set-clock.ts';
import { HybridClock } from '../base/time/hybrid-clock.ts';
import { NodeTime } from '../base/time/node-time.ts';
import { NodeLife } from '../base/node-life.ts';
import { type ConfirmedRanges, BatchedReadIndex } from './batched-read-index.ts';
import type { Replica } from './replica.ts';

const VOTERS = [1, 2, 3].map(nodeId);
const IDS = [7, 8].map(rangeId);

/** The replica of a range on one node, in the state that a test gives it. */
class FakeReplica {
  readonly id: RangeId;
  readonly raft: { id: NodeId; term: number; last: number; commit: number };
  readonly applied = { index: 5, term: 3, revision: 9 };
  readonly applier = { isIdle: true };
  readonly descriptor = { conf: createConfState(VOTERS) };
  readonly locks = { held: { size: 0 } };
  readonly completeRevision = 9;
  isMerging = false;
  isLeader: boolean;

  constructor(id: RangeId, node: NodeId) {
    this.id = id;
    this.raft = { id: node, term: 3, last: 5, commit: 5 };
    this.isLeader = node === VOTERS[0];
  }
}

class FakeNode {
  readonly id: NodeId;
  readonly clock = new HybridClock(new NodeTime(new SetClock()));
  readonly replicas: ReadonlyMap<RangeId, FakeReplica>;
  readonly readIndex: BatchedReadIndex;
  isConnected = true;
  /** Frames that this node has received. */
  received = 0;

  constructor(node: NodeId, nodes: ReadonlyMap<NodeId, FakeNode>) {
    this.id = node;
    this.clock.observe(100);
    this.replicas = new Map(IDS.map((id) => [id, new FakeReplica(id, node)]));
    const context = {
      kernels: pureKernels,
      random: new Prng(1),
      hybridClock: this.clock,
      life: new NodeLife(() => undefined),
    };
    const get = (range: RangeId): Replica | undefined => this.replicas.get(range) as unknown as Replica;
    const isLinked = (to: NodeId): boolean => this.isConnected && nodes.get(to)?.isConnected === true;
    this.readIndex = new BatchedReadIndex(
      context,
      { get },
      {
        roundTripTicks: 0,
        get links() {
          return new Map([...nodes.keys()].filter((to) => to !== node).map((to) => [to, undefined as never]));
        },
        sendFrame: (to, encode) => {
          if (!isLinked(to)) return false;
          const frame = encode(1);
          void Promise.resolve().then(() => nodes.get(to)!.receive(this.id, frame));
          return true;
        },
      },
    );
  }

  receive(from: NodeId, bytes: Uint8Array): void {
    this.received++;
    const [request, answer] = this.readIndex.peerFrames;
    const take = bytes[8] === FrameType.leaderRequest ? request[1] : answer[1];
    take(from, { payload: bytes.subarray(FRAME_HEADER_BYTES) } as Parameters<typeof take>[1]);
  }

  async confirmed(revision = 1, kind: keyof ConfirmedRanges = 'readable'): Promise<readonly RangeId[]> {
    const replicas = [...this.replicas.values()] as unknown as readonly Replica[];
    return Array.from((await this.readIndex.confirm(replicas, revision))[kind], ({ id }) => id);
  }
}

function cluster(): readonly [FakeNode, FakeNode, FakeNode] {
  const nodes = new Map<NodeId, FakeNode>();
  for (const id of VOTERS) nodes.set(id, new FakeNode(id, nodes));
  return [...nodes.values()] as [FakeNode, FakeNode, FakeNode];
}

describe('BatchedReadIndex', () => {
  it('confirms all ranges that a majority knows no later term of', async () => {
    const [leader, second, third] = cluster();
    expect(await leader.confirmed()).toEqual(IDS);
    second.replicas.get(IDS[0]!)!.raft.term = 4;
    expect(await leader.confirmed()).toEqual(IDS);
    third.replicas.get(IDS[0]!)!.raft.term = 4;
    expect(await leader.confirmed()).toEqual([IDS[1]]);
  });

  it('confirms nothing without a majority, after a while', async () => {
    const [leader, second, third] = cluster();
    second.isConnected = false;
    expect(await leader.confirmed()).toEqual(IDS);
    third.isConnected = false;
    expect(await leader.confirmed()).toEqual([]);
  });

  it('does not count a leader that is no voter any more', async () => {
    const [leader, , third] = cluster();
    // Nodes 3 and 4 can have elected another leader, which node 2 has not noticed.
    for (const { descriptor } of leader.replicas.values())
      descriptor.conf = createConfState([2, 3, 4].map(nodeId));
    for (const { raft } of third.replicas.values()) raft.term = 4;
    expect(await leader.confirmed()).toEqual([]);
  });

  it('leaves out ranges with writes, locks or merges in progress', async () => {
    const changes: readonly ((replica: FakeReplica) => void)[] = [
      ({ raft }) => raft.last++,
      ({ raft }) => raft.term++,
      ({ locks }) => (locks.held.size = 1),
      ({ applier }) => (applier.isIdle = false),
      (replica) => (replica.isMerging = true),
      (replica) => (replica.isLeader = false),
    ];
    for (const change of changes) {
      const [leader] = cluster();
      change(leader.replicas.get(IDS[0]!)!);
      expect(await leader.confirmed()).toEqual([IDS[1]]);
    }
  });

  it('confirms nothing at a revision that a write can still get', async () => {
    const [leader, second, third] = cluster();
    const ahead = second.clock.stamp(50) + 40;
    expect(await leader.confirmed(ahead)).toEqual([]);
    leader.clock.observe(ahead);
    expect(await leader.confirmed(ahead)).toEqual(IDS);
    // A later leader has the vote of one of them, and writes above it.
    expect(third.clock.read()).toBeGreaterThanOrEqual(ahead);
  });

  it('has all that was acknowledged also while a range has writes in progress', async () => {
    const [leader, second, third] = cluster();
    const { raft } = leader.replicas.get(IDS[0]!)!;
    raft.last++;
    expect(await leader.confirmed(1, 'complete')).toEqual(IDS);
    raft.commit++;
    expect(await leader.confirmed(1, 'complete')).toEqual([IDS[1]]);
    for (const { replicas } of [second, third]) replicas.get(IDS[1]!)!.raft.term = 4;
    expect(await leader.confirmed(1, 'complete')).toEqual([]);
  });

  it('brings the clocks of all nodes that respond, with one round for all calls of a turn', async () => {
    const [node, second, third] = cluster();
    const latest = third.clock.stamp(1);
    await Promise.all([1, 2, 3].map(() => node.readIndex.observeClocks()));
    expect(node.clock.read()).toBeGreaterThanOrEqual(latest);
    expect([node.received, second.received, third.received]).toEqual([2, 1, 1]);
    // A node that hangs delays a round by a few ticks.
    second.receive = () => undefined;
    const later = third.clock.stamp(1);
    const round = node.readIndex.observeClocks();
    await new Promise((resolve) => setImmediate(resolve));
    for (let i = 0; i < 4; i++) node.readIndex.tick();
    await round;
    expect(node.clock.read()).toBeGreaterThanOrEqual(later);
  });
});
