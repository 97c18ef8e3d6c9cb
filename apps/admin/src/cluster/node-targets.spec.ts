import type { ClusterMember } from '@holdfast/client';
import { nodeId } from '@holdfast/io';
import type { NodeReport, NodeTarget, NodeView } from '@holdfast/service';
import { expect, it } from 'vitest';
import { MemberTargets } from './node-targets.ts';

it('follows the members of the cluster, learns their ports, and keeps them when no node responds', async () => {
  let nowMs = 0;
  let members: readonly ClusterMember[] | undefined;
  const report = { peers: [{ id: 5, httpPort: 7725 }] } as NodeReport;
  const viewOf = (target: NodeTarget): NodeView => ({ ...target, state: 'serving', ready: true, report });
  const targets = new MemberTargets({
    members: () =>
      members === undefined ? Promise.reject(new Error('no quorum')) : Promise.resolve(members),
    configured: [1, 2].map((id) => ({ id, url: `http://proxy:${id}` })),
    httpPort: 7721,
    view: (nodes) => Promise.resolve({ nodes: nodes.map(viewOf), ranges: [] }),
    now: () => nowMs,
  });
  const read = async (): Promise<readonly string[]> => {
    nowMs += 6000;
    void targets.list;
    await new Promise(setImmediate);
    return targets.list.map(({ id, url }) => `${id} ${url}`);
  };
  expect(await read()).toEqual(['1 http://proxy:1', '2 http://proxy:2']);

  members = [1, 4, 5].map((id) => ({ id: nodeId(id), address: `host-${id}:7711`, state: 'voter' }));
  const current = ['1 http://proxy:1', '4 http://host-4:7721', '5 http://host-5:7725'];
  expect(await read()).toEqual(current);
  expect(targets.list.map(({ address }) => address)).toEqual([undefined, 'host-4:7711', 'host-5:7711']);
  members = undefined;
  expect(await read()).toEqual(current);
});
