import { type BackupWorld, createBackup, DirectoryStore, restoreBackup } from '@holdfast/backup';
import { bytes, type FeedEvent, type FeedInfo, type Keyspace, text } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { base64, Prng } from '@holdfast/io';
import { FULL_SCALE_ONLY, scaled } from '@holdfast/io/test-scale';
import { SimDisk, uncompressedCodec } from '@holdfast/sim';
import { type CoordinationCluster, inCluster } from '@holdfast/sim/testing/coordination-cluster';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';

const range = (length: number): number[] => Array.from({ length }, (_, i) => i);
const brief = ({ type, key, old, new: now }: FeedEvent): unknown[] => [type, key, old?.value, now?.value];

async function open(db: DirectClient, name = 'shop'): Promise<Keyspace<unknown>> {
  await db.keyspaces.create(name);
  return db.keyspace(name);
}

/** Acknowledges events until none has come for three seconds. */
async function drain(shop: Keyspace<unknown>): Promise<FeedEvent[]> {
  const events: FeedEvent[] = [];
  for (;;) {
    const messages = await shop.queue<FeedEvent>('events').receive({ maxMessages: 100, waitMs: 3000 });
    if (messages.length === 0) return events;
    events.push(...messages.map(({ body }) => body));
    await Promise.all(messages.map((message) => message.acknowledge()));
  }
}

async function reach(
  world: CoordinationCluster,
  shop: Keyspace<unknown>,
  state: FeedInfo['state'],
): Promise<FeedInfo> {
  for (const endMs = world.nowMs + 120_000; ; await world.sleep(500)) {
    const feed = await shop.feeds.get('all');
    if (feed?.state === state) return feed;
    if (world.nowMs > endMs) throw new Error(`the feed is ${JSON.stringify(feed)}`);
  }
}

function restartAll(cluster: CoordinationCluster): void {
  for (const server of cluster.servers) cluster.kill(server, 'power');
  for (const server of cluster.servers) cluster.start(server);
}

function toBackups(
  client: DirectClient,
  cluster: CoordinationCluster,
  disk = new SimDisk({ seed: 1 }),
): BackupWorld {
  const objects = new DirectoryStore(disk, '/backups');
  return {
    client,
    objects,
    clock: cluster.addClientMachine(0).clock,
    random: new Prng(1),
    codec: uncompressedCodec,
  };
}

