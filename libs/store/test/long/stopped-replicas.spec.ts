import type { DirectClient } from '@holdfast/client/direct';
import type { NodeId, RangeId } from '@holdfast/io';
import { checkFinalState, LOG_DIRECTORY, type Server, SimulatedCluster } from '@holdfast/sim';
import { findLeader } from '@holdfast/sim/testing/range-leader';
import { META_RANGE, type NodeSettings } from '@holdfast/store';
import { afterEach, describe, expect, it } from 'vitest';

const POISON = 'poison';
const THREW = { code: 'HF_INTERNAL', outcome: 'unknown' };

let current: World | undefined;
// Unless a test has ended with stopped replicas, all of them must be equal.
afterEach(async () => {
  const world = current;
  current = undefined;
  if (world?.isHealed !== true) return;
  await world.pass(3000);
  await checkFinalState(world);
});

/** A cluster whose replicas throw when they write {@link POISON}. Keys that begin with `a` and `z` are in different ranges. */
class World extends SimulatedCluster {
  readonly db: DirectClient;
  readonly keys: ReturnType<DirectClient['keyspace']>;
  /** The nodes that have the bug. */
  faulty: readonly number[] = [1, 2, 3];
  isHealed = false;

  static async open(settings: Partial<NodeSettings> = {}): Promise<World> {
    const world = (current = new World(settings));
    await world.settle(world.keys.set('a', 'before'));
    await world.settle(world.keys.set('z', 'before'));
    await world.pass(1000);
    return world;
  }

  private constructor(settings: Partial<NodeSettings>) {
    super({ settings });
    this.plantException = ({ id }, records) => {
      if (this.faulty.includes(id) && Buffer.from(records).includes(POISON)) throw new Error('planted');
    };
    this.startAll();
    this.db = this.connect(0);
    this.keys = this.db.keyspace('default');
  }

  /** The stopped replicas of the running nodes. */
  get stopped(): readonly { node: NodeId; range: RangeId; entry: number }[] {
    return this.servers.flatMap(({ id: node, node: running }) =>
      (running?.status().ranges ?? []).flatMap(({ id: range, stopped }) =>
        stopped === undefined ? [] : { node, range, entry: stopped.index },
      ),
    );
  }

  /** Lets a write stop its range on every running node. */
  async stopWith(write: Promise<unknown>): Promise<{ range: RangeId; entry: number }> {
    await expect(this.settle(write)).rejects.toMatchObject({ outcome: 'unknown' });
    await this.pass(5000);
    const [{ range, entry }] = this.stopped;
    const running = this.servers.filter(({ node }) => node !== undefined);
    expect(this.stopped).toEqual(running.map(({ id: node }) => ({ node, range, entry })));
    return { range, entry };
  }

  async restart(servers: readonly Server[] = this.servers): Promise<void> {
    for (const server of servers) this.kill(server, 'power');
    for (const server of servers) this.start(server);
    await this.pass(10_000);
  }

  async read(key: string): Promise<unknown> {
    return (await this.settle(this.keys.get(key)))?.value;
  }

  skip({ range, entry }: { range: RangeId; entry: number }, options = {}): Promise<readonly NodeId[]> {
    return this.settle(this.db.replicas.skipEntry(range, entry, options));
  }

  async expectHealthy(): Promise<void> {
    await this.pass(10_000);
    expect(this.stopped).toEqual([]);
    await this.settle(this.keys.atomic().set('a/after', 1).set('z/after', 1).commit());
    this.isHealed = true;
  }
}

describe('an exception on one replica', () => {
  it.each(['leader', 'follower'])('is repaired from the others if it is the %s', async (role) => {
    const world = await World.open();
    const { id } = findLeader(world, 'z').server;
    world.faulty = [role === 'leader' ? id : (id % 3) + 1];
    const written = world.settle(world.keys.set('z', POISON));
    if (role === 'leader') await expect(written).rejects.toMatchObject(THREW);
    else await written;
    expect(await world.read('z')).toBe(POISON);
    await world.expectHealthy();
    expect(world.coverage.count('damaged table repaired')).toBe(1);
  });

  it('is repaired from the only healthy one, so the entry cannot be skipped', async () => {
    const world = await World.open();
    const { server, replica } = findLeader(world, 'z');
    world.faulty = [server.id, (server.id % 3) + 1];
    const failed = { range: replica.id, entry: replica.raft.last + 1 };
    await expect(world.settle(world.keys.set('z', POISON))).rejects.toMatchObject(THREW);
    await world.pass(20);
    await expect(world.skip(failed)).rejects.toMatchObject({
      code: 'HF_CONFLICT',
      detail: expect.stringContaining('is past entry') as string,
    });
    await world.expectHealthy();
    expect(await world.read('z')).toBe(POISON);
  });
});

