import { createBackup, DirectoryStore, restoreBackup } from '@holdfast/backup';
import { HoldfastError } from '@holdfast/client';
import { utf8 } from '@holdfast/io';
import { SimDisk } from '@holdfast/sim';
import { BackupCluster } from '@holdfast/sim/testing/backup-cluster';
import { OpKind } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';

const WAIT_MS_MAX = 600_000;
const DAY_MS = 86_400_000;
const LARGE = 'x'.repeat(600_000);

class World extends BackupCluster {
  constructor(seed = 1, objects = new DirectoryStore(new SimDisk({ seed }), '/backups'), settings = {}) {
    super(seed, objects, settings);
    this.objects = objects;
  }

  run(work) {
    return this.settle(this.client.ready(WAIT_MS_MAX).then(work), WAIT_MS_MAX);
  }

  /** Receives and acknowledges until the queue has nothing ready. */
  async drain(keyspace, name) {
    const queue = this.client.keyspace(keyspace).queue(name);
    const all = [];
    for (;;) {
      const messages = await queue.receive({ maxMessages: 100, waitMs: 3000 });
      if (messages.length === 0) return all;
      all.push(...messages.map(({ id, body }) => ({ id, body })));
      await Promise.all(messages.map((message) => message.acknowledge()));
    }
  }
}

/** Messages in every state, a schedule, and a feed with two events. */
async function fill({ client }, name) {
  const shop = client.keyspace(name);
  const mail = shop.queue('mail');
  await shop.feeds.put('search', { queue: 'changes' });
  await shop.schedules.put('report', { cron: '@yearly', queue: 'reports', body: { n: 1 } });
  await mail.enqueue('dead', { maxAttempts: 1 });
  await (await mail.receive())[0].retry();
  const ready = [];
  for (const body of ['g1', 'g2', 'g3'])
    ready.push({ id: (await mail.enqueue(body, { group: 'g' })).id, body });
  await mail.receive({ waitMs: 3000, visibilityMs: DAY_MS / 2 });
  const delayed = await mail.enqueue('later', { delayMs: DAY_MS });
  const once = await mail.enqueue('once', { deduplicationId: 'd', deduplicationMs: DAY_MS });
  ready.push({ id: once.id, body: 'once' });
  for (let i = 0; i < 250; i++) ready.push({ id: (await mail.enqueue(i)).id, body: i });
  await shop.set('large', { text: LARGE });
  await shop.atomic().set('orders/1', { cents: 1 }).enqueue(shop.queue('placed'), 'order').commit();
  while ((await shop.feeds.get('search')).events < 2);
  return { ready, delayed, once };
}

async function expectReturned(world, name, { ready, delayed, once }) {
  const shop = world.client.keyspace(name);
  const mail = shop.queue('mail');
  expect(await mail.enqueue('twice', { deduplicationId: 'd' })).toEqual({ id: once.id, isDuplicate: true });
  const received = await world.drain(name, 'mail');
  const inGroup = ({ body }) => String(body).startsWith('g');
  expect(received.filter(inGroup)).toEqual(ready.filter(inGroup));
  expect(received.filter((one) => !inGroup(one))).toEqual(ready.filter((one) => !inGroup(one)));
  expect(await mail.stats()).toMatchObject({ ready: 0, inFlight: 0, delayed: 1, dead: 1 });
  expect(await mail.cancel(delayed.id)).toMatchObject({ isChanged: true });
  expect((await world.drain(name, 'placed')).map(({ body }) => body)).toEqual(['order']);
  const events = (await world.drain(name, 'changes')).map(({ body }) => body);
  expect(events.map(({ key }) => key)).toEqual(['large', 'orders/1']);
  expect(events[0].new.value.text).toBe(LARGE);
  await expect(shop.queue('changes').enqueue('forged')).rejects.toMatchObject({ code: 'HF_FORBIDDEN' });
  expect(await shop.schedules.get('report')).toMatchObject({ cron: '@yearly', queue: 'reports' });
}

async function backUpAndDelete(world) {
  await world.client.keyspaces.create('shop');
  const filled = await fill(world, 'shop');
  await createBackup(world.backups);
  await world.client.keyspaces.delete('shop');
  return filled;
}

