import { HoldfastError, type Keyspace } from '@holdfast/client';
import type { TreeOptions } from '@holdfast/lsm';
import {
  checkFinalState,
  type Coverage,
  SCRATCH_DIRECTORY,
  type Server,
  SimulatedCluster,
  type StoreCluster,
  TREE_DIRECTORY,
} from '@holdfast/sim';
import type { NodeSettings } from '@holdfast/store';
import { describe, expect, it } from 'vitest';

const VALUE = 'v'.repeat(500);

class World {
  readonly #simulated: SimulatedCluster;
  readonly #values: Keyspace<unknown>;
  readonly coverage: Coverage;
  readonly cluster: StoreCluster;
  #written = 0;

  constructor(settings: Partial<NodeSettings> = {}, tree: TreeOptions = {}) {
    const small = { segmentBytes: 64 * 1024, memtableBytes: 64 * 1024 };
    this.#simulated = new SimulatedCluster({ settings: { ...small, ...settings }, tree }).startAll();
    this.#values = this.#simulated.connect(0).keyspace('default');
    this.coverage = this.#simulated.coverage;
    this.cluster = this.#simulated;
  }

  pass(ms: number): Promise<void> {
    return this.#simulated.pass(ms);
  }

  /** Lets time pass until the condition is true. */
  async until(condition: () => boolean): Promise<void> {
    const { scheduler } = this.#simulated;
    await scheduler.runUntil(scheduler.nowUs + 30_000_000, condition);
    expect(condition()).toBe(true);
  }

  /** Writes keys one after the other. Returns the codes of the failed ones. */
  async write(count: number, value: string = VALUE): Promise<readonly string[]> {
    const failures: string[] = [];
    for (let i = 0; i < count; i++) {
      const key = `k${this.#written + 1}`;
      try {
        await this.#simulated.settle(this.#values.set(key, value, { deadlineMs: 5_000 }));
        this.#written++;
      } catch (error) {
        if (!(error instanceof HoldfastError)) throw error;
        failures.push(`${error.code} ${error.outcome}`);
      }
    }
    return failures;
  }

  /** Deletes the first keys. */
  async delete(count: number): Promise<void> {
    for (let i = 1; i <= count; i++) await this.#simulated.settle(this.#values.delete(`k${i}`));
  }

  /** Deletes keys of two ranges in one transaction. */
  deleteAcrossRanges(): Promise<unknown> {
    return this.#simulated.settle(this.#values.atomic().delete('ant').delete('yak').commit());
  }

  /** A strong read, within two seconds. */
  get(number: number): Promise<unknown> {
    return this.#simulated.settle(this.#values.get(`k${number}`, { deadlineMs: 2_000 }));
  }