describe('a change feed', () => {
  it('omits writes of the same value, after a put has asked for that', () =>
    inCluster(async (db) => {
      const shop = await open(db);
      await shop.feeds.put('all', { queue: 'events' });
      await shop.feeds.put('all', { queue: 'events', omitUnchanged: true });
      await shop.set('a', { n: 1 });
      for (const _ of range(3)) await shop.update('a', { twice: 2 });
      await shop.set('a', { twice: 2, n: 1 });
      await shop.delete('a');
      expect((await drain(shop)).map((event) => event.new?.value)).toEqual([
        { n: 1 },
        { n: 1, twice: 2 },
        undefined,
      ]);
    }));

  it('has one event with the old and the new value for every kind of change', () =>
    inCluster(async (db, world) => {
      const shop = await open(db);
      await shop.set('p/a', 0);
      await shop.feeds.put('all', { queue: 'events', prefix: 'p/' });
      await shop.set('outside', 1);
      await shop.set('p/a', { n: 1 });
      await shop.update('p/a', { m: 2 });
      await shop.increment('p/b');
      await shop.atomic().set('p/c', 1).set('p/c', 2).set('p/never', 1).delete('p/never').commit();
      await shop.delete('p/absent');
      await shop.set('p/d', 'brief', { ttlMs: 100 });
      await world.sleep(5000);
      await shop.deleteRange({ prefix: 'p/' });
      const events = await drain(shop);
      expect(events.toSorted((a, b) => a.key!.localeCompare(b.key!)).map(brief)).toEqual([
        ['put', 'p/a', 0, { n: 1 }],
        ['put', 'p/a', { n: 1 }, { n: 1, m: 2 }],
        ['delete', 'p/a', { n: 1, m: 2 }, undefined],
        ['put', 'p/b', undefined, 1],
        ['delete', 'p/b', 1, undefined],
        ['put', 'p/c', undefined, 2],
        ['delete', 'p/c', 2, undefined],
        ['put', 'p/d', undefined, 'brief'],
        ['expire', 'p/d', 'brief', undefined],
      ]);
      expect(await Array.fromAsync(shop.feeds.list())).toMatchObject([
        { name: 'all', state: 'running', events: 9 },
      ]);
      expect(await shop.feeds.delete('all')).toBe(true);
      await shop.set('p/a', 1);
      expect([await drain(shop), await shop.feeds.get('all'), await shop.feeds.delete('all')]).toEqual([
        [],
        undefined,
        false,
      ]);
    }));

  it('reports the expiry of a value that is overwritten before it is removed', () =>
    inCluster(async (db, world) => {
      const shop = await open(db);
      await shop.feeds.put('all', { queue: 'events' });
      await shop.set('a', 1, { ttlMs: 1 });
      await world.sleep(3);
      await shop.set('a', 2);
      const events = await drain(shop);
      expect(events.map(brief)).toEqual([
        ['put', 'a', undefined, 1],
        ['expire', 'a', 1, undefined],
        ['put', 'a', undefined, 2],
      ]);
      expect(events[1]!.revision).toBe(events[2]!.revision);
    }));

  it('begins with the existing rows, and tells when a row no longer fulfils its condition', () =>
    inCluster(async (db) => {
      const shop = await open(db);
      const matching = scaled(2400);
      await shop.setMany(range(100 + matching).map((n) => [`k${n}`, { n }] as const));
      await db.cluster.split('shop', 'k2');
      await shop.feeds.put('all', { queue: 'events', includeExisting: true, where: 'n >= 100' });
      await shop.set('k100', { n: 1 });
      await shop.set('k1', { n: 2 });
      const events = await drain(shop);
      expect(new Set(events.filter(({ type }) => type === 'existing').map(({ key }) => key)).size).toBe(
        matching,
      );
      expect(events).toHaveLength(matching + 1);
      expect(events.filter(({ key }) => key === 'k100')).toMatchObject([
        { type: 'existing', matches: true, old: null, new: { value: { n: 100 } } },
        { type: 'put', matches: false, old: { value: { n: 100 } }, new: { value: { n: 1 } } },
      ]);
    }));

  it(
    'carries the largest keys and values, and frees their space with the acknowledgement',
    FULL_SCALE_ONLY,
    () =>
      inCluster(async (db) => {
        const shop = await open(db);
        await shop.feeds.put('all', { queue: 'events' });
        const key = new Uint8Array(KEY_BYTES_MAX).fill(0xff);
        const value = Uint8Array.from({ length: VALUE_BYTES_MAX }, (_, i) => i % 251);
        await shop.with(bytes).set(key, value);
        await shop.with(text).set(key, '\u0001'.repeat(VALUE_BYTES_MAX));
        await shop.set(key, 'é'.repeat(VALUE_BYTES_MAX / 2 - 1));
        const queue = shop.queue('events');
        await (await queue.receive({ waitMs: 5000 }))[0]!.retry({ dead: true });
        expect((await queue.messages('dead').next()).value).toMatchObject({ body: { values_omitted: true } });
        await queue.redrive();
        const events = await drain(shop);
        const sizes = events.map(({ old, new: now }) =>
          [old, now].map((side) => (side?.base64 ?? side?.value ?? '') as string).map(({ length }) => length),
        );
        const encoded = base64(value);
        expect(sizes).toEqual([
          [0, encoded.length],
          [encoded.length, encoded.length],
          [encoded.length, VALUE_BYTES_MAX / 2 - 1],
        ]);
        expect(events[1]!.old!.base64 === encoded).toBe(true);
        const companion = await db.keyspaceAdmin.openCompanion('shop', undefined, {});
        expect(await db.internalKeyspace(companion).count({ prefix: 'qevents\0v' })).toBe(0);
        expect((await db.internalKeyspace(companion).get('qevents\0aoverflowBytes'))?.value).toBe(0);
      }),
  );

  it.each(['redrive', 'discard'] as const)(
    'holds the later events of a key back until a %s of its dead letter',
    (how) =>
      inCluster(async (db) => {
        const shop = await open(db);
        await shop.feeds.put('all', { queue: 'events', maxAttempts: 1 });
        const queue = shop.queue('events');
        await shop.set('a', 1);
        await (await queue.receive({ waitMs: 5000 }))[0]!.retry();
        await shop.set('a', 2);
        await shop.set('b', 3);
        expect((await drain(shop)).map((event) => event.new?.value)).toEqual([3]);
        await queue[how]();
        expect((await drain(shop)).map((event) => event.new?.value)).toEqual(
          how === 'redrive' ? [1, 2] : [2],
        );
        expect(await queue.stats()).toMatchObject({ waiting: 0, blocked: 0, dead: 0 });
      }),
  );

  it('changes only its limits, and rejects invalid definitions', () =>
    inCluster(async (db) => {
      const shop = await open(db);
      const { startRevision } = await shop.feeds.put('all', { queue: 'events' });
      expect(await shop.feeds.put('all', { queue: 'events', maxBacklog: 5 })).toMatchObject({
        startRevision,
        maxBacklog: 5,
      });
      for (const [code, name, options] of [
        ['HF_CONFLICT', 'all', { prefix: 'a' }],
        ['HF_QUERY_INVALID', 'new', { where: 'n >' }],
        ['HF_BAD_REQUEST', 'new', { where: '_expires_at IS NULL' }],
        ['HF_BAD_REQUEST', 'new', { maxLagMs: 1 }],
        ['HF_BAD_REQUEST', 'new', { prefix: 'é'.repeat(513) }],
      ] as const)
        await expect(shop.feeds.put(name, { queue: 'events', ...options })).rejects.toMatchObject({ code });
      expect(await Array.fromAsync(shop.feeds.list())).toMatchObject([
        { name: 'all', prefix: '', maxBacklog: 5 },
      ]);
    }));
});

