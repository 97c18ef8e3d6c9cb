import { until } from '@holdfast/launcher';
import { beforeAll, describe, expect, it, onTestFailed } from 'vitest';
import { WAIT_MS_MAX, clusterOfFile, type LaunchedCluster } from '../../framework/launched-cluster.ts';
import { Load } from '../../framework/load.ts';

const openCluster = clusterOfFile();

let cluster: LaunchedCluster;
beforeAll(async () => {
  cluster = await openCluster();
});

/** Enough writes that a fault falls among many in flight, and that service is seen to be back. */
const WRITES = 200;

async function startLoad(): Promise<Load> {
  await cluster.clear();
  const load = await Load.start(cluster.nodesUrl, { http: cluster.http });
  onTestFailed(() => console.log(cluster.log, load.errors.slice(-20)));
  return load;
}

describe('a cluster under a running write loop', () => {
  it('loses no acknowledged write when the leader is killed, and goes on by itself', async () => {
    await using load = await startLoad();
    await load.awaitWrites(WRITES);
    const leader = await cluster.leader();
    await cluster.end(leader, 'SIGKILL');
    await load.awaitWrites(WRITES);
    await cluster.restart(leader);
    await load.awaitWrites(WRITES);
    await load.check();
  });

  it('finds all its data after every node was killed at once', async () => {
    await using load = await startLoad();
    await load.awaitWrites(WRITES);
    await Promise.all(cluster.nodes.map((name) => cluster.end(name, 'SIGKILL')));
    await cluster.restart(...cluster.nodes);
    await load.awaitWrites(WRITES);
    await load.check();
  });

  it('hands leadership over on SIGTERM without failing a single request', async () => {
    await using load = await startLoad();
    await load.awaitWrites(WRITES);
    const leader = await cluster.leader();
    const ending = await cluster.end(leader, 'SIGTERM');
    await load.awaitWrites(WRITES);
    await cluster.restart(leader);
    await load.check();
    expect(ending).toEqual({ code: 0, signal: null });
    expect(load.errors).toEqual([]);
  });

  it('continues without a paused leader, and gets no stale read when it resumes', async () => {
    await using load = await startLoad();
    await load.awaitWrites(WRITES);
    const sleeper = await cluster.leader();
    cluster.signal(sleeper, 'SIGSTOP');
    const asleepMs = performance.now();
    // The others take over while it sleeps; it wakes after three seconds.
    await load.awaitWrites(WRITES);
    await until('three seconds have passed', WAIT_MS_MAX, () => performance.now() - asleepMs > 3000);
    cluster.signal(sleeper, 'SIGCONT');
    await load.awaitWrites(WRITES);
    await load.check();
  });
});
