/// <reference lib="esnext.array" />
import {
  API_KEY_PREFIX,
  type ApiKeyValidity,
  CREDENTIAL_SUSPENSION_KEY,
  type Owner,
  PRODUCERS_KEYSPACE,
  SYSTEM_KEYSPACE_ID,
} from '@holdfast/catalog';
import type { DirectClient } from '@holdfast/client/direct';
import { type KeyspaceId, utf8 } from '@holdfast/io';
import { inCluster } from '@holdfast/sim/testing/coordination-cluster';
import { OpKind } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import {
  CLUSTER_SCHEDULES_MAX,
  FEEDS_PER_CLUSTER_MAX,
  FEEDS_PER_KEYSPACE_MAX,
  KEYSPACE_SCHEDULES_MAX,
} from '../../src/limits.ts';

const keyspace = 'shop';
const ADA: Owner = { id: 'ada', tenant: 'a' };
const BEA: Owner = { id: 'bea', tenant: 'b' };
const ROOT: Owner = { id: 'root', tenant: 'root', isAdministrator: true };
const FEED_LIMITS = { keyspace: FEEDS_PER_KEYSPACE_MAX, cluster: FEEDS_PER_CLUSTER_MAX };

interface Kind {
  readonly limits: Readonly<Record<'keyspace' | 'cluster', number>>;
  readonly put: (db: DirectClient, name: string, owner: Owner) => Promise<unknown>;
}

const KINDS: Readonly<Record<string, Kind>> = {
  schedule: {
    limits: { keyspace: KEYSPACE_SCHEDULES_MAX, cluster: CLUSTER_SCHEDULES_MAX },
    put: (db, name, owner) =>
      db.coordination.putSchedule({ keyspace, name, cron: '@yearly', queue: name }, { owner }),
  },
  feed: {
    limits: FEED_LIMITS,
    put: (db, name, owner) => db.coordination.putFeed({ keyspace, name, queue: name }, { owner }),
  },
  log: { limits: FEED_LIMITS, put: (db, name, owner) => db.changeLogs.open({ keyspace, name }, { owner }) },
};

function putKey(db: DirectClient, { id }: Owner, key: ApiKeyValidity): Promise<unknown> {
  return db.execute({
    kind: OpKind.put,
    keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId,
    key: utf8(API_KEY_PREFIX + id),
    value: utf8(JSON.stringify(key)),
  });
}

it('tests every kind of producer', () =>
  inCluster(async (db) => {
    const runner = db.runProducers();
    runner.close();
    expect(Object.keys(KINDS)).toEqual(runner.status().map(({ kind }) => kind));
  }));

describe.each(Object.entries(KINDS))('a %s', (kind, { limits, put }) => {
  it.each(['keyspace', 'cluster'] as const)(
    'leaves a part of the limit of the %s to other tenants, and a reserve to administrators',
    (scope) =>
      inCluster(async (db) => {
        await db.keyspaces.create(keyspace);
        await put(db, 'first', ROOT);
        const counters = db.internalKeyspace(
          scope === 'cluster'
            ? PRODUCERS_KEYSPACE
            : await db.keyspaceAdmin.openCompanion(keyspace, undefined, {}),
        );
        const count = async (owner: Owner): Promise<number> => {
          const results = await Promise.allSettled([1, 2, 3, 4].map((n) => put(db, owner.id + n, owner)));
          const refused = results.filter(({ status }) => status === 'rejected');
          for (const result of refused)
            expect(result).toMatchObject({ reason: { code: 'HF_QUOTA_EXCEEDED' } });
          return results.length - refused.length;
        };
        await counters.set(`n${kind}`, (limits[scope] * 7) / 8 - 4);
        expect([await count(ADA), await count(BEA)]).toEqual([2, 1]);
        await expect(put(db, 'first', ADA)).rejects.toThrow(`share of the ${limits[scope]}`);
        await counters.set(`n${kind}`, limits[scope] - 2);
        expect([await count({ id: 'cab', tenant: 'c' }), await count(ROOT)]).toEqual([0, 2]);
      }),
  );

  it('passes to whoever puts it, and is no longer counted after the deletion of its keyspace', () =>
    inCluster(async (db, world) => {
      await db.keyspaces.create(keyspace);
      for (const owner of [ADA, BEA]) await put(db, 'a', owner);
      expect(await db.ownedProducers.list(ADA.id)).toEqual([]);
      expect(await db.ownedProducers.list(BEA.id)).toMatchObject([{ kind, keyspace, name: 'a' }]);
      await db.keyspaces.delete(keyspace);
      await world.sleep(8000);
      const rows = await Array.fromAsync(db.internalKeyspace(PRODUCERS_KEYSPACE).scan());
      expect(rows.map(({ value }) => value)).toEqual([0, 0, 0]);
    }));
});

describe('a schedule of an API key', () => {
  const SCHEDULE = { keyspace: 'default', name: 'a', cron: '@every 1s', queue: 'ticks' };
  const countMessages = async (db: DirectClient): Promise<number> =>
    (await db.queue('ticks').stats()).waiting;

  it('stops when the key expires, and continues with another one', () =>
    inCluster(async (db, world) => {
      await Promise.all([ADA, BEA].map((owner) => putKey(db, owner, {})));
      const { nextAtMs } = await db.coordination.putSchedule(SCHEDULE, { owner: ADA });
      await putKey(db, ADA, { expiresAtMs: nextAtMs + 3500 });
      await world.sleep(8000);
      expect(await db.keyspace('default').schedules.get('a')).toMatchObject({
        failure: 'its API key has expired',
      });
      expect(await countMessages(db)).toBe(4);
      await db.coordination.putSchedule(SCHEDULE, { owner: BEA });
      await world.sleep(1000);
      expect(await countMessages(db)).toBeGreaterThan(4);
    }));

  it('never occurs if a gateway has accepted it after the revocation', () =>
    inCluster(async (db, world) => {
      await putKey(db, ADA, { revokedAtMs: 1 });
      expect(await db.ownedProducers.stop(ADA.id)).toEqual([]);
      await db.coordination.putSchedule(SCHEDULE, { owner: ADA });
      await world.sleep(5000);
      expect(await db.keyspace('default').schedules.get('a')).toMatchObject({
        failure: 'its API key was revoked',
      });
      expect(await countMessages(db)).toBe(0);
    }));
});