describe('a replica that was absent while the others stopped', () => {
  it.each([true, false])(
    'gets their log, although they do not lead any more (healthy: %s)',
    async (isHealthy) => {
      const world = await World.open();
      const absent = world.servers[2];
      if (isHealthy) world.faulty = [1, 2];
      world.kill(absent, 'power');
      await world.pass(5000);
      await world.stopWith(world.keys.set('z', POISON));
      world.start(absent);
      await world.pass(15_000);
      expect(absent.node?.isReady).toBe(isHealthy);
      expect(world.stopped).toHaveLength(isHealthy ? 0 : 3);
      if (isHealthy) await world.expectHealthy();
    },
  );
});

describe('an exception on all replicas', () => {
  it('stops that range only, also across a restart, until a corrected release applies the entry', async () => {
    const world = await World.open();
    const { range, entry } = await world.stopWith(world.keys.set('z', POISON));
    const named = expect.stringContaining(`range ${range} has stopped at entry ${entry}`) as string;
    const refusal = { code: 'HF_RANGE_STOPPED', outcome: 'not_applied' };
    for (let start = 0; start < 2; start++) {
      await expect(world.read('z')).rejects.toMatchObject({ ...refusal, detail: named });
      await expect(world.settle(world.keys.get('z', { consistency: 'eventual' }))).rejects.toMatchObject(
        refusal,
      );
      await expect(world.settle(world.keys.set('z2', 1))).rejects.toMatchObject(refusal);
      await world.settle(world.keys.set('a', start));
      expect(await world.read('a')).toBe(start);
      expect(world.servers.map(({ node }) => node?.isReady)).toEqual([false, false, false]);
      await world.restart();
    }
    world.faulty = [];
    for (const server of world.servers) await world.restart([server]);
    expect(await world.read('z')).toBe(POISON);
    await world.expectHealthy();
  });

  it('acknowledges and shows nothing of the entry, which can then be skipped for good', async () => {
    const world = await World.open();
    const events: unknown[] = [];
    const stop = new AbortController();
    const watching = (async () => {
      for await (const event of world.keys.watch({ prefix: 'z', signal: stop.signal })) events.push(event);
    })();
    await world.pass(500);
    // Both are in one command, and the exception comes after the first has its outcome.
    const innocent = world.keys.set('z1', 1).catch((error: unknown) => error);
    const failed = await world.stopWith(world.keys.set('z2', POISON));
    expect(await innocent).toMatchObject(THREW);
    await expect(world.skip({ ...failed, entry: failed.entry + 1 })).rejects.toMatchObject({
      code: 'HF_CONFLICT',
    });
    await world.restart();
    expect(await world.skip(failed)).toEqual([1, 2, 3]);
    await world.settle(world.keys.set('z3', 3));
    // The skip is not flushed yet, and this release could apply the entry.
    world.faulty = [];
    await world.restart();
    const values = [];
    for (const key of ['z', 'z1', 'z2', 'z3']) values.push(await world.read(key));
    expect(values).toEqual(['before', undefined, undefined, 3]);
    stop.abort();
    await world.settle(watching);
    expect(events).toMatchObject([{ key: 'z3' }]);
    await world.expectHealthy();
  });

  it('leaves no index entries of a skipped entry, although they were written ahead of its rows', async () => {
    const world = await World.open();
    await world.settle(world.db.indexes.create('default', 'tags', ['tags[*]']));
    await world.pass(2000);
    const write = (name: string, note: string): Promise<unknown> => {
      const atomic = world.keys.atomic();
      for (let row = 0; row < 8; row++)
        atomic.set(`z/${row}`, { note, tags: Array.from({ length: 200 }, (_, i) => `${name}${i}`) });
      return atomic.commit();
    };
    await world.settle(write('old', ''));
    await world.skip(await world.stopWith(write('new', POISON)));
    await world.expectHealthy();
    expect(await world.settle(world.db.indexes.verify('default', 'tags'))).toMatchObject({
      missing: [],
      foreign: [],
    });
  });

  it('refuses to skip an acknowledged entry that fails when it is replayed', async () => {
    const world = await World.open();
    world.faulty = [];
    await world.settle(world.keys.set('z', POISON));
    await world.pass(1000);
    world.faulty = [1, 2, 3];
    await world.restart();
    const [failed] = world.stopped;
    await expect(world.skip(failed)).rejects.toMatchObject({
      code: 'HF_CONFLICT',
      outcome: 'not_applied',
      detail: expect.stringContaining('may have applied') as string,
    });
    // The invariants of the simulator confirm the loss.
    const forced = world.skip(failed, { acceptLoss: true }).then(() => world.pass(5000));
    await expect(forced).rejects.toThrow('does something else here than elsewhere');
  });

  it('needs every member for a skip, also one that was down', async () => {
    const world = await World.open();
    const away = world.servers[findLeader(world, 'z').server.id % 3];
    world.kill(away, 'kill');
    const failed = await world.stopWith(world.keys.set('z', POISON));
    await expect(world.skip(failed)).rejects.toMatchObject({
      outcome: 'not_applied',
      detail: expect.stringContaining(`node ${away.id}`) as string,
    });
    world.faulty = world.faulty.filter((id) => id !== away.id);
    // It could apply the entry, but promises not to before it gets it.
    world.start(away);
    await world.pass(100);
    await world.skip(failed);
    await world.expectHealthy();
    expect(await world.read('z')).toBe('before');
  });

  it.each([
    ['skipped', 'before'],
    ['applied', 'after'],
  ])('keeps the locks of a transaction that it decides, until the entry is %s', async (how, expected) => {
    const world = await World.open();
    const failed = await world.stopWith(world.keys.atomic().set('a', 'after').set('z', POISON).commit());
    await expect(world.read('a')).rejects.toMatchObject({ outcome: 'not_applied' });
    await world.settle(world.keys.set('a2', 1));
    if (how === 'skipped') await world.skip(failed);
    else {
      world.faulty = [];
      await world.restart();
    }
    await world.expectHealthy();
    expect([await world.read('a'), await world.read('z')]).toEqual([
      expected,
      how === 'skipped' ? 'before' : POISON,
    ]);
  });

  it.each(['corrected', 'discarded'])(
    'keeps the part of an acknowledged transaction until it is %s',
    async (how) => {
      const world = await World.open();
      // The first write of the value is that of the lock, and the second one that of the row.
      const { plantException } = world;
      const seen = new Set<NodeId>();
      world.plantException = (server, records) => {
        if (seen.has(server.id)) plantException?.(server, records);
        else if (Buffer.from(records).includes(POISON)) seen.add(server.id);
      };
      await world.settle(world.keys.atomic().set('a', POISON).set('z', 'new').commit());
      await world.pass(5000);
      expect(world.stopped).toHaveLength(3);
      await expect(world.skip(world.stopped[0])).rejects.toThrow('other ranges have committed');
      if (how === 'discarded') await world.skip(world.stopped[0], { acceptLoss: true });
      await world.pass(3000);
      expect(world.stopped).toHaveLength(how === 'discarded' ? 0 : 3);
      world.faulty = [];
      await world.restart();
      await world.expectHealthy();
      expect([await world.read('a'), await world.read('z')]).toEqual([
        how === 'discarded' ? 'before' : POISON,
        'new',
      ]);
    },
  );

  it('refuses a transaction in which the range only takes part', async () => {
    const world = await World.open();
    await world.stopWith(world.keys.set('a', POISON));
    await expect(world.settle(world.keys.atomic().set('a', 1).set('z', 1).commit())).rejects.toMatchObject({
      code: 'HF_RANGE_STOPPED',
      outcome: 'not_applied',
    });
    expect(await world.read('z')).toBe('before');
  });

  it('of meta leaves the data readable and writable, also for new clients', async () => {
    const world = await World.open();
    const failed = await world.stopWith(world.db.keyspaces.create(POISON));
    expect(failed.range).toBe(META_RANGE);
    await world.restart();
    const fresh = world.connect(1);
    await world.settle(fresh.keyspace('default').set('z', 'meanwhile'));
    await expect(world.settle(fresh.keyspaces.create('other'))).rejects.toMatchObject({
      code: 'HF_RANGE_STOPPED',
    });
    await world.settle(fresh.replicas.skipEntry(failed.range, failed.entry));
    await world.settle(fresh.keyspaces.create('other'));
    expect((await world.settle(fresh.keyspaces.list())).map(({ name }) => name)).toEqual([
      'default',
      'other',
    ]);
    await world.expectHealthy();
  });

  it('does not keep the log of the nodes from shrinking, and loses no entry with it', async () => {
    const KIB = 1024;
    const limits = { logKeepBytes: 0, logDiskBytesKeep: 128 * KIB };
    const world = await World.open({ segmentBytes: 64 * KIB, memtableBytes: 32 * KIB, ...limits });
    await world.stopWith(world.keys.set('z', POISON));
    const value = Array.from({ length: 2000 }, (_, i) => i).join();
    for (let i = 0; i < 400; i++) {
      await world.settle(world.keys.set(`a${i % 10}`, value));
      await world.pass(20);
    }
    // All these writes have filled more than 50.
    for (const { machine } of world.servers)
      expect(machine.disk.files(LOG_DIRECTORY).length).toBeLessThan(14);
    world.faulty = [];
    await world.restart();
    expect(await world.read('z')).toBe(POISON);
    await world.expectHealthy();
  });
});

it('a stopped replica fails a simulation that has planted no exception', async () => {
  const world = await World.open();
  world.plantException = () => {
    world.plantException = undefined;
    throw new Error('a bug');
  };
  await expect(world.settle(world.keys.set('z', 1))).rejects.toThrow(
    /stopped range \d+ at entry \d+: Error: a bug/,
  );
});