describe('a deleted keyspace', () => {
  const part = { keyspace: 'shop' };

  it('returns with its messages and its schedules, and its feed continues', async () => {
    const world = new World();
    await world.run(async () => {
      const filled = await backUpAndDelete(world);
      // Besides the ready ones: a dead one, a delayed one, an order and two events.
      const messages = filled.ready.length + 5;
      expect(await restoreBackup(world.backups, { part })).toMatchObject({ attention: [], messages });
      await expectReturned(world, 'shop', filled);
      await world.client.keyspace('shop').set('orders/2', { cents: 2 });
      expect((await world.drain('shop', 'changes')).map(({ body }) => body.key)).toEqual(['orders/2']);

      await restoreBackup(world.backups, { part, rollback: true });
      expect(await world.drain('shop', 'placed')).toEqual([]);
    });
  });

  it('returns with deduplication ids only after the upgrade is finalized', async () => {
    const world = new World(1, undefined, { commandVersion: 6, finalize: 'manual' });
    await world.run(async () => {
      const filled = await backUpAndDelete(world);
      await expect(restoreBackup(world.backups, { part })).rejects.toMatchObject({ code: 'HF_UNSUPPORTED' });
      expect((await world.client.keyspaces.list()).filter(({ state }) => state === 'active')).toMatchObject([
        { name: 'default' },
      ]);
      await world.client.cluster.change({ finalize: true });
      await restoreBackup(world.backups, { part });
      await expectReturned(world, 'shop', filled);
    });
  });

  it('gets the further messages from the restore of a later moment', async () => {
    const world = new World();
    await world.run(async () => {
      await world.client.keyspaces.create('shop');
      const shop = world.client.keyspace('shop');
      const backups = [];
      for (const n of [1, 2]) {
        await shop.atomic().set(`orders/${n}`, n).enqueue(shop.queue('placed'), n, { group: 'g' }).commit();
        backups.push((await createBackup(world.backups)).id);
      }
      await world.client.keyspaces.delete('shop');
      for (const backup of [...backups, ...backups])
        await restoreBackup(world.backups, { part, backup, rollback: true });
      expect((await world.drain('shop', 'placed')).map(({ body }) => body)).toEqual([1, 2]);
    });
  });

  it('returns with them if only a prefix is restored, and a feed of other rows fails', async () => {
    const world = new World();
    await world.run(async () => {
      const filled = await backUpAndDelete(world);
      const { attention } = await restoreBackup(world.backups, { part: { ...part, prefix: 'orders/' } });
      expect(attention).toMatchObject([{ command: 'holdfast feed restart search --keyspace shop' }]);
      await expectReturned(world, 'shop', filled);
    });
  });

  it('stops the schedules and pauses the feeds of owners whose grants have ended with it', async () => {
    const world = new World();
    await world.run(async () => {
      const { client } = world;
      const { id } = await client.keyspaces.create('shop');
      const grants = {
        aa: [{ role: 'admin', keyspace: 'shop', keyspaceId: id }],
        bb: [{ role: 'admin', keyspace: 'sh*' }],
      };
      for (const name of ['aa', 'bb', 'jwt:cc']) {
        const owner = { id: name, tenant: 'acme' };
        const named = { keyspace: 'shop', name };
        await client.coordination.putFeed({ ...named, queue: `events-${name}` }, { owner });
        if (grants[name] === undefined) continue;
        const value = utf8(JSON.stringify({ ...owner, grants: grants[name] }));
        await client.execute({ kind: OpKind.put, keyspace: 0, key: utf8(`api-key/${name}`), value });
        await client.coordination.putSchedule(
          { ...named, cron: '@yearly', queue: 'q', body: '1' },
          { owner },
        );
      }
      await createBackup(world.backups);
      await client.keyspaces.delete('shop');
      const { attention } = await restoreBackup(world.backups, { part });
      expect(attention.map(({ command }) => command)).toEqual([
        expect.stringContaining('KEY_aa=$(holdfast api-key create'),
        expect.stringContaining('HOLDFAST_TOKEN="${KEY_aa:?}" holdfast schedule set aa'),
        'HOLDFAST_TOKEN="${KEY_aa:?}" holdfast feed restart aa --keyspace shop',
        'HOLDFAST_TOKEN="${KEY_jwt_cc:?}" holdfast feed restart jwt:cc --keyspace shop',
      ]);
      const shop = client.keyspace('shop');
      await shop.set('a', 1);
      expect(await world.drain('shop', 'events-bb')).toHaveLength(1);
      expect(await world.drain('shop', 'events-aa')).toEqual([]);
      expect((await shop.schedules.get('aa')).failure).toContain('has ended with the keyspace');
      expect((await shop.schedules.get('bb')).failure).toBeUndefined();
    });
  });

  it('leaves them out of a copy', async () => {
    const world = new World();
    await world.run(async () => {
      await backUpAndDelete(world);
      await restoreBackup(world.backups, { part: { ...part, to: 'copy' } });
      expect(await world.drain('copy', 'placed')).toEqual([]);
      expect(await world.client.keyspace('copy').schedules.get('report')).toBeUndefined();
    });
  });

  it('adds them once to a new keyspace of its name, also if the restore is interrupted', async () => {
    const world = new World();
    await world.run(async () => {
      const filled = await backUpAndDelete(world);
      await world.client.keyspaces.create('shop');
      const shop = world.client.keyspace('shop');
      await shop.queue('placed').enqueue('new');
      await expect(restoreBackup(world.backups, { part })).rejects.toThrow('"placed" has been used since');
      expect(await shop.get('orders/1')).toBeUndefined();
      await shop.queue('placed').delete();
      await shop.schedules.put('report', { cron: '@yearly', queue: 'reports', body: { n: 2 } });

      // Each attempt loses its backup at a later read.
      let checkpoint;
      let restored;
      let interruptions = 0;
      for (let readsMax = 1; restored === undefined; readsMax++) {
        let reads = 0;
        const objects = new Proxy(world.objects, {
          get: (store, member) =>
            typeof store[member] !== 'function'
              ? store[member]
              : (...args) => {
                  if (member === 'get' && String(args[0]).includes('part') && ++reads > readsMax)
                    throw new HoldfastError('HF_CANCELLED');
                  return store[member](...args);
                },
        });
        const options = { part, checkpoint, onCheckpoint: async (saved) => void (checkpoint = saved) };
        restored = await restoreBackup({ ...world.backups, objects }, options).catch((error) => {
          if (/not all its messages/.test(error.message)) interruptions++;
          else expect(error.code).toBe('HF_CANCELLED');
        });
      }
      expect(interruptions).toBeGreaterThan(1);
      expect(restored.attention).toMatchObject([{ command: 'holdfast feed restart search --keyspace shop' }]);
      await restoreBackup(world.backups, { part, overwrite: true });

      await expectReturned(world, 'shop', filled);
      expect((await shop.schedules.get('report')).body).toEqual({ n: 2 });
    });
  });
});

