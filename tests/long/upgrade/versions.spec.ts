import type { VersionRange } from '@holdfast/client';
import { DirectClient } from '@holdfast/client/direct';
import { keyspaceId, nodeId, pureKernels, rangeId, utf8 } from '@holdfast/io';
import { Node } from '@holdfast/store';
import {
  Consistency,
  DataRequestBuilder,
  encodeFrame,
  encodeHello,
  FRAME_HEADER_BYTES,
  FrameType,
  PROTOCOL_VERSION_MAX,
  readHelloAck,
} from '@holdfast/wire';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { Machine } from '../../../libs/testing/sim/src/world/machine.ts';
import { Scheduler } from '../../../libs/testing/sim/src/world/scheduler.ts';
import { SimNetwork } from '../../../libs/testing/sim/src/world/sim-network.ts';
import { helloWithZone, requestWithPriority } from '../../../libs/base/wire/testdata/version-two.ts';
import { CLUSTER_ID, StoreNodes } from '../../framework/store-nodes.ts';
import { clientHello } from '../../../libs/testing/sim/testing/raw-client.ts';
import { incrementDecimal } from '../../framework/decimal-increment.ts';
import { RawPeer } from '../../framework/raw-peer.ts';
import { connect } from '../../framework/patient-client.ts';

const NEXT = PROTOCOL_VERSION_MAX;
const OLD = NEXT - 1;

/** An upgrade half done: nodes 1 and 3 speak both versions, node 2 the old one. */
const RANGES = [
  [OLD, NEXT],
  [OLD, OLD],
  [OLD, NEXT],
] as const;
const expectedVersion = (a: number, b: number): number => (a === 2 || b === 2 ? OLD : NEXT);

/** Remembers, for each pair of nodes, in which versions frames came over their connection. */
function recordVersions(nodes: readonly Node[]): Map<string, Set<number>> {
  const seen = new Map<string, Set<number>>();
  for (const node of nodes) {
    const { services } = node;
    const peerFrame = services.peerFrame.bind(services);
    services.peerFrame = (from, frame) => {
      const pair = `${from}-${node.self.nodeId}`;
      const versions = seen.get(pair) ?? new Set();
      seen.set(pair, versions.add(frame.version));
      peerFrame(from, frame);
    };
  }
  return seen;
}

function expectPairsToHaveAgreed(seen: Map<string, Set<number>>): void {
  const pairs = ['1-2', '2-1', '1-3', '3-1', '2-3', '3-2'];
  expect([...seen.keys()].sort()).toEqual(pairs.toSorted());
  for (const pair of pairs) {
    const [a, b] = pair.split('-').map(Number);
    expect([pair, [...(seen.get(pair) ?? [])]]).toEqual([pair, [expectedVersion(a, b)]]);
  }
}

const CLIENTS: readonly (readonly [VersionRange, string])[] = [
  [{ min: OLD, max: OLD }, 'of the old version'],
  [{ min: OLD, max: NEXT }, 'of both versions'],
];

