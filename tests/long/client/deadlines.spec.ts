import { keyspaceId, pureKernels, rangeId, utf8 } from '@holdfast/io';
import {
  Consistency,
  DataRequestBuilder,
  DataResponseReader,
  DEADLINE_MS_MAX,
  FrameType,
  PROTOCOL_VERSION_MAX,
} from '@holdfast/wire';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { StoreNodes } from '../../framework/store-nodes.ts';
import { RawPeer } from '../../framework/raw-peer.ts';
import { connect } from '../../framework/patient-client.ts';

let cluster: StoreNodes;
beforeAll(async () => {
  cluster = await StoreNodes.start({ settings: { electionTicks: 40 } });
});
afterAll(() => cluster.stop());

it('a node without a quorum answers each operation of a batch at its own deadline', async () => {
  await using db = await connect(cluster.target);
  await db.keyspace('default').set('a', 'before');
  // The range of the keys below `c`.
  const range = 2;
  const key = utf8('a');
  const peer = await RawPeer.greeted(await cluster.isolateLeader(rangeId(range)));
  // The first operation outlasts the test, and must not hold back the others.
  const deadlines = [DEADLINE_MS_MAX, 1000, 300];
  const batch = new DataRequestBuilder();
  batch.get(rangeId(range), keyspaceId(1), key, 0, deadlines[0]);
  batch.put(rangeId(range), keyspaceId(1), key, utf8('v'), { deadlineMs: deadlines[1] });
  batch.get(rangeId(range), keyspaceId(1), key, 0, deadlines[2]);
  const head = {
    deadlineMs: DEADLINE_MS_MAX,
    consistency: Consistency.strong,
    maxStalenessMs: 0,
    minRevision: 0,
  };
  const startedMs = performance.now();
  peer.send(batch.toFrame(pureKernels, 1, PROTOCOL_VERSION_MAX, head));
  const answered: number[] = [];
  while (answered.length < 2) {
    const { payload } = await peer.frame(FrameType.dataResponse);
    const reader = DataResponseReader.read(payload, deadlines.length);
    const tookMs = performance.now() - startedMs;
    for (let i = 0; i < reader.count; i++) {
      const op = reader.opIndex(i);
      answered.push(op);
      expect(reader.ok(i)).toBe(false);
      expect(reader.error(i).outcome).toBe(op === 1 ? 'unknown' : 'not_applied');
      expect(tookMs).toBeGreaterThan(deadlines[op] - 1);
    }
  }
  expect(answered.toSorted((a, b) => a - b)).toEqual([1, 2]);
  peer.destroy();
});