it('the default keyspace of another cluster gets the messages beside its own', async () => {
  const source = new World();
  const [filled, { id: backup }] = await source.run(async () => [
    await fill(source, 'default'),
    await createBackup(source.backups),
  ]);
  const target = new World(2, source.objects);
  await target.run(async () => {
    await target.client.keyspace('default').queue('own').enqueue(1);
    await restoreBackup(target.backups, { backup, part: { keyspace: 'default' } });
    await expectReturned(target, 'default', filled);
    expect(await target.drain('default', 'own')).toHaveLength(1);
  });
});

it('a keyspace that is rolled back does not get the queues and schedules that were deleted', async () => {
  const world = new World();
  await world.run(async () => {
    const shop = world.client.keyspace('default');
    await shop.schedules.put('report', { cron: '@yearly', queue: 'reports', body: 1 });
    await shop.queue('mail').enqueue(1);
    await createBackup(world.backups);
    await shop.schedules.delete('report');
    await shop.queue('mail').delete();
    await restoreBackup(world.backups, { part: { keyspace: 'default' }, rollback: true });
    expect(await shop.schedules.get('report')).toBeUndefined();
    expect(await world.drain('default', 'mail')).toEqual([]);
  });
});

it.each([
  ['keyspace', false],
  ['cluster', false],
  ['keyspace', true],
  ['cluster', true],
])(
  'a paused feed returns with its %s, and skips no change (rows have changed: %s)',
  async (what, isBehind) => {
    const source = new World();
    const { id: backup } = await source.run(async () => {
      const { client } = source;
      const owner = { id: 'aa', tenant: 'acme' };
      const putKey = (key) =>
        client.execute({
          kind: OpKind.put,
          keyspace: 0,
          key: utf8('api-key/aa'),
          value: utf8(JSON.stringify(key)),
        });
      await client.keyspaces.create('shop');
      const shop = client.keyspace('shop');
      await putKey(owner);
      await client.coordination.putFeed({ keyspace: 'shop', name: 'search', queue: 'changes' }, { owner });
      await shop.set('a', 1);
      await source.drain('shop', 'changes');
      await putKey({ ...owner, revokedAtMs: 1 });
      await client.ownedProducers.stop('aa');
      if (isBehind) await shop.atomic().delete('a').set('b', 2).commit();
      return createBackup(source.backups);
    });
    const world = what === 'cluster' ? new World(2, source.objects) : source;
    await world.run(async () => {
      if (what === 'keyspace') await world.client.keyspaces.delete('shop');
      await restoreBackup(world.backups, {
        backup,
        part: what === 'keyspace' ? { keyspace: 'shop' } : undefined,
      });
      const shop = world.client.keyspace('shop');
      expect(await world.drain('shop', 'changes')).toEqual([]);
      // The restart of a paused feed promises that there is no gap.
      expect(await shop.feeds.get('search')).toMatchObject({ state: isBehind ? 'failed' : 'paused' });
      await shop.set('c', 3);
      await shop.feeds.restart('search');
      const keys = (await world.drain('shop', 'changes')).map(({ body }) => body.key);
      expect(keys).toEqual(isBehind ? [] : ['c']);
    });
  },
);