describe('the next version among the old one, over TCP', () => {
  let cluster: StoreNodes;
  let seen: Map<string, Set<number>>;

  beforeAll(async () => {
    cluster = await StoreNodes.start({ versions: RANGES });
    seen = recordVersions(cluster.nodes);
  });
  afterAll(() => cluster.stop());

  it.each(CLIENTS)('serves a client %o, %s', async (versions) => {
    await using db = await connect(cluster.target, { versions });
    const numbers = db.keyspace<number>('default');
    const keys = ['a', 'd', 'm', 'z'].map((key) => `${key}-${versions.max}`);
    await numbers.setMany(keys.map((key, i) => [key, i] as const));
    expect((await numbers.getMany(keys)).map((item) => item?.value)).toEqual([0, 1, 2, 3]);
  });

  it('every pair of nodes talks in the highest version that both speak', () => {
    expectPairsToHaveAgreed(seen);
    expect(cluster.fatal).toEqual([]);
  });

  it('a client that speaks neither is refused at once, with the reason', async () => {
    const failed = connect(cluster.target, { versions: { min: NEXT + 1, max: NEXT + 2 } });
    await expect(failed).rejects.toMatchObject({ code: 'HF_VERSION_MISMATCH', outcome: 'not_applied' });
  });

  it('a hello and a batch with fields of the next version are understood', async () => {
    const holder = cluster.nodes.find((node) => node.self.versionMax === NEXT)!;
    for (const node of cluster.nodes) {
      const both = encodeHello(pureKernels, 1, clientHello({ versionMin: OLD, versionMax: NEXT }));
      const peer = await RawPeer.open(node.address);
      const payload = helloWithZone(both.subarray(FRAME_HEADER_BYTES), 5);
      peer.send(encodeFrame(pureKernels, { type: FrameType.hello, requestId: 1, version: 1 }, payload));
      const ack = readHelloAck((await peer.frame(FrameType.helloAck)).payload);
      expect(ack.version).toBe(node.self.versionMax);
      if (node !== holder) continue;
      const builder = new DataRequestBuilder();
      builder.get(rangeId(2), keyspaceId(1), utf8(`a-${OLD}`));
      const head = { deadlineMs: 1000, consistency: Consistency.eventual, maxStalenessMs: 0, minRevision: 0 };
      const old = builder.toFrame(pureKernels, 7, NEXT, head).subarray(FRAME_HEADER_BYTES);
      const request = { type: FrameType.dataRequest, requestId: 7, version: NEXT } as const;
      peer.send(encodeFrame(pureKernels, request, requestWithPriority(old, 3)));
      expect(await peer.frame(FrameType.dataResponse)).toMatchObject({ version: NEXT, requestId: 7 });
      peer.destroy();
    }
  });
});

