/** Three zones that are 80 ms apart. Latencies are counted in round trips between zones. */
import { bytes } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { Prng, rangeId } from '@holdfast/io';
import { expect, it } from 'vitest';
import { findZone } from '../../src/cluster/store-cluster.ts';
import { CountingCluster, listRangeKeys } from '../../testing/counting-cluster.ts';

const ONE_WAY_MS = 80;
/** Linux lets the send buffer of a connection grow to this size by default (`tcp_wmem`). */
const WINDOW_BYTES = 4 * 1024 * 1024;
const PATIENT = { deadlineMs: 60_000 };

class Zones extends CountingCluster {
  readonly #zones = new Map<string, string>();

  constructor() {
    super({ latency: { minMs: 0.1, meanMs: 0.05, spikes: 0, bandwidth: 100_000 } });
    for (const { id, machine } of this.servers) this.place(machine.host, findZone(id));
  }

  place(host: string, zone: string): void {
    for (const [other, its] of this.#zones) {
      if (its === zone) continue;
      for (const link of [this.network.link(host, other), this.network.link(other, host)])
        Object.assign(link, { clogMs: ONE_WAY_MS, windowBytes: WINDOW_BYTES });
    }
    this.#zones.set(host, zone);
  }

  async connectIn(zone: string): Promise<DirectClient> {
    const db = this.newClient({ zone, exactlyOnce: true });
    this.place(this.clientHosts.at(-1)!, zone);
    await db.ready(PATIENT.deadlineMs);
    return db;
  }

  /** The zones of the leaders of the ranges that have rows of a keyspace. */
  async listLeaderZones(db: DirectClient, keyspace: string): Promise<Set<string | undefined>> {
    const { id } = (await db.keyspaces.describe(keyspace, PATIENT))!;
    const ranges = await db.cluster.fetchRanges();
    const own = ranges.filter(
      ({ start }, i) => start.keyspace <= id && (ranges[i + 1]?.start.keyspace ?? id) >= id,
    );
    const leaders = own
      .slice(own[1]?.start.key.length === 0 ? 1 : 0)
      .map((range) => this.findLeader(range.id));
    return new Set(leaders.map((leader) => leader && findZone(leader.id)));
  }

  /** The median of five calls, after one that fills the caches. */
  async countRoundTrips(call: (i: number) => Promise<unknown>): Promise<number> {
    const trips: number[] = [];
    for (let i = 0; i < 6; i++) {
      const beganMs = this.nowMs;
      await call(i);
      trips.push((this.nowMs - beganMs) / (2 * ONE_WAY_MS));
      await this.sleep(500);
    }
    return Math.round(trips.slice(1).toSorted((a, b) => a - b)[2] * 5) / 5;
  }
}

it('counts the round trips of a client beside the leaders', () => {
  const world = new Zones();
  return world.run(async () => {
    await world.sleep(5000);
    const zone = findZone(world.findLeader(rangeId(1))!.id);
    const db = await world.connectIn(zone);
    const rows = db.keyspace<number>('default');
    for (const key of ['h', 'p']) await db.cluster.split('default', key, PATIENT);
    await rows.setMany(
      ['a', 'i', 'q'].map((key) => [key, 1] as const),
      PATIENT,
    );
    await db.keyspaces.create(
      'carts',
      { replication: { mode: 'leaderless', factor: 3, write: 2, read: 2 } },
      PATIENT,
    );
    const queue = db.queue<number>('jobs');
    await (await db.lock('first', PATIENT)).release();
    await queue.enqueue(0, PATIENT);
    await (await queue.receive(PATIENT))[0]!.acknowledge();
    await world.sleep(10_000);
    const trips = {
      put: await world.countRoundTrips((i) => rows.set('a', i)),
      get: await world.countRoundTrips(() => rows.get('a')),
      transaction: await world.countRoundTrips((i) => rows.atomic().set('a', i).set('b', i).commit()),
      lock: await world.countRoundTrips((i) => db.lock(`free ${i}`)),
      listing: await world.countRoundTrips(() => Array.fromAsync(rows.scan())),
      count: await world.countRoundTrips(() => rows.count()),
      sqlCount: await world.countRoundTrips(() => db.query('SELECT COUNT(*) AS n FROM "default"').all()),
      message: await world.countRoundTrips(async (i) => {
        await queue.enqueue(i);
        await (await queue.receive())[0]!.acknowledge();
      }),
      leaderlessPut: await world.countRoundTrips((i) => db.keyspace('carts').set('a', i)),
    };
    expect(trips).toEqual({
      put: 1,
      get: 1,
      transaction: 1,
      lock: 1,
      listing: 2,
      count: 2,
      sqlCount: 1,
      message: 4,
      leaderlessPut: 1,
    });
  });
});

