import type { DirectClient } from '@holdfast/client/direct';
import { nodeId, rangeId } from '@holdfast/io';
import { type Server } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';
import { LoadedCluster } from '../../testing/loaded-cluster.ts';

const WAIT_MS_MAX = 60_000;
const META = 1;
const DATA = 2;

/** A cluster with a load of reads and writes, and a client that changes its members. */
class World extends LoadedCluster {
  constructor(seed: number, nodes: number) {
    super({
      seed,
      nodes,
      skewMsMax: 10,
      settings: { memtableBytes: 16 * 1024, segmentBytes: 64 * 1024, logKeepBytes: 0, logBytesMax: 4 * 1024 },
    });
  }

  until<T>(what: Promise<T>): Promise<T> {
    return this.settle(what, WAIT_MS_MAX);
  }

  /** Begins the change and waits for its end. */
  async change(change: Parameters<DirectClient['cluster']['change']>[0]): Promise<void> {
    // The tests pass whole servers.
    const add = change.add?.map(({ id, address }) => ({ id, address }));
    await this.until(this.admin.cluster.change({ ...change, ...(add && { add }) }));
    await this.until(this.admin.cluster.settled());
  }

  votersOf(server: Server): readonly (readonly number[])[] {
    return server.node?.status().ranges.map(({ voters }) => voters) ?? [];
  }

  leader(range: number): Server {
    const id = this.invariants.leader(rangeId(range));
    return this.servers.find((server) => server.id === id)!;
  }
}

describe('the members of a cluster', () => {
  it('grow from one to three to five and shrink to three, the leaders among those who go', async () => {
    const world = new World(1, 1);
    await world.pass(2_000);
    const added = [1, 2, 3, 4].map(() => world.addServer());
    await world.change({ add: added.slice(0, 2) });
    const voters = world.votersOf(world.servers[0]);
    expect(voters.length).toBeGreaterThan(4);
    expect(voters.every((ids) => ids.join() === '1,2,3')).toBe(true);
    for (const server of added.slice(2)) {
      await world.until(world.admin.cluster.addNode(server.id, server.address));
      await world.until(world.admin.cluster.settled());
    }
    await world.pass(1_000);
    const leader = world.leader(1);
    const other = world.servers.find((server) => server !== leader)!;
    await world.change({ remove: [leader.id, other.id] });
    await world.pass(10_000);
    expect([leader.out, other.out]).toEqual([true, true]);
    expect(new Map(world.coverage.entries()).get('removed node ended')).toBe(2);
    expect(world.members).toHaveLength(3);
    await world.judge();
  });

  it('are all exchanged in one change', async () => {
    const world = new World(4, 3);
    await world.pass(2_000);
    const added = [1, 2, 3].map(() => world.addServer());
    await world.change({ add: added, remove: world.servers.slice(0, 3).map(({ id }) => id) });
    await world.pass(10_000);
    expect(world.membership?.removed).toEqual([1, 2, 3]);
    await world.judge();
  });

  it('take one back that was down while all others were exchanged', async () => {
    const world = new World(7, 3);
    await world.pass(2_000);
    const [first, second, away] = world.servers;
    world.kill(away, 'power');
    for (const old of [first, second]) {
      const { id, address } = world.addServer();
      await world.change({ add: [{ id, address }] });
      await world.change({ remove: [old.id] });
    }
    await world.pass(5_000);
    expect([first.out, second.out]).toEqual([true, true]);
    world.start(away);
    await world.pass(5_000);
    expect(world.votersOf(away).every((voters) => voters.join() === '3,4,5')).toBe(true);
    await world.judge();
  });

  it('lose one that is down, and it is not let in again', async () => {
    const world = new World(5, 3);
    await world.pass(2_000);
    const [, , gone] = world.servers;
    world.kill(gone, 'power');
    await world.change({ remove: [gone.id] });
    await expect(world.until(world.admin.cluster.addNode(gone.id, '10.9.9.9:1'))).rejects.toThrow(
      'never used again',
    );
    world.start(gone);
    await world.pass(5_000);
    expect(gone.out).toBe(true);
    await world.judge();
  });

  it('do not lose their last majority: the change waits, and can be taken back', async () => {
    const world = new World(6, 3);
    await world.pass(2_000);
    const [, second, third] = world.servers;
    world.kill(third, 'power');
    await world.until(world.admin.cluster.removeNode(second.id));
    await world.pass(5_000);
    expect(world.membership?.nodes.map(({ state }) => state)).toEqual(['voter', 'leaving', 'voter']);
    await expect(world.until(world.admin.cluster.removeNode(third.id))).rejects.toThrow('HF_CONFLICT');
    await world.until(world.admin.cluster.cancelChange());
    await world.change({ remove: [third.id] });
    await world.judge();
  });

  it('do not include a node that has never connected, also with more nodes than replicas', async () => {
    const world = new World(7, 3);
    await world.pass(2_000);
    await world.until(
      world.admin.cluster.change({ add: [{ id: nodeId(9), address: '10.0.0.99:7711' }], replicas: 3 }),
    );
    await world.pass(10_000);
    expect(world.membership?.nodes.at(-1)).toMatchObject({ id: 9, state: 'joining' });
    await world.until(world.admin.cluster.cancelChange());
    await world.until(world.admin.cluster.settled());
    expect((await world.until(world.admin.cluster.record())).removed).toEqual([9]);
  });

  it('receive a change in time, also a leaving leader that lags behind the meta range', async () => {
    const world = new World(8, 3);
    await world.pass(2_000);
    const goes = world.servers.find((server) => server !== world.leader(META))!;
    const leader = world.leader(DATA);
    const led = leader.node!.ranges.get(rangeId(DATA))!;
    if (leader !== goes) {
      led.raft.transferLeadership(goes.id);
      leader.node!.ranges.wake(led);
      await world.pass(1_000);
    }
    expect(world.leader(DATA)).toBe(goes);
    const { raft } = goes.node!.ranges.get(rangeId(META))!;
    const step = raft.step.bind(raft);
    raft.step = () => undefined;
    await world.until(world.admin.cluster.removeNode(goes.id));
    await world.pass(10_000);
    // It has no vote in meta, and still leads the other range according to its last known state.
    expect(world.votersOf(world.leader(META))[0]).not.toContain(goes.id);
    expect(world.leader(DATA)).toBe(goes);
    raft.step = step;
    await world.until(world.admin.cluster.settled());
    await world.pass(5_000);
    expect(goes.out).toBe(true);
    await world.judge();
  });

  it('do not let in a node that has lost its disk', async () => {
    const world = new World(7, 3);
    await world.pass(5_000);
    const [first] = world.servers;
    world.wipe(first);
    world.start(first);
    await world.pass(5_000);
    expect(first.out).toBe(true);
    const added = world.addServer();
    await world.change({ add: [added], remove: [first.id] });
    await world.judge();
  });
});
