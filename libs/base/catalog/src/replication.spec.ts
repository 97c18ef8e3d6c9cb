import { nodeId } from '@holdfast/io';
import { expect, it } from 'vitest';
import { placeKeyspace, REPLICA_PLACES, replaceReplicas } from './replication.ts';

it('no two replicas ever have the same place, however often others are replaced', () => {
  const founders = [1, 2, 3].map((id) => nodeId(id));
  let replication = placeKeyspace({ mode: 'leaderless', factor: 3, write: 1, read: 1 }, 0, founders);
  const [oldest] = replication.replicas;
  for (let next = 4; next < 4 + 3 * REPLICA_PLACES; next++) {
    const lost = replication.replicas[1].node;
    replication = replaceReplicas(replication, {
      isRemoved: (node) => node === lost,
      isLeaving: () => false,
      spare: [nodeId(next)],
    });
    expect(replication.replicas[0]).toEqual(oldest);
    expect(new Set(replication.replicas.map(({ place }) => place)).size).toBe(3);
  }
});