describe('a feed of an API key', () => {
  const FEED = { keyspace: 'default', name: 'f', queue: 'events' };
  const ENDS: Readonly<Record<string, (db: DirectClient) => Promise<unknown>>> = {
    'is revoked': (db) => putKey(db, ADA, { revokedAtMs: 1 }).then(() => db.ownedProducers.stop(ADA.id)),
    'is revoked by a gateway that leaves feeds alone': (db) => putKey(db, ADA, { revokedAtMs: 1 }),
    expires: (db) => putKey(db, ADA, { expiresAtMs: 1 }),
  };

  it.each(Object.keys(ENDS))('pauses when the key %s, and continues without a gap for another one', (end) =>
    inCluster(async (db, world) => {
      const { feeds } = db.keyspace('default');
      const write = (key: string) =>
        db
          .keyspace('default')
          .set(key, 1)
          .then(() => world.sleep(1500));
      await Promise.all([ADA, BEA].map((owner) => putKey(db, owner, {})));
      await db.coordination.putFeed(FEED, { owner: ADA });
      await write('before');
      await ENDS[end](db);
      await write('during');
      // Beyond the retention of the nodes.
      await world.sleep(11 * 60_000);
      expect(await feeds.get('f')).toMatchObject({ state: 'paused', events: 1 });
      const restarted = await db.coordination.restartFeed({ keyspace: 'default', name: 'f' }, { owner: BEA });
      expect(restarted).toMatchObject({ state: 'running', pauseReason: undefined, owner: BEA });
      await write('after');
      const messages = await db.queue('events').receive({ maxMessages: 9 });
      expect(messages.map(({ body }) => body)).toMatchObject([
        { key: 'before' },
        { key: 'during' },
        { key: 'after' },
      ]);
    }),
  );
});

it('lets the feeds and schedules of API keys wait while those are suspended', () =>
  inCluster(async (db, world) => {
    const suspension = { keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId, key: utf8(CREDENTIAL_SUSPENSION_KEY) };
    const findFilled = async (): Promise<string[]> => {
      await world.sleep(8000);
      const names = ['feed-ada', 'feed-bea', 'schedule-ada', 'schedule-bea'];
      const stats = await Promise.all(names.map((name) => db.queue(name).stats()));
      return names.filter((_, i) => stats[i].waiting > 0);
    };
    await db.execute({ kind: OpKind.put, ...suspension, value: utf8('{}') });
    for (const owner of [ADA, BEA]) {
      await putKey(db, owner, {});
      const place = { keyspace: 'default', name: owner.id };
      await db.coordination.putFeed({ ...place, queue: `feed-${owner.id}` }, { owner });
      await db.coordination.putSchedule(
        { ...place, cron: '@every 1s', queue: `schedule-${owner.id}` },
        { owner },
      );
    }
    await db.keyspace('default').set('k', 1);
    expect(await findFilled()).toEqual([]);
    await putKey(db, BEA, { revokedAtMs: 1 });
    await db.execute({ kind: OpKind.delete, ...suspension });
    expect(await findFilled()).toEqual(['feed-ada', 'schedule-ada']);
  }));

describe('the queue of a feed', () => {
  it('has no earlier message, stops its schedules, and is free after the last feed', () =>
    inCluster(async (db, world) => {
      const [{ feeds, schedules }, queue] = [db.keyspace('default'), db.queue('q')];
      await queue.enqueue('forged', { delayMs: 60_000 });
      await expect(feeds.put('a', { queue: 'q' })).rejects.toMatchObject({ code: 'HF_CONFLICT' });
      await queue.purge();
      await schedules.put('s', { cron: '@every 20s', queue: 'q' });
      for (const name of ['a', 'b']) await feeds.put(name, { queue: 'q' });
      await queue.delete();
      await feeds.delete('a');
      await db.keyspace('default').set('k', 1);
      await world.sleep(21_000);
      expect((await schedules.get('s'))?.failure).toContain('belongs to a change feed');
      // Its own events do not keep a feed from being created again.
      await feeds.delete('b');
      await feeds.put('b', { queue: 'q' });
      await feeds.delete('b');
      await queue.enqueue(1);
      expect(await queue.stats()).toMatchObject({ waiting: 2 });
      await expect(feeds.put('b', { queue: 'q' })).rejects.toMatchObject({ code: 'HF_CONFLICT' });
    }));

  it('accepts an acknowledgement that shares its transaction with a refused message', () =>
    inCluster(async (db) => {
      await db.keyspace('default').feeds.put('a', { queue: 'q' });
      await db.keyspace('default').set('k', 1);
      const [event] = await db.queue('q').receive({ waitMs: 5000 });
      expect(await Promise.allSettled([db.queue('q').enqueue(1), event!.acknowledge()])).toMatchObject([
        { reason: { code: 'HF_FORBIDDEN' } },
        { status: 'fulfilled' },
      ]);
    }));
});