describe('a change feed that is behind', () => {
  const BRIEF = { settings: { retentionMs: 5000, memtableBytes: 16 * 1024 } };

  it(
    'waits for its queue, and continues inside a transaction after a restart, far beyond the retention',
    FULL_SCALE_ONLY,
    () =>
      inCluster(async (db, world) => {
        const [shop, other] = [await open(db), await open(db, 'other')];
        await shop.setMany(range(30).map((n) => [`k${n}`, n] as const));
        await shop.feeds.put('all', { queue: 'events', maxBacklog: 10 });
        await shop.deleteRange({ prefix: 'k' });
        const { revision } = await other.set('a', 0);
        expect(await reach(world, shop, 'blocked')).toMatchObject({ events: 10 });
        for (const n of range(40)) {
          await Promise.all([shop.set('hot', n), other.set('a', 'x'.repeat(4000))]);
          await world.sleep(1000);
        }
        restartAll(world);
        await world.sleep(10_000);
        await expect(other.get('a', { revision })).rejects.toMatchObject({ code: 'HF_COMPACTED' });
        for (const { node } of world.servers) expect(node!.tree.horizon).toBeGreaterThan(revision);
        const events = await drain(shop);
        const values = (type: string): unknown[] =>
          events.filter((event) => event.type === type).map(({ old }) => old?.value);
        expect((values('delete') as number[]).toSorted((a, b) => a - b)).toEqual(range(30));
        expect(values('put')).toEqual([undefined, ...range(39)]);
      }, BRIEF),
  );

  it('fails beyond its lag, releases the history, and stays failed until a restart', () =>
    inCluster(async (db, world) => {
      const shop = await open(db);
      const options = { queue: 'events', maxBacklog: 1, maxLagMs: 60_000 };
      await shop.feeds.put('all', options);
      await shop.set('a', 1);
      const { revision } = await shop.set('a', 2);
      await world.sleep(30_000);
      expect((await shop.get('a', { revision }))?.value).toBe(2);
      expect(await reach(world, shop, 'failed')).toMatchObject({ failure: 'lag_exceeded', events: 1 });
      await world.sleep(1000);
      await expect(shop.get('a', { revision })).rejects.toMatchObject({ code: 'HF_COMPACTED' });
      expect(await shop.feeds.put('all', options)).toMatchObject({ state: 'failed' });
      await expect(shop.feeds.put('all', { queue: 'other' })).rejects.toMatchObject({
        code: 'HF_CONFLICT',
        retryable: false,
      });
      expect((await drain(shop)).map(brief)).toEqual([['put', 'a', undefined, 1]]);
      expect(await shop.feeds.restart('all')).toMatchObject({ state: 'running' });
      await shop.set('a', 3);
      expect((await drain(shop)).map(brief)).toEqual([['put', 'a', 2, 3]]);
    }, BRIEF));

  it('fails instead of skipping when the nodes have dropped its changes', () =>
    inCluster(async (db, world) => {
      const shop = await open(db);
      await shop.feeds.put('all', { queue: 'events', maxBacklog: 1 });
      for (const n of range(3)) await shop.set('a', n);
      await reach(world, shop, 'blocked');
      const { revision } = await shop.set('a', 3);
      // As a node does whose disk is nearly full.
      for (const { node } of world.servers) node!.tree.setHorizon(revision);
      expect((await drain(shop)).map(brief)).toEqual([['put', 'a', undefined, 0]]);
      expect(await reach(world, shop, 'failed')).toMatchObject({ failure: 'history_lost', events: 1 });
    }));
});

