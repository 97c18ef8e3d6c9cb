import type { Cluster } from '@holdfast/client';
import request from 'supertest';
import { expect, it, onTestFinished } from 'vitest';
import { createApp } from '../../../test/create-app.ts';

const bound = (keyspace: number, key: string) => ({ keyspace, key: Buffer.from(key) });
const RANGES = [
  { id: 1, start: bound(0, ''), end: bound(1, ''), leader: 2, nodes: [1, 2, 3] },
  { id: 7, start: bound(1, ''), end: undefined, leader: 3, nodes: [1, 2, 3] },
];

it('lists ranges in pages, moves one, and rejects a bound without a key', async () => {
  const moves: unknown[] = [];
  const cluster = {
    ranges: () => RANGES,
    fetchRanges: () => Promise.resolve(RANGES),
    move: (...move: unknown[]) => moves.push(move),
  } as unknown as Cluster;
  const app = await createApp({ cluster });
  onTestFinished(() => app.close());
  await app.listen(0, '127.0.0.1');
  const http = request(await app.getUrl());

  const { body } = await http.get('/v1/cluster/ranges?limit=1').expect(200);
  expect(body).toMatchObject({ ranges: [{ id: 1, start: { keyspace: 0, key: '' } }], next: 1 });
  const { body: rest } = await http.get('/v1/cluster/ranges?after=1').expect(200);
  expect(rest).toEqual({ ranges: [expect.objectContaining({ id: 7, leader: 3 })] });
  await http.get('/v1/cluster/ranges/9').expect(404);
  await http.post('/v1/cluster/ranges/merges').send({ keyspace: 'default' }).expect(400);
  await http
    .post('/v1/cluster/ranges/7/moves')
    .send({ nodes: [4] })
    .expect(202);
  expect(moves).toEqual([[7, [4]]]);
});