describe('the next version among the old one, in the simulator', () => {
  const members = RANGES.map((_, i) => ({ id: nodeId(i + 1), address: `10.0.0.${i + 1}:7711` }));
  let scheduler: Scheduler;
  let network: SimNetwork;
  let nodes: Node[];
  let machines: Machine[];

  /** Starts node `i` on its machine, with what is on its disk. */
  const open = async (
    i: number,
    [versionMin, versionMax]: readonly [number, number],
    finalize: 'automatic' | 'manual' = 'automatic',
  ): Promise<Node> => {
    const { id, address } = members[i];
    const node = await Node.open({
      ...machines[i].start(),
      directory: 'data',
      clusterId: CLUSTER_ID,
      nodeId: id,
      address,
      members,
      // Every pair of nodes is to talk.
      settings: { leaders: 'spread', commandVersion: OLD, finalize },
    });
    Object.assign(node.self, { versionMin, versionMax });
    nodes[i] = node;
    await node.listen();
    return node;
  };

  beforeEach(async () => {
    scheduler = new Scheduler('host');
    network = new SimNetwork(scheduler, 11, { minMs: 0.1, meanMs: 0.2, spikes: 0, bandwidth: 100_000 }, 20);
    nodes = [];
    machines = members.map(
      ({ id }) => new Machine(scheduler, network, id, { host: `10.0.0.${id}`, seed: 100 + id }),
    );
    const opening = RANGES.map((range, i) => open(i, range));
    let listening = false;
    void Promise.all(opening).then(() => (listening = true));
    await scheduler.runUntil(1_000_000, () => listening);
  });
  afterEach(() => expect(nodes.map(({ state }) => state)).toEqual(['serving', 'serving', 'serving']));

  const clientOf = (versions: VersionRange): DirectClient => {
    const machine = new Machine(scheduler, network, 50, { host: '10.0.1.1', seed: 7 });
    return new DirectClient({ ...machine.start(), seeds: members.map(({ address }) => address), versions });
  };
  const settled = async <T>(promise: Promise<T>): Promise<PromiseSettledResult<T>> => {
    let result: PromiseSettledResult<T> | undefined;
    void Promise.allSettled([promise]).then(([one]) => (result = one));
    await scheduler.runUntil(scheduler.nowUs + 20_000_000, () => result !== undefined);
    return result!;
  };

  it('pairs of nodes and clients settle on the highest version that both speak', async () => {
    const seen = recordVersions(nodes);
    for (const [versions] of CLIENTS) {
      const client = clientOf(versions);
      const numbers = client.keyspace<number>('default');
      const keys = ['a', 'd', 'm', 'z'].map((key) => `${key}-${versions.max}`);
      const written = await settled(numbers.setMany(keys.map((key, i) => [key, i] as const)));
      expect(written.status).toBe('fulfilled');
      const read = await settled(numbers.getMany(keys));
      expect(read).toMatchObject({ value: [{ value: 0 }, { value: 1 }, { value: 2 }, { value: 3 }] });
      await client.close();
    }
    expectPairsToHaveAgreed(seen);
  });

  it('a client that speaks neither is refused', async () => {
    const client = clientOf({ min: OLD - 1, max: OLD - 1 });
    expect(await settled(client.ready())).toMatchObject({
      status: 'rejected',
      reason: { code: 'HF_VERSION_MISMATCH' },
    });
    await client.close();
  });

  it('a manual upgrade keeps the old format until it is finalized', async () => {
    for (const machine of machines) machine.kill('kill');
    await settled(Promise.all(members.map((_, i) => open(i, [OLD, NEXT], 'manual'))));
    const client = clientOf({ min: OLD, max: NEXT });
    const formats = async (): Promise<readonly (number | undefined)[]> => {
      await scheduler.runUntil(scheduler.nowUs + 5_000_000, () => false);
      return nodes.map((node) => node.ranges.get(rangeId(2))?.applied.commandVersion);
    };
    expect(await formats()).toEqual([OLD, OLD, OLD]);
    expect(await settled(client.cluster.status())).toMatchObject({ value: { formats: OLD } });
    expect(await settled(incrementDecimal(client, 'a1'))).toMatchObject({ value: 'rounded' });
    expect(await settled(client.cluster.change({ finalize: true }))).toMatchObject({ status: 'fulfilled' });
    expect(await formats()).toEqual([NEXT, NEXT, NEXT]);
    expect(await settled(incrementDecimal(client, 'a2'))).toMatchObject({ value: 'exact' });
    expect(await settled(client.cluster.status())).toMatchObject({
      value: { formats: NEXT },
    });
    await client.close();
  });

  it('commands are written in the newest format once every member reads it, and from then on', async () => {
    const client = clientOf({ min: OLD, max: OLD });
    const numbers = client.keyspace<number>('default');
    const pass = (seconds: number): Promise<void> =>
      scheduler.runUntil(scheduler.nowUs + seconds * 1_000_000, () => false).then(() => undefined);
    const formats = async (): Promise<readonly (number | undefined)[]> => {
      await pass(2);
      expect((await settled(numbers.set('a', 1))).status).toBe('fulfilled');
      await pass(1);
      return nodes.map((node) => node.ranges.get(rangeId(2))?.applied.commandVersion);
    };
    const start = async (i: number): Promise<void> => {
      expect(await settled(open(i, [OLD, NEXT]))).toMatchObject({ status: 'fulfilled' });
    };
    expect(await formats()).toEqual([OLD, OLD, OLD]);
    machines[1].kill('kill');
    expect(await formats()).toEqual([OLD, OLD, OLD]);
    await start(1);
    expect(await formats()).toEqual([NEXT, NEXT, NEXT]);

    // It holds for a leader, too, that has not seen every member.
    for (const machine of machines) machine.kill('kill');
    await start(0);
    await start(1);
    expect((await formats()).slice(0, 2)).toEqual([NEXT, NEXT]);
    await start(2);
    await client.close();
  });
});
