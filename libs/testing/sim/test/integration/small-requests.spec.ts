import { type KeyspaceId, pureKernels, type RangeId, utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import {
  encodeRangeMapRequest,
  encodeWatchCancel,
  encodeWatchStart,
  FrameType,
  KEY_BYTES_MAX,
  PROTOCOL_VERSION_MAX,
  readError,
  readWatchEnd,
} from '@holdfast/wire';
import { expect, it } from 'vitest';
import { SimulatedCluster } from '../../src/cluster/simulated-cluster.ts';
import { RawClient } from '../../testing/raw-client.ts';

const VERSION = PROTOCOL_VERSION_MAX;
const KEYSPACE = 1 as KeyspaceId;

/** One node that leads all ranges, and a client after its handshake. */
async function alone(different: ConstructorParameters<typeof SimulatedCluster>[0] = {}): Promise<{
  readonly cluster: SimulatedCluster;
  readonly client: RawClient;
}> {
  const cluster = new SimulatedCluster({ nodes: 1, ...different }).startAll();
  await cluster.settle(cluster.connect(0).keyspace('default').set('a', 1));
  const client = new RawClient(cluster.addClientMachine(1).network, cluster.addresses[0]!);
  await cluster.pass(100);
  return { cluster, client };
}

it(
  'a client that asks for the map all the time gets it as often as it takes it',
  FULL_SCALE_ONLY,
  async () => {
    const latency = { minMs: 0.1, meanMs: 0.1, spikes: 0, bandwidth: 1_000 };
    const { cluster, client } = await alone({ latency });
    for (let id = 1; id <= 10_000; id++)
      client.send(encodeRangeMapRequest(pureKernels, VERSION, id, { generation: 0 }));
    await cluster.pass(20_000);
    const refused = client.frames.filter(({ type }) => type === FrameType.error);
    expect(client.frames.length).toBeGreaterThan(1000);
    expect(refused.length).toBeGreaterThan(0);
    expect(readError(refused[0]!.payload).code).toBe('HF_OVERLOADED');
  },
);

it(
  'different intervals are watched up to a number of bytes, which long keys use up sooner',
  FULL_SCALE_ONLY,
  async () => {
    const { cluster, client } = await alone({ settings: { watch: { boundBytesMax: 3 * KEY_BYTES_MAX } } });
    const range = 4 as RangeId;
    const watch = (id: number, start: string): void => {
      const interval = {
        start: utf8(start.padEnd(KEY_BYTES_MAX, 'x')),
        end: utf8('kz'.padEnd(KEY_BYTES_MAX, 'x')),
      };
      const asked = {
        range,
        keyspace: KEYSPACE,
        ...interval,
        after: 0,
        credit: 1000,
        progressMs: 1000,
        tenant: 0,
      };
      client.send(encodeWatchStart(pureKernels, VERSION, id, asked));
    };
    const refused = (): readonly string[] =>
      client.frames
        .filter(({ type }) => type === FrameType.watchEnd)
        .map(({ requestId, payload }) => `${requestId} ${readWatchEnd(payload).reason}`);
    for (const [i, start] of ['k1', 'k2', 'k3'].entries()) watch(i + 2, start);
    await cluster.pass(100);
    expect(refused()).toEqual(['4 HF_OVERLOADED']);
    client.send(encodeWatchCancel(pureKernels, VERSION, 2));
    watch(5, 'k3');
    await cluster.pass(100);
    expect(refused()).toHaveLength(1);
  },
);
