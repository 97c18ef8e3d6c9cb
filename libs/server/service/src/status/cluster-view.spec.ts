import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import { collectRanges, viewCluster } from './cluster-view.ts';
import type { NodeReport } from './node-report.ts';

function node(id: number, ranges: readonly (readonly [id: number, role: string, term: number])[]) {
  const report = {
    ranges: ranges.map(([range, role, term]) => ({
      id: range,
      role,
      leader: 0,
      term,
      commit: 0,
      applied: 0,
      last: 0,
    })),
  };
  return { id, report: report as NodeReport };
}

it('reports the leader of the highest term, and none for a range without one', () => {
  const ranges = collectRanges([
    node(1, [
      [1, 'leader', 3],
      [2, 'follower', 4],
    ]),
    node(2, [
      [1, 'leader', 5],
      [2, 'candidate', 5],
    ]),
    { id: 3 },
  ]);
  expect(ranges).toEqual([
    { id: 1, leader: 2, term: 5 },
    { id: 2, leader: 0, term: 5 },
  ]);
});

it('does not take the node of another cluster for the one that has its id', async () => {
  const report: NodeReport = {
    id: 1,
    pid: 1,
    version: '',
    address: 'a:7711',
    state: 'serving',
    ready: true,
    uptimeSeconds: 0,
    security: { isProduction: false, hasClientToken: false, hasMetricsToken: false },
    connected: [],
    peers: [],
    requestsInFlight: 0,
    revision: 0,
    clock: { wallOffsetMs: 0, jumps: 0, isAgreed: true },
    ranges: [],
  };
  await using server = createServer((_, response) => response.end(JSON.stringify(report))).listen(
    0,
    '127.0.0.1',
  );
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const targets = ['a:7711', 'a:8411'].map((address) => ({ id: 1, url, address }));
  expect((await viewCluster(targets, 60_000)).nodes.map(({ state }) => state)).toEqual(['serving', 'down']);
});