  /** Number of acknowledged writes that can be read. */
  async read(): Promise<number> {
    let found = 0;
    for (let i = 1; i <= this.#written; i++)
      if ((await this.#simulated.settle(this.#values.get(`k${i}`))) !== undefined) found++;
    return found;
  }

  get written(): number {
    return this.#written;
  }
}

function leaderOfMost({ servers }: StoreCluster): Server {
  const led = ({ node }: Server): number =>
    node?.status().ranges.filter(({ role }) => role === 'leader').length ?? 0;
  return servers.reduce((best, server) => (led(server) > led(best) ? server : best));
}

/** Cuts a server off from the others. Returns the function that ends this. */
function isolate({ servers, network }: StoreCluster, server: Server): () => void {
  const { host } = server.machine;
  const links = servers
    .filter((other) => other !== server)
    .flatMap(({ machine }) => [network.link(machine.host, host), network.link(host, machine.host)]);
  for (const link of links) link.sever();
  return () => links.forEach((link) => link.heal());
}

describe('a full disk', () => {
  it('of a leader: another one takes the writes, and the node stays', async () => {
    const world = new World();
    await world.pass(3_000);
    expect(await world.write(50)).toEqual([]);
    const full = leaderOfMost(world.cluster);
    full.machine.faults.capacityBytes = full.machine.disk.usedBytes;
    const failures = await world.write(150);
    expect(failures).toEqual([]);
    expect(world.coverage.count('ranges offered because of a full disk')).toBeGreaterThan(0);
    expect(full.node?.state).toBe('serving');
    expect(await world.read()).toBe(world.written);
  });

  it('everywhere: writes are refused for certain, reads go on, and writes too when there is room', async () => {
    const world = new World();
    await world.pass(3_000);
    expect(await world.write(50)).toEqual([]);
    for (const { machine } of world.cluster.servers) machine.faults.capacityBytes = machine.disk.usedBytes;
    const failures: string[] = [];
    for (let i = 0; i < 40 && failures.length < 3; i++) failures.push(...(await world.write(5)));
    expect(new Set(failures)).toEqual(new Set(['HF_DISK_FULL not_applied']));
    expect(await world.read()).toBe(world.written);
    expect(world.cluster.servers.every(({ node }) => node?.state === 'serving')).toBe(true);
    for (const { machine } of world.cluster.servers) machine.faults.capacityBytes = Number.MAX_SAFE_INTEGER;
    await world.pass(3_000);
    expect(await world.write(20)).toEqual([]);
  });

  it('everywhere for long: every strong read is answered, and deletions give the space back within a minute', async () => {
    const tree = { tableBytes: 16 * 1024, levelBaseBytes: 64 * 1024 };
    const world = new World({}, tree);
    await world.pass(3_000);
    const { servers } = world.cluster;
    for (const { machine } of servers) machine.faults.capacityBytes = machine.disk.usedBytes + 3 * 2 ** 20;
    const large = 'v'.repeat(10_000);
    let failures: readonly string[] = [];
    while (failures.length === 0) failures = await world.write(10, large);
    expect(new Set(failures)).toEqual(new Set(['HF_DISK_FULL not_applied']));
    expect(world.written).toBeGreaterThan(100);
    // The first nodes with little space give up their ranges once.
    await world.pass(6_000);
    await world.deleteAcrossRanges();
    const leader = leaderOfMost(world.cluster);
    const offered = world.coverage.count('ranges offered because of a full disk');
    for (let second = 1; second <= 45; second++) {
      expect(await world.get(second)).toMatchObject({ value: large, servedLevel: 'strong' });
      await world.pass(1_000);
    }
    expect(leaderOfMost(world.cluster)).toBe(leader);
    expect(world.coverage.count('ranges offered because of a full disk')).toBe(offered);
    await world.delete(Math.floor(world.written * 0.7));
    await world.pass(60_000);
    expect(await world.write(20, large)).toEqual([]);
    expect(servers.every(({ node }) => node?.state === 'serving')).toBe(true);
  });

  it('everywhere: a node that has missed a few deletions catches up from the log of a former follower', async () => {
    const world = new World();
    await world.pass(3_000);
    expect(await world.write(20)).toEqual([]);
    const { servers } = world.cluster;
    const leave = (bytes: number): void => {
      for (const { machine } of servers) machine.faults.capacityBytes = machine.disk.usedBytes + bytes;
    };
    leave(48 * 1024);
    await world.until(() => servers.every(({ node }) => node?.status().isShortOfSpace === true));
    const behind = servers.find((server) => server !== leaderOfMost(world.cluster))!;
    const healBehind = isolate(world.cluster, behind);
    await world.delete(3);
    // A node that is short of space flushes within this time.
    await world.pass(25_000);
    leave(0);
    healBehind();
    isolate(world.cluster, leaderOfMost(world.cluster));
    await world.pass(10_000);
    expect(behind.node?.status().ready).toBe(true);
    expect(await world.read()).toBe(world.written - 3);
  });

  it('that copies on write: the log waits for room in its own segment, and no node ends', async () => {
    const world = new World();
    await world.pass(3_000);
    expect(await world.write(20)).toEqual([]);
    const { servers } = world.cluster;
    for (const { machine } of servers) {
      machine.faults.copiesOnWrite = true;
      machine.faults.capacityBytes = machine.disk.usedBytes;
    }
    expect((await world.write(3)).length).toBe(3);
    expect(servers.every(({ node }) => node?.state === 'serving')).toBe(true);
    for (const { machine } of servers) machine.faults.capacityBytes = Number.MAX_SAFE_INTEGER;
    await world.pass(5_000);
    expect(await world.write(20)).toEqual([]);
    expect(await world.read()).toBe(world.written);
  });

  describe('of a node that needs a snapshot', () => {
    const LOG = { logKeepBytes: 4 * 1024, logBytesMax: 8 * 1024 };

    /** One node has missed more than the logs of the others contain. */
    async function behind(): Promise<{ world: World; server: Server; heal: () => void }> {
      const world = new World(LOG);
      await world.pass(3_000);
      const server = world.cluster.servers.find((other) => other !== leaderOfMost(world.cluster))!;
      const heal = isolate(world.cluster, server);
      // Until the leader notices it, it would begin a snapshot of the little that it has by then.
      expect(await world.write(1)).toEqual([]);
      await world.pass(2_000);
      expect(await world.write(600)).toEqual([]);
      return { world, server, heal };
    }

    /** The node stays up, the others serve, and it gets its snapshot when there is space. */
    async function expectPatience(world: World, { node, machine }: Server): Promise<void> {
      const { coverage, cluster } = world;
      await world.pass(20_000);
      const refused = coverage.count('snapshot without room');
      expect(refused).toBeGreaterThan(1);
      // Not at every tick, because each attempt exports the range.
      expect(refused).toBeLessThan(10);
      expect(coverage.count('snapshot installed')).toBe(0);
      expect(machine.disk.files(SCRATCH_DIRECTORY)).toEqual([]);
      expect(await world.write(50)).toEqual([]);
      expect(await world.read()).toBe(world.written);
      expect(node?.state).toBe('serving');
      machine.faults.capacityBytes = Number.MAX_SAFE_INTEGER;
      await world.pass(10_000);
      expect(coverage.count('snapshot installed')).toBeGreaterThan(0);
      await checkFinalState(cluster);
    }

    it.each([0, 8, 64, 96, 128])(
      'and has %i KiB of room: nothing is left of what came',
      async (kibibytes) => {
        const { world, server, heal } = await behind();
        const { faults, disk } = server.machine;
        faults.capacityBytes = disk.usedBytes + kibibytes * 1024;
        heal();
        await expectPatience(world, server);
      },
    );

    it('and has room for the transfer only: nothing is installed, or all of it later', async () => {
      const { world, server, heal } = await behind();
      const { faults, disk } = server.machine;
      const inodes = (directory: string): readonly unknown[] =>
        disk.files(directory).map(({ inode }) => inode);
      heal();
      // The tables are linked into the tree, but the manifest is not written yet.
      await world.until(() =>
        inodes(TREE_DIRECTORY).some((inode) => inodes(SCRATCH_DIRECTORY).includes(inode)),
      );
      faults.capacityBytes = disk.usedBytes;
      await world.pass(1_000);
      expect(world.coverage.count('snapshot without room')).toBeGreaterThan(0);
      const tables = server.node?.tree.stats().levels.reduce((sum, level) => sum + level.tables, 0);
      expect(disk.files(TREE_DIRECTORY).filter(({ path }) => path.endsWith('.sst'))).toHaveLength(tables!);
      await expectPatience(world, server);
    });
  });
});