describe('a restore', () => {
  it('into a keyspace in use gives events, and one that replaces it stops the feed', () =>
    inCluster(async (db, world) => {
      const shop = await open(db);
      const backups = toBackups(db, world);
      await shop.setMany([
        ['p/a', 1],
        ['q/b', 2],
      ]);
      await createBackup(backups, {});
      await shop.feeds.put('all', { queue: 'events' });
      await shop.delete('p/a');
      await restoreBackup(backups, { part: { keyspace: 'shop', prefix: 'p/' } });
      await shop.set('q/b', 3);
      await restoreBackup(backups, { part: { keyspace: 'shop', prefix: 'q/' }, overwrite: true });
      expect((await drain(shop)).toSorted((a, b) => a.revision - b.revision).map(brief)).toEqual([
        ['delete', 'p/a', 1, undefined],
        ['put', 'p/a', undefined, 1],
        ['put', 'q/b', 2, 3],
        ['put', 'q/b', 3, 2],
      ]);
      await restoreBackup(backups, { part: { keyspace: 'shop' }, rollback: true });
      expect(await shop.feeds.put('all', { queue: 'events' })).toMatchObject({
        state: 'failed',
        failure: 'restored',
      });
      await shop.feeds.restart('all', { includeExisting: true });
      expect((await drain(shop)).map(({ key }) => key)).toEqual(['p/a', 'q/b']);
    }));

  it.each([false, true])(
    'of the whole cluster continues exactly the feeds that miss nothing (increment: %s)',
    FULL_SCALE_ONLY,
    async (incremental) => {
      const disk = new SimDisk({ seed: 1 });
      const names = ['deleted', 'expired', 'quiet', 'written'];
      let [fromCluster, endMs] = ['', 0];
      await inCluster(async (db, world) => {
        const [shop, backups] = [await open(db), toBackups(db, world, disk)];
        for (const name of names) {
          await shop.feeds.put(name, {
            queue: name === 'quiet' ? 'events' : name,
            prefix: name,
            maxBacklog: 1,
          });
          await shop.set(name, 1, { ttlMs: name === 'expired' ? 30_000 : 86_400_000 });
        }
        await world.sleep(2000);
        if (incremental) await createBackup(backups, {});
        // The queues are full, so these changes are in none.
        await shop.delete('deleted');
        await shop.set('written', 2);
        fromCluster = (await createBackup(backups, { incremental })).identity;
        endMs = world.nowMs;
      });
      await inCluster(async (db, world) => {
        await world.sleep(endMs + 30_000 - world.nowMs);
        const shop = db.keyspace('shop');
        // The application is waiting, and writes as soon as it can.
        const write = async (): Promise<unknown> =>
          shop.set('quiet', 2).catch(() => world.sleep(1).then(write));
        const [{ attention }] = await Promise.all([
          restoreBackup(toBackups(db, world, disk), { fromCluster }),
          write(),
        ]);
        expect(attention.map(({ command }) => command)).toEqual(
          ['deleted', 'expired', 'written'].map((name) => `holdfast feed restart ${name} --keyspace shop`),
        );
        expect((await drain(shop)).map(brief)).toEqual([
          ['put', 'quiet', undefined, 1],
          ['put', 'quiet', 1, 2],
        ]);
        expect((await Array.fromAsync(shop.feeds.list())).map(({ failure }) => failure)).toEqual([
          'restored',
          'restored',
          undefined,
          'restored',
        ]);
      });
    },
  );
});
