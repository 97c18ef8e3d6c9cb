/// <reference lib="esnext.array" />
import {
  decodeKeyspaceRecord,
  encodeKeyspaceRecord,
  KEYSPACE_CHANGES_KEY,
  keyspaceRecordKey,
  SYSTEM_KEYSPACE_ID,
} from '@holdfast/catalog';
import type { KeyspaceId } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { inCluster } from '@holdfast/sim/testing/coordination-cluster';
import { OpKind } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';

const NOT_FOUND = { code: 'HF_LEASE_NOT_FOUND', outcome: 'not_applied' };

describe('a lease', () => {
  it('deletes its keys in all keyspaces at one revision, and its renewals cause no events', () =>
    inCluster(async (db, world) => {
      await db.keyspaces.create('other');
      const [keys, other] = [db.keyspace('default'), db.keyspace('other')];
      const holder = world.open().db;
      const lease = await holder.lease({ ttlMs: 2000 });
      const { revision } = await keys
        .atomic()
        .set('a', 1, { lease })
        .in(other)
        .set('b', 2, { lease })
        .commit();
      await world.sleep(10_000);
      expect(await keys.get('a')).toMatchObject({ revision, lease: lease.id });
      await holder.close();
      const [a, b] = await Promise.all(
        [keys, other].map(async (each) => (await each.watch({ from: revision }).next()).value),
      );
      expect(a).toMatchObject({ type: 'delete', key: 'a' });
      expect(b).toMatchObject({ type: 'delete', key: 'b', revision: a?.revision });
      await expect(keys.set('a', 1, { lease })).rejects.toMatchObject(NOT_FOUND);
      expect(await keys.get('a')).toBeUndefined();
    }));

  it('keeps a key through patches and increments, and loses it to a plain write or another lease', () =>
    inCluster(async (db) => {
      const keys = db.keyspace('default');
      const [lease, next] = [await db.lease({ ttlMs: 5000 }), await db.lease({ ttlMs: 5000 })];
      await keys.setMany(
        ['patched', 'replaced', 'moved'].map((key) => [key, {}]),
        { lease },
      );
      await keys.increment('counted', 1, { lease });
      await keys.update('patched', { n: 1 });
      await keys.increment('counted');
      await keys.set('replaced', 1);
      await keys.set('moved', 1, { lease: next });
      expect((await lease.inspect()).keys).toHaveLength(2);
      await lease.revoke();
      expect((await Array.fromAsync(keys.scan())).map(({ key }) => key)).toEqual(['moved', 'replaced']);
    }));

  it('ends after its time to live, and not before', () =>
    inCluster(async (db, world) => {
      await db.coordination.grantLease(500);
      await world.sleep(2000);
      const sentMs = world.nowMs;
      const { id } = await db.coordination.grantLease(3000);
      const { revision } = await db.keyspace('default').set('a', 1, { lease: id });
      await db.keyspace('default').watch({ from: revision }).next();
      expect(world.nowMs - sentMs).toBeGreaterThan(3000);
      expect(world.nowMs - sentMs).toBeLessThan(3500);
      await expect(db.coordination.renewLease(id)).rejects.toMatchObject(NOT_FOUND);
    }));

  it('can be renewed for a whole time to live after an outage that was longer', FULL_SCALE_ONLY, () =>
    inCluster(async (db, world) => {
      const { id } = await db.coordination.grantLease(3000);
      await world.sleep(2000);
      for (const server of world.servers) world.kill(server, 'kill');
      await world.sleep(20_000);
      world.startAll();
      await db.coordination.inspectLease(id, { deadlineMs: 30_000 });
      await world.sleep(2000);
      expect(await db.coordination.renewLease(id)).toEqual({ id, ttlMs: 3000 });
    }),
  );

  it('takes a thousand keys, and makes room for more when they are deleted', FULL_SCALE_ONLY, () =>
    inCluster(async (db) => {
      const keys = db.keyspace('default');
      const lease = await db.lease({ ttlMs: 60_000 });
      for (const half of [0, 1]) {
        const atomic = keys.atomic();
        for (let i = 0; i < 500; i++) atomic.set(`${half}/${i}`, i, { lease });
        await atomic.commit();
      }
      await keys.set('0/0', 'again', { lease });
      await expect(keys.set('more', 1, { lease })).rejects.toMatchObject({ code: 'HF_BATCH_TOO_LARGE' });
      await keys.delete('1/1');
      await keys.set('more', 1, { lease });
      await lease.revoke();
      expect(await keys.count()).toBe(0);
    }),
  );

  it(
    'takes concurrent writes of the keys that it has already, beyond its limit of entries',
    FULL_SCALE_ONLY,
    () =>
      inCluster(async (db) => {
        const lease = await db.lease({ ttlMs: 60_000 });
        const entries = Array.from({ length: 550 }, (_, i) => [`${i}`, i] as const);
        for (let round = 0; round < 2; round++) await db.keyspace('default').setMany(entries, { lease });
        expect((await lease.inspect()).keys).toHaveLength(550);
      }),
  );

  it(
    'deletes its keys one by one if they need too much work in indexes for one transaction',
    FULL_SCALE_ONLY,
    () =>
      inCluster(async (db, world) => {
        const keys = db.keyspace('default');
        for (let i = 0; i < 8; i++)
          await db.indexes.create('default', `by${i}`, [`field${i}`], { unique: true });
        await world.sleep(2000);
        const lease = await db.lease({ ttlMs: 60_000 });
        for (let i = 0; i < 6; i++) await keys.set(`${i}`, { text: 'x'.repeat(1_000_000) }, { lease });
        const { revision } = await db.coordination.revokeLease(lease.id);
        const deletions: number[] = [];
        for await (const event of keys.watch({ from: revision }))
          if (deletions.push(event.revision) === 6) break;
        expect(new Set(deletions).size).toBe(6);
        expect(await keys.count()).toBe(0);
      }),
  );

  it('ends although one of its keyspaces was deleted', () =>
    inCluster(async (db, world) => {
      await db.keyspaces.create('gone');
      const { id: lease } = await db.coordination.grantLease(2000);
      await db.keyspace('gone').set('a', 1, { lease });
      await db.coordination.acquire({ keyspace: 'gone', name: 'lock', lease });
      await db.keyspace('default').set('a', 1, { lease });
      await db.keyspaces.delete('gone');
      await world.sleep(4000);
      expect(await db.keyspace('default').get('a')).toBeUndefined();
    }));

  it('does not end without its keys while a restore replaces their keyspace', () =>
    inCluster(async (db, world) => {
      await db.keyspaces.create('shop');
      const { id: lease } = await db.coordination.grantLease(60_000);
      await db.keyspace('shop').set('a', 1, { lease });
      // A switch that was interrupted after its first step.
      const [keyspace, key] = [SYSTEM_KEYSPACE_ID as KeyspaceId, keyspaceRecordKey('shop')];
      const record = decodeKeyspaceRecord((await db.execute({ kind: OpKind.get, keyspace, key })).value)!;
      const value = encodeKeyspaceRecord({ ...record, state: 'deleting', successor: 'staged' });
      await db.execute({ kind: OpKind.put, keyspace, key, value });
      await db.execute({ kind: OpKind.put, keyspace, key: KEYSPACE_CHANGES_KEY });
      await world.sleep(1000);
      await expect(world.open().db.coordination.revokeLease(lease)).rejects.toMatchObject({
        code: 'HF_CONFLICT',
      });
      await db.coordination.renewLease(lease);
    }));

  it('replays a write under its idempotency key after the lease has ended', () =>
    inCluster(async (db) => {
      const lease = await db.lease({ ttlMs: 5000 });
      const write = () => db.keyspace('default').set('a', 1, { lease, idempotencyKey: 'once' });
      const { revision } = await write();
      expect(await write()).toMatchObject({ revision, replayed: true });
      await lease.revoke();
      expect(await write()).toMatchObject({ revision, replayed: true });
    }));

  it('is not found by another tenant', () =>
    inCluster(async ({ coordination }) => {
      const { id } = await coordination.grantLease(5000, { leaseTenant: 'a' });
      for (const method of ['renewLease', 'inspectLease', 'revokeLease'] as const)
        await expect(coordination[method](id, { leaseTenant: 'b' })).rejects.toMatchObject(NOT_FOUND);
      await coordination.revokeLease(id, { leaseTenant: 'a' });
    }));
});
