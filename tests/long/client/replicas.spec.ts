import type { DirectClient } from '@holdfast/client/direct';
import { type KeyspaceId, nodeId } from '@holdfast/io';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { StoreNodes } from '../../framework/store-nodes.ts';
import { connectToNodes } from '../../framework/patient-client.ts';

const ROWS = 12_000;
const BATCH_ROWS = 500;
const nodes = [1, 2, 3].map(nodeId);

let cluster: StoreNodes;
let db: DirectClient;
let keyspace: KeyspaceId;
beforeAll(async () => {
  cluster = await StoreNodes.start();
  db = await connectToNodes(cluster.target);
  // The nodes share an event loop, so a long turn of one delays the heartbeats of all.
  for (let first = 0; first < ROWS; first += BATCH_ROWS)
    await db
      .keyspace('default')
      .setMany(Array.from({ length: BATCH_ROWS }, (_, i) => [`row/${first + i}`, i] as const));
  keyspace = (await db.keyspaces.describe('default'))?.id as KeyspaceId;
});
afterAll(async () => {
  await db.close();
  await cluster.stop();
});

it('all replicas are read and compared, while writes go on', async () => {
  let [rows, from] = [0, new Uint8Array(0)];
  const writes = db
    .keyspace('default')
    .setMany(Array.from({ length: 500 }, (_, i) => [`row/${i}`, 'new'] as const));
  for (;;) {
    const compared = await db.replicas.compare(keyspace, from, nodes);
    expect(compared.digests.map(({ node, failure }) => [node, failure])).toEqual(
      nodes.map((node) => [node, undefined]),
    );
    expect(compared.agree).toBe(true);
    rows += compared.rows;
    if (compared.next === undefined) break;
    from = new Uint8Array(compared.next);
  }
  await writes;
  expect(rows).toBe(ROWS);
});

it('a compaction is asked for once, and followed', async () => {
  for (const node of nodes) {
    while (!(await db.replicas.compact(keyspace, node, 'a test'))) {
      // Each answer waits for a second.
    }
    expect(await db.replicas.compact(keyspace, node, 'a test')).toBe(true);
  }
});

it('an unreachable node is named', async () => {
  await cluster.nodes[2].stop(0);
  const compare = async (): Promise<unknown> => {
    const { digests, agree } = await db.replicas.compare(keyspace, new Uint8Array(0), nodes, {
      deadlineMs: 2000,
    });
    return { agree, failures: digests.map(({ failure }) => failure?.code) };
  };
  // On a busy machine, the running nodes can miss the deadline too.
  await expect
    .poll(compare)
    .toEqual({ agree: true, failures: [undefined, undefined, 'HF_DEADLINE_EXCEEDED'] });
});
