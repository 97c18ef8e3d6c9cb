/// <reference lib="esnext.array" />
import { createBackup, listBackups, restoreBackup } from '@holdfast/backup';
import { companionName } from '@holdfast/catalog';
import type { Client } from '@holdfast/client';
import { decodeUtf8, utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { RepositoryCluster } from '@holdfast/sim/testing/backup-repository';
import { type CoordinationCluster, inCluster } from '@holdfast/sim/testing/coordination-cluster';
import { OpKind } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';

const EVERY_SECOND = { cron: '* * * * * *', queue: 'ticks' };

async function listTimes(db: Client, keyspace = 'default'): Promise<number[]> {
  const messages = await Array.fromAsync(db.keyspace(keyspace).queue('ticks').messages('ready'));
  return messages.map(({ scheduledAtMs }) => scheduledAtMs!);
}

function seconds(firstMs: number, lastMs: number): number[] {
  return Array.from({ length: (lastMs - firstMs) / 1000 + 1 }, (_, i) => firstMs + 1000 * i);
}

async function stopAllFor(world: CoordinationCluster, ms: number): Promise<void> {
  for (const server of world.servers) world.kill(server, 'kill');
  await world.sleep(ms);
  world.startAll();
  await world.sleep(8000);
}

describe('a schedule', () => {
  it('is refused in an abbreviated zone or an offset, unless 0.1.0 has stored it with that zone', () =>
    inCluster(async (db) => {
      const { schedules } = db.keyspace('default');
      const daily = { cron: '0 9 * * *', queue: 'ticks' };
      const { nextAtMs } = await schedules.put('old', { ...daily, timeZone: 'America/Anchorage' });
      for (const timeZone of ['AST', '+01:00'])
        for (const name of ['old', 'new'])
          await expect(schedules.put(name, { ...daily, timeZone })).rejects.toThrow(
            "such as 'Europe/Zurich'",
          );

      const row = {
        keyspace: companionName(await db.keyspaces.describe('default')),
        key: utf8('pschedule/old\0d'),
      };
      const stored = decodeUtf8((await db.execute({ kind: OpKind.get, ...row })).value);
      await db.execute({ kind: OpKind.put, ...row, value: utf8(stored.replace('America/Anchorage', 'AST')) });
      await schedules.pause('old');
      expect(await schedules.resume('old')).toMatchObject({ timeZone: 'AST', nextAtMs });
      expect(await schedules.put('old', { ...daily, timeZone: 'AST', body: 1 })).toMatchObject({ nextAtMs });
    }));

  it('enqueues one message for each occurrence with several runners, and none after its deletion', () =>
    inCluster(async (db, world) => {
      const { schedules } = db.keyspace('default');
      const { nextAtMs } = await schedules.put('a', { ...EVERY_SECOND, body: { n: 1 }, priority: 7 });
      const runners = [db, world.open().db].map((client) => client.runProducers());
      await world.sleep(6000);
      expect(runners[0].status()).toContainEqual(expect.objectContaining({ kind: 'schedule', running: 1 }));
      expect([await schedules.delete('a'), await schedules.delete('a')]).toEqual([true, false]);
      await world.sleep(3000);
      expect(await listTimes(db)).toEqual(seconds(nextAtMs, nextAtMs + 5000));
      expect(await db.queue('ticks').receive()).toMatchObject([
        { body: { n: 1 }, priority: 7, schedule: 'a', scheduledAtMs: nextAtMs },
      ]);
      expect(runners[0].status()).toContainEqual({
        kind: 'schedule',
        running: 0,
        paused: 0,
        failed: 0,
        lagMs: 0,
      });
    }));

  it.each([undefined, 'g'])(
    'skips occurrences until its last message is acknowledged or dead, in the group %s',
    (group) =>
      inCluster(async (db, world) => {
        const [{ schedules }, queue] = [db.keyspace('default'), db.queue('ticks')];
        const definition = { ...EVERY_SECOND, overlap: 'skip', group } as const;
        await schedules.put('a', definition);
        for (const isDead of [false, true, false]) {
          await world.sleep(3000);
          const [message] = await queue.receive({ waitMs: 1000 });
          await schedules.put('a', { ...definition, cron: isDead ? '@every 1s' : definition.cron });
          await world.sleep(3000);
          await expect(schedules.run('a')).rejects.toMatchObject({ code: 'HF_CONFLICT' });
          expect(await queue.stats()).toMatchObject({ waiting: 0, inFlight: 1 });
          await (isDead ? message.retry({ dead: true }) : message.acknowledge());
        }
      }),
  );

  it('stays paused when it is put again, runs on request, and does not catch up when it is resumed', () =>
    inCluster(async (db, world) => {
      const { schedules } = db.keyspace('default');
      await schedules.put('a', { ...EVERY_SECOND, cron: '@yearly' });
      await schedules.pause('a');
      expect(await schedules.put('a', EVERY_SECOND)).toMatchObject({ paused: true });
      const id = await schedules.run('a');
      await world.sleep(5000);
      expect(await db.queue('ticks').receive({ maxMessages: 10 })).toMatchObject([{ id, schedule: 'a' }]);
      const { nextAtMs } = await schedules.resume('a');
      await world.sleep(2000);
      expect(await listTimes(db)).toEqual(seconds(nextAtMs, nextAtMs + 1000));
    }));

  it('catches up after an outage, and skips only what is older than its window', () =>
    inCluster(async (db, world) => {
      await db.keyspaces.create('brief');
      const [patient, brief] = [db.keyspace('default').schedules, db.keyspace('brief').schedules];
      const { nextAtMs } = await patient.put('a', EVERY_SECOND);
      await brief.put('a', { ...EVERY_SECOND, catchUpMs: 10_000 });
      await world.sleep(3000);
      await stopAllFor(world, 150_000);
      const all = await listTimes(db);
      expect(all.length).toBeGreaterThan(155);
      expect(all).toEqual(seconds(nextAtMs, all.at(-1)!));
      const { skipped } = (await brief.get('a'))!;
      const some = await listTimes(db, 'brief');
      expect(skipped!.untilMs - skipped!.fromMs).toBeGreaterThan(135_000);
      expect(some).toEqual(
        seconds(some[0], some.at(-1)!).filter((ms) => ms < skipped!.fromMs || ms > skipped!.untilMs),
      );
    }));

  it('is left alone by the same definition and by an invalid one, and follows a new expression', () =>
    inCluster(async (db, world) => {
      const { schedules } = db.keyspace('default');
      const yearly = await schedules.put('a', { cron: '@yearly', timeZone: 'Asia/Tokyo', queue: 'ticks' });
      expect(new Date(yearly.nextAtMs).toISOString()).toMatch(/-12-31T15:00:00/);
      for (const invalid of [{ cron: '* * *' }, { timeZone: 'Mars' }, { queue: '' }, { catchUpMs: 1 }])
        await expect(schedules.put('a', { ...EVERY_SECOND, ...invalid })).rejects.toMatchObject({
          code: 'HF_BAD_REQUEST',
        });
      expect(await schedules.get('a')).toEqual(yearly);
      const { nextAtMs } = await schedules.put('a', EVERY_SECOND);
      await world.sleep(3000);
      await schedules.put('a', EVERY_SECOND);
      await world.sleep(2000);
      expect(await listTimes(db)).toEqual(seconds(nextAtMs, nextAtMs + 4000));
    }));

  it('is listed by prefix and in pages, whatever the characters of its name', () =>
    inCluster(async (db) => {
      const { schedules } = db.keyspace('default');
      const names = ['a', 'a/b', 'aé', 'b', '😀'];
      for (const name of names) await schedules.put(name, { cron: '@yearly', queue: 'ticks' });
      const list = async (prefix?: string) =>
        (await Array.fromAsync(schedules.list({ prefix }))).map(({ name }) => name);
      expect([await list(), await list('a')]).toEqual([names, names.slice(0, 3)]);
      const page = (after?: string) =>
        db.coordination.listSchedules({ keyspace: 'default', limit: 2, after });
      expect(await page()).toMatchObject({ schedules: [{ name: 'a' }, { name: 'a/b' }], next: 'a/b' });
      expect(await page('aé')).toMatchObject({ schedules: [{ name: 'b' }, { name: '😀' }], next: undefined });
    }));

  it('is deleted with its keyspace', () =>
    inCluster(async (db, world) => {
      await db.keyspaces.create('shop');
      await db.keyspace('shop').schedules.put('a', EVERY_SECOND);
      await db.keyspace('shop').schedules.put('rare', { ...EVERY_SECOND, cron: '@yearly' });
      await world.sleep(2000);
      await db.keyspaces.delete('shop');
      await db.keyspaces.create('shop');
      await world.sleep(5000);
      expect([await db.keyspace('shop').schedules.get('a'), await listTimes(db, 'shop')]).toEqual([
        undefined,
        [],
      ]);
      expect(await Array.fromAsync(db.internalKeyspace('_producers').scan())).toMatchObject([
        { key: 'nschedule', value: 0 },
      ]);
    }));

  it(
    'continues from the backup after the restore of a cluster, consistently with its queue',
    FULL_SCALE_ONLY,
    async () => {
      const source = new RepositoryCluster(1);
      const { nextAtMs } = await source.run(
        source.client.keyspace('default').schedules.put('a', EVERY_SECOND),
      );
      await source.pass(5000);
      await source.run(createBackup(source.world));
      const [{ identity: fromCluster }] = (await source.run(listBackups(source.world))).backups;
      const target = new RepositoryCluster(2, source.bucket);
      await target.pass(30_000);
      await target.run(restoreBackup(target.world, { fromCluster }));
      await target.pass(5000);
      const times = await target.run(listTimes(target.client));
      expect(times.length).toBeGreaterThan(30);
      expect(times).toEqual(seconds(nextAtMs, times.at(-1)!));
    },
  );
});