it('commits conflicting transactions over 15 ranges in a few round trips each', () => {
  const world = new Zones();
  return world.run(async () => {
    await world.sleep(5000);
    const db = await world.connectIn(findZone(world.findLeader(rangeId(1))!.id));
    const keys = listRangeKeys(15);
    for (const key of keys) await db.cluster.split('default', key, PATIENT);
    const writeAll = (): Promise<unknown> =>
      keys.reduce((atomic, key) => atomic.set(key, 1), db.keyspace('default').atomic()).commit();
    const inARow = await world.countRoundTrips(() => writeAll().then(writeAll));
    const together = await world.countRoundTrips(() => Promise.all([writeAll(), writeAll()]));
    expect(Math.max(inARow, together)).toBeLessThanOrEqual(8);
  });
});

it('serves weak reads and leaderless requests in the zone of the client', () => {
  const world = new Zones();
  return world.run(async () => {
    for (const { id } of world.servers) {
      const db = await world.connectIn(findZone(id));
      await db.keyspaces.create(
        `carts-${id}`,
        { replication: { mode: 'leaderless', factor: 3, write: 2, read: 2 } },
        PATIENT,
      );
      await world.sleep(3000);
      const carts = db.keyspace(`carts-${id}`);
      expect({
        eventual: await world.countRoundTrips(() =>
          db.keyspace('default').get('a', { consistency: 'eventual' }),
        ),
        one: await world.countRoundTrips(() => carts.get('a', { consistency: 'one' })),
        quorum: await world.countRoundTrips((i) => carts.set('a', i)),
      }).toEqual({ eventual: 0, one: 0, quorum: 1 });
    }
  });
});

it('moves the leaders of a keyspace to its zone, and elsewhere while that is down', () => {
  const world = new Zones();
  return world.run(async () => {
    const { servers } = world;
    const db = await world.connectIn(findZone(servers[0].id));
    for (const { id } of servers)
      await db.keyspaces.create(`in-${id}`, { leaderZone: findZone(id) }, PATIENT);
    const isHome = async (id: (typeof servers)[number]['id']): Promise<boolean> =>
      [...(await world.listLeaderZones(db, `in-${id}`))].join() === findZone(id);
    for (const { id } of servers) expect(await world.until(() => isHome(id))).toBeLessThan(60_000);
    const [, second] = servers;
    world.kill(second, 'power');
    await db.keyspace(`in-${second.id}`).set('a', 1, PATIENT);
    world.start(second);
    expect(await world.until(() => isHome(second.id))).toBeLessThan(120_000);
    await db.keyspaces.update(`in-${second.id}`, { leaderZone: findZone(servers[0].id) }, PATIENT);
    await world.until(async () => !(await isHome(second.id)));
  });
});

it('leads the entries of unique and global indexes in the zone of their keyspace', () => {
  const world = new Zones();
  return world.run(async () => {
    const [first, second] = world.servers.map(({ id }) => findZone(id));
    const db = await world.connectIn(first);
    await db.keyspaces.create('users', { leaderZone: first }, PATIENT);
    const { id } = await db.keyspaces.create('other', { leaderZone: second }, PATIENT);
    await db.indexes.create('users', 'by_email', ['email'], { unique: true, ...PATIENT });
    // The entries are in the keyspace with the next id.
    const findIndexZone = async (): Promise<string | undefined> => {
      const range = (await db.cluster.fetchRanges()).findLast(({ start }) => start.keyspace <= id + 1)!;
      const leader = world.findLeader(range.id);
      return range.start.keyspace === id + 1 && leader !== undefined ? findZone(leader.id) : undefined;
    };
    for (const leaderZone of [first, second, first]) {
      await db.keyspaces.update('users', { leaderZone }, PATIENT);
      expect(await world.until(async () => (await findIndexZone()) === leaderZone)).toBeLessThan(120_000);
    }
  });
});

it('copies a replica of 20 MB within ten round trips of its first chunk', () => {
  const world = new Zones();
  return world.run(async () => {
    const db = await world.connectIn('zone 1');
    const random = new Prng(1);
    const rows = db.keyspace('default', bytes);
    for (let i = 0; i < 20; i++) {
      const value = (): Uint8Array =>
        new Uint8Array(Uint32Array.from({ length: 25_000 }, () => random.nextU32()).buffer);
      await rows.setMany(
        Array.from({ length: 10 }, (_, j) => [`${i}/${j}`, value()] as const),
        PATIENT,
      );
    }
    const added = world.addServer();
    world.place(added.machine.host, 'zone 4');
    await db.cluster.addNode(added.id, added.address);
    await db.cluster.settled(600_000);
    await world.sleep(5000);
    const range = (await db.cluster.fetchRanges()).findLast(
      ({ start }) => start.keyspace === 1 && start.key.length === 0,
    )!;
    const kept = range.nodes.filter((node) => node !== added.id);
    expect(kept).toHaveLength(3);
    const { counters } = world.network;
    const before = counters.bytes;
    await db.cluster.move(range.id, [added.id, ...kept.slice(1)]);
    await world.until(() => counters.bytes > before + 200_000);
    const copyMs = await world.until(() => counters.bytes > before + 20_000_000);
    expect(copyMs / (2 * ONE_WAY_MS)).toBeLessThan(10);
  });
});
