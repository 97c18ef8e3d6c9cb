import { createBackup, DirectoryStore, restoreBackup, verifyBackup } from '@holdfast/backup';
import type { RequestedStep, Row, StepResult } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { encodeInt64, utf8 } from '@holdfast/io';
import { SimDisk } from '@holdfast/sim';
import { BackupCluster } from '@holdfast/sim/testing/backup-cluster';
import { KEEP_TTL, OpKind, PatchFlag, StepKind, U64_TYPE } from '@holdfast/wire';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';

const WAIT_MS_MAX = 600_000;

const put = (key: string, json: unknown, lease?: number): RequestedStep => ({
  kind: OpKind.put,
  key: utf8(key),
  value: utf8(JSON.stringify(json)),
  contentType: utf8('application/json'),
  lease,
});
const remove = (key: string, lease: number): RequestedStep => ({
  kind: OpKind.delete,
  key: utf8(key),
  lease,
});
const get = (key: string): RequestedStep => ({ kind: OpKind.get, key: utf8(key) });

async function scan(client: DirectClient, keyspace: string): Promise<readonly Row<unknown>[]> {
  const rows: Row<unknown>[] = [];
  for await (const row of client.keyspace(keyspace).scan()) rows.push(row);
  return rows;
}

class World extends BackupCluster {
  constructor(seed = 1, objects = new DirectoryStore(new SimDisk({ seed }), '/backups')) {
    super(seed, objects);
  }

  run<T>(work: () => Promise<T>): Promise<T> {
    return this.settle(this.client.ready(WAIT_MS_MAX).then(work), WAIT_MS_MAX);
  }

  async grant(): Promise<number> {
    return (await this.client.coordination.grantLease(3_600_000)).id;
  }

  async commit(
    keyspace: string,
    success: readonly RequestedStep[],
    client = this.client,
  ): Promise<readonly StepResult[]> {
    const transaction = { checks: [], success, failure: [] };
    const result = await client.execute({
      kind: OpKind.transaction,
      keyspace,
      key: success[0].key,
      transaction,
    });
    return result.transaction().results;
  }

  /** The lease of each key, or whether it expires. */
  async lifetimes(keyspace: string): Promise<Record<string, unknown>> {
    const rows = await scan(this.client, keyspace);
    return Object.fromEntries(
      rows.map(({ key, lease, expiresAtMs }) => [
        key,
        expiresAtMs === undefined ? (lease ?? 'never') : 'expires',
      ]),
    );
  }

  async createIndex(keyspace: string, field: string, unique: boolean): Promise<void> {
    await this.client.indexes.create(keyspace, field, [field], { unique });
    while ((await this.client.indexes.describe(keyspace, field)).state !== 'ready');
  }
}

