import { OpenAccess } from '@holdfast/access';
import type { ComparedRows } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { nodeId, revision } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { CallerHandle } from '../../access/caller-handle.ts';
import type { JobContext } from './job-kind.ts';
import { replicaKinds } from './replica-kinds.ts';

const work = {
  caller: new OpenAccess().authenticate(),
  spendOperations: () => undefined,
  noteRefusal: () => undefined,
};
const members = [1, 2, 3].map((id) => ({ id: nodeId(id), address: '', state: 'voter' }));

/** Runs the scan with predefined checksums of the nodes, in order; undefined = the node does not respond. */
async function scan(
  pages: readonly (readonly (number | undefined)[])[],
  checkpoint?: unknown,
): Promise<unknown> {
  const asked: string[] = [];
  let page = 0;
  const replicas = {
    async compare(_: number, from: Uint8Array, nodes: readonly number[]): Promise<ComparedRows> {
      asked.push(`${Buffer.from(from).toString()}:${nodes.join('')}`);
      const sums = pages[page++];
      const failure = new HoldfastError('HF_TIMEOUT');
      const digests = nodes.map((node) => ({
        node: nodeId(node),
        checksum: sums[node - 1],
        failure: sums[node - 1] === undefined ? failure : undefined,
      }));
      const known = new Set(sums.filter((sum) => sum !== undefined));
      const next = page < pages.length ? Buffer.from(`k${page}`) : undefined;
      return { revision: revision(9), rows: 10, bytes: 100, digests, agree: known.size === 1, next };
    },
  };
  const client = {
    replicas,
    cluster: { members: async () => members },
    keyspaceAdmin: {
      listAll: async () => [{ id: 5, name: 'default', state: 'active', replication: 'raft' }],
    },
  } as unknown as DirectClient;
  const [kind] = replicaKinds(() => 0);
  const context = {
    parameters: {},
    checkpoint,
    signal: new AbortController().signal,
    id: 'job',
    fence: 1,
    client: new CallerHandle(client, work),
    pace: async () => undefined,
    progress: () => undefined,
    save: async () => undefined,
  } satisfies JobContext;
  return { result: await kind.run(context), asked };
}

it('leaves out a node that is silent', async () => {
  expect(
    await scan([
      [7, 7, undefined],
      [8, 8],
    ]),
  ).toEqual({
    result: { rows: 20, bytes: 200, nodes: [1, 2], absent: [3] },
    asked: [':123', 'k1:12'],
  });
});

it('names where replicas differ', async () => {
  await expect(
    scan([
      [7, 7, 7],
      [8, 9, 8],
      [1, 1, 1],
    ]),
  ).rejects.toMatchObject({
    code: 'HF_CORRUPTION',
    detail: 'replicas differ: default from "k1" (node 1 8, node 2 9, node 3 8)',
  });
});

it('goes on from its checkpoint', async () => {
  const from = Buffer.from('k7').toString('base64url');
  const place = { keyspace: 5, from, rows: 50, bytes: 500, absent: [], differences: [] };
  expect(await scan([[1, 1, 1]], place)).toMatchObject({ result: { rows: 60 }, asked: ['k7:123'] });
});

it('leaves out leaderless keyspaces, and one that is deleted meanwhile', async () => {
  const compacted: number[] = [];
  const client = {
    replicas: {
      async compact(keyspace: number): Promise<boolean> {
        if (keyspace === 6) throw new HoldfastError('HF_KEYSPACE_NOT_FOUND');
        compacted.push(keyspace);
        return true;
      },
      async compare(keyspace: number): Promise<ComparedRows> {
        if (keyspace === 6) throw new HoldfastError('HF_KEYSPACE_NOT_FOUND');
        const digests = [{ node: nodeId(1), checksum: 7, failure: undefined }];
        return { revision: revision(9), rows: 10, bytes: 100, digests, agree: true, next: undefined };
      },
    },
    cluster: { members: async () => members },
    keyspaceAdmin: {
      listAll: async () =>
        [5, 6, 7, 8].map((id) => ({
          id,
          name: `k${id}`,
          state: 'active',
          replication: id === 8 ? { mode: 'leaderless' } : 'raft',
        })),
    },
  } as unknown as DirectClient;
  const [scanning, compaction] = replicaKinds(() => 0);
  const run = (keyspace?: string, kind = scanning): Promise<unknown> =>
    kind.run({
      parameters: { keyspace },
      checkpoint: undefined,
      signal: new AbortController().signal,
      id: 'job',
      fence: 1,
      client: new CallerHandle(client, work),
      pace: async () => undefined,
      progress: () => undefined,
      save: async () => undefined,
    });
  expect(await run()).toMatchObject({ rows: 20 });
  await expect(run('k6')).rejects.toMatchObject({ code: 'HF_KEYSPACE_NOT_FOUND' });
  await expect(run('k8')).rejects.toMatchObject({ code: 'HF_UNSUPPORTED' });
  await run(undefined, compaction);
  expect(compacted).toEqual(members.flatMap(() => [5, 7]));
  await expect(run('k6', compaction)).rejects.toMatchObject({ code: 'HF_KEYSPACE_NOT_FOUND' });
});
