import { until } from '@holdfast/launcher';
import { beforeAll, expect, it, onTestFailed } from 'vitest';
import { WAIT_MS_MAX, clusterOfFile, type LaunchedCluster } from '../../framework/launched-cluster.ts';

const openCluster = clusterOfFile();

let cluster: LaunchedCluster;
beforeAll(async () => {
  cluster = await openCluster();
});

/** The range of the keys that begin with `a`. */
const RANGE = 2;
const DEADLINE_MS = 1000;

it('without a quorum: 503 with an honest outcome, eventual reads go on, and all is well afterwards', async () => {
  onTestFailed(() => console.log(cluster.log));
  const { http } = cluster;
  const survivor = await cluster.findLeader(RANGE);
  await http.put('a/stays', 'before');
  const others = cluster.nodes.filter((name) => name !== survivor);
  await Promise.all(others.map((name) => cluster.end(name, 'SIGKILL')));

  const attempts: { readonly key: string; readonly outcome: string }[] = [];
  // The survivor proposes writes until it notices that it has lost its quorum. After that, their outcome is certain.
  while (attempts.length < 2 || attempts.at(-1)?.outcome !== 'not_applied') {
    const key = `a/attempt-${attempts.length}`;
    const answer = await http.put(key, 'x', { 'holdfast-deadline-ms': String(DEADLINE_MS) });
    expect(answer.status).toBe(503);
    expect(answer.headers['retry-after']).toBe('1');
    expect(answer.problem).toMatchObject({ status: 503, retryable: true });
    attempts.push({ key, outcome: answer.problem.outcome });
  }

  const strong = await http.request('GET', '/v1/keyspaces/default/keys/a%2Fstays', {
    headers: { 'holdfast-deadline-ms': String(DEADLINE_MS) },
  });
  expect(strong.status).toBe(503);
  expect(strong.problem.outcome).toBe('not_applied');
  const eventual = await http.get('a/stays', '?consistency=eventual');
  expect(eventual.status).toBe(200);
  expect(eventual.body.toString()).toBe('before');
  expect(eventual.headers['holdfast-consistency']).toMatch(
    /^requested=eventual, served=eventual, staleness-ms=unknown, role=follower$/,
  );
  await until('the gateway is not ready', WAIT_MS_MAX, async () => {
    return (await http.request('GET', '/readyz')).status === 503;
  });
  expect((await http.request('GET', '/healthz')).status).toBe(200);

  await cluster.restart(...others);
  for (const { key, outcome } of attempts) {
    const { status } = await http.get(key);
    if (outcome === 'not_applied') expect(status).toBe(404);
    else expect([200, 404]).toContain(status);
  }
  expect((await http.get('a/stays')).body.toString()).toBe('before');
  expect((await http.put('a/attempt-0', 'again')).status).toBe(200);
});