describe('a row with a lease', () => {
  let world: World;
  let client: DirectClient;
  let mine: number;
  let other: number;
  beforeAll(() => {
    world = new World();
    ({ client } = world);
  });
  beforeEach(async () => {
    [mine, other] = await world.run(async () => [await world.grant(), await world.grant()]);
  });

  it('has no expiry, and keeps its lease exactly where it would keep one', () =>
    world.run(async () => {
      await client.keyspaces.create('kept', { defaultTtlMs: 600_000 });
      await client.cluster.split('kept', 'm');
      const rows = client.keyspace('kept');
      await rows.increment('attached', 1);
      const number = { value: utf8('2'), contentType: U64_TYPE };
      const increment = { kind: OpKind.increment, value: encodeInt64(1), lease: other };
      await world.commit('kept', [
        ...['patched', 'keepTtl', 'put', 'ttl'].map((key) => put(key, {}, mine)),
        { ...put('created', {}, mine), patchFlags: PatchFlag.creates },
        { ...put('sum', 0, mine), ...number },
        { ...increment, key: utf8('attached') },
        { ...increment, key: utf8('counter') },
      ]);
      await rows.update('patched', { a: 1 });
      await rows.set('keepTtl', 1, { keepTtl: true });
      expect(await rows.increment('counter', 1)).toMatchObject({ value: 2 });
      await world.commit('kept', [{ kind: StepKind.sum, key: utf8('sum'), ...number }]);
      await rows.set('put', 1);
      await rows.update('ttl', {}, { ttlMs: 'never' });
      const leased = {
        attached: other,
        counter: other,
        created: mine,
        keepTtl: mine,
        patched: mine,
        sum: mine,
      };
      expect(await world.lifetimes('kept')).toEqual({ ...leased, put: 'expires', ttl: 'never' });
      expect(await rows.get('attached')).toMatchObject({ value: 2, lease: other });
      expect(await world.commit('kept', [get('attached'), get('patched'), get('ttl')])).toMatchObject([
        { lease: other, expiresAtMs: 0 },
        { lease: mine, expiresAtMs: 0, value: utf8('{"a":1}') },
        { lease: undefined },
      ]);
      await client.cluster.merge('kept', 'm');
      await client.cluster.split('kept', 'd');
      expect(await world.lifetimes('kept')).toMatchObject(leased);
    }));

  it.each([false, true])('keeps it in statements (unique index: %s)', (unique) =>
    world.run(async () => {
      const name = `updated_${unique}`;
      await client.keyspaces.create(name, { defaultTtlMs: 600_000 });
      await world.createIndex(name, 'n', unique);
      await world.commit(name, [put('a', { n: 1 }, mine), put('b', { n: 2 }, other)]);
      const update = `UPDATE ${name} SET n = n + 10`;
      const upsert = `INSERT INTO ${name} (_key, n) VALUES ('a', 0) ON CONFLICT DO UPDATE SET n = n + 10`;
      for (const text of [
        `${update} WHERE _key = 'a'`,
        `${update} WHERE n > 0 ORDER BY n DESC LIMIT 2`,
        upsert,
      ]) {
        expect(await client.query(text).changes()).toMatchObject({ failed: 0, atomic: true });
        await client.transaction(async (tx) => void (await tx.query(text)));
        expect([text, await world.lifetimes(name)]).toEqual([text, { a: mine, b: other }]);
      }
      expect((await client.keyspace(name).get('a'))?.value).toEqual({ n: 61 });
    }),
  );

  it('is deleted only with its own lease, also among 1,000 in several ranges and indexes', () =>
    world.run(async () => {
      await client.keyspaces.create('ended');
      await client.cluster.split('ended', 'k5');
      await world.createIndex('ended', 'n', true);
      await world.createIndex('ended', 'm', false);
      const keys = Array.from({ length: 1000 }, (_, i) => `k${i}`);
      const steps = keys.map((key, n) => put(key, { n, m: 1 }, mine));
      for (let i = 0; i < steps.length; i += 250) await world.commit('ended', steps.slice(i, i + 250));
      expect(await client.query('UPDATE ended SET m = 2 WHERE m = 1').changes()).toMatchObject({
        changed: 1000,
        atomic: true,
      });
      const rows = client.keyspace('ended');
      await world.commit('ended', [put('k1', { n: 1, m: 2 }, other), put('k9', { n: 9, m: 2 })]);
      await rows.delete('k2');
      const before = await rows.getMany(['k1', 'k9']);
      const results = await world.commit(
        'ended',
        keys.map((key) => remove(key, mine)),
      );
      expect(keys.filter((_, i) => !results[i].found)).toEqual(['k1', 'k2', 'k9']);
      expect(await rows.getMany(['k1', 'k9'])).toEqual(before);
      expect(await client.query('SELECT _key FROM ended WHERE m = 2')).toMatchObject([
        { _key: 'k1' },
        { _key: 'k9' },
      ]);
      await expect(rows.set('new', { n: 1 })).rejects.toMatchObject({ code: 'HF_NOT_UNIQUE' });
      await rows.set('new', { n: 3 });
    }));

  it('sees the earlier steps of the transaction that deletes it', () =>
    world.run(async () => {
      await client.keyspaces.create('steps');
      await world.commit('steps', [put('a', 1, mine), put('b', 1)]);
      await world.commit('steps', [put('a', 2), remove('a', mine), put('b', 2, mine), remove('b', mine)]);
      expect(await world.lifetimes('steps')).toEqual({ a: 'never' });
    }));

  it('cannot have a time to live or be leaderless', () =>
    world.run(async () => {
      const leased = put('refused', 1, mine);
      const invalid = [
        { ttlMs: 1 },
        { ttlMs: 'never' },
        { patchFlags: KEEP_TTL },
        { lease: 0 },
        { kind: OpKind.get },
      ] as const;
      for (const change of invalid)
        await expect(world.commit('default', [{ ...leased, ...change }])).rejects.toMatchObject({
          code: 'HF_BAD_REQUEST',
        });
      await client.keyspaces.create('loose', { replication: { mode: 'leaderless' } });
      await expect(world.commit('loose', [leased])).rejects.toMatchObject({ code: 'HF_UNSUPPORTED' });
    }));
});

it('only a complete restore has the rows of a backup with a lease, and live rows keep theirs', async () => {
  const source = new World();
  const [mine, other] = await source.run(async () => [await source.grant(), await source.grant()]);
  const { id: backup } = await source.run(async () => {
    await source.client.keyspaces.create('saved');
    await source.commit('saved', [put('a/leased', 1, mine), put('a/plain', 1), put('b', 1, other)]);
    const made = await createBackup(source.backups);
    expect(await verifyBackup(source.backups, { depth: 'restored' })).toMatchObject({ problems: [] });
    await restoreBackup(source.backups, { part: { keyspace: 'saved', to: 'copy' } });
    expect(await source.lifetimes('copy')).toEqual({ 'a/plain': 'never' });
    await restoreBackup(source.backups, { part: { keyspace: 'saved', prefix: 'a/' }, rollback: true });
    expect(await source.lifetimes('saved')).toEqual({ 'a/plain': 'never', b: other });
    return made;
  });
  const target = new World(2, source.backups.objects as DirectoryStore);
  await target.run(async () => {
    await restoreBackup(target.backups, { backup });
    expect(await target.lifetimes('saved')).toEqual({ 'a/leased': mine, 'a/plain': 'never', b: other });
  });
});
