import { createBackup, listBackups, restoreBackup, verifyBackup } from '@holdfast/backup';
import { LEASES_KEYSPACE } from '@holdfast/catalog';
import { DirectClient } from '@holdfast/client/direct';
import { EMPTY_BYTES, type KeyspaceId, utf8 } from '@holdfast/io';
import { CLUSTER_ID, SimulatedCluster } from '@holdfast/sim';
import { RepositoryCluster } from '@holdfast/sim/testing/backup-repository';
import { OpKind } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';

const NOT_FOUND = { code: 'HF_KEYSPACE_NOT_FOUND' };
const key = utf8('row');

/** Runs `use` with two clients of a new cluster. */
async function inCluster(use: (a: DirectClient, b: DirectClient) => Promise<void>): Promise<void> {
  const world = new SimulatedCluster({ seed: 1 }).startAll();
  const [a, b] = [0, 1].map(
    (index) =>
      new DirectClient({
        ...world.addClientMachine(index),
        seeds: world.addresses,
        clusterId: CLUSTER_ID,
      }),
  );
  await world.settle(use(a, b), 120_000);
}

function put(client: DirectClient, keyspace: string | KeyspaceId): Promise<unknown> {
  return client.execute({ kind: OpKind.put, keyspace, key, value: EMPTY_BYTES });
}

async function has(client: DirectClient, keyspace: string): Promise<boolean> {
  return (await client.execute({ kind: OpKind.get, keyspace, key })).found;
}

async function allNames(client: DirectClient): Promise<readonly string[]> {
  return (await client.keyspaceAdmin.listAll()).map(({ name }) => name);
}

describe('internal keyspaces', () => {
  it('are created once by racing clients, and are usable at once', () =>
    inCluster(async (a, b) => {
      const { id } = await a.keyspaces.create('jobs');
      const open = async (client: DirectClient): Promise<void> => {
        await put(client, await client.keyspaceAdmin.openLeases({}));
        await put(client, await client.keyspaceAdmin.openCompanion('jobs', id, {}));
        await put(client, await client.keyspaceAdmin.openCompanion('default', undefined, {}));
      };
      await Promise.all([a, b, a, b].map(open));
      const internal = ['_coordination-1', `_coordination-${id}`, LEASES_KEYSPACE];
      expect(await allNames(a)).toEqual([...internal, 'default', 'jobs']);
      for (const name of internal) expect(await has(b, name)).toBe(true);
    }));

  it('exist only for the strong keyspace that a grant refers to', () =>
    inCluster(async ({ keyspaces, keyspaceAdmin }) => {
      const { id } = await keyspaces.create('jobs');
      await keyspaces.delete('jobs');
      await expect(keyspaceAdmin.openCompanion('jobs', undefined, {})).rejects.toMatchObject(NOT_FOUND);
      await keyspaces.create('jobs');
      await expect(keyspaceAdmin.openCompanion('jobs', id, {})).rejects.toMatchObject(NOT_FOUND);
      const leases = await keyspaceAdmin.openLeases({});
      await expect(keyspaceAdmin.openCompanion(leases, undefined, {})).rejects.toMatchObject(NOT_FOUND);
      await keyspaces.create('loose', { replication: { mode: 'leaderless' } });
      await expect(keyspaceAdmin.openCompanion('loose', undefined, {})).rejects.toMatchObject({
        code: 'HF_UNSUPPORTED',
      });
    }));

  it('end with their keyspace, also when they are created during its deletion', () =>
    inCluster(async (a, b) => {
      await a.keyspaces.create('jobs');
      await put(b, await b.keyspaceAdmin.openCompanion('jobs', undefined, {}));
      const [companion] = await a.keyspaceAdmin.listAll();
      await a.keyspaces.delete('jobs');
      await expect(put(b, companion.id as KeyspaceId)).rejects.toMatchObject(NOT_FOUND);
      expect((await a.keyspaces.deleted()).map(({ name }) => name)).toEqual(['jobs']);
      await a.keyspaces.purge('jobs');
      const drop = { kind: OpKind.dropKeyspace, keyspace: companion.id as KeyspaceId, key: EMPTY_BYTES };
      expect((await a.execute({ ...drop, limit: 10 })).count).toBe(0);

      for (let reads = 0; reads < 6; reads++) {
        await a.keyspaces.create('jobs');
        const deleteLater = async (): Promise<void> => {
          for (let i = 0; i < reads; i++) await a.keyspaces.describe('jobs');
          await a.keyspaces.delete('jobs');
        };
        await Promise.allSettled([b.keyspaceAdmin.openCompanion('jobs', undefined, {}), deleteLater()]);
        expect(await allNames(a)).toEqual(['default']);
      }
    }));

  it('stay with a keyspace that a restore replaces', () =>
    inCluster(async (client) => {
      const { keyspaces, keyspaceAdmin } = client;
      const { id } = await keyspaces.create('jobs');
      const companion = await keyspaceAdmin.openCompanion('jobs', id, {});
      await put(client, companion);
      await keyspaceAdmin.publish(await keyspaceAdmin.stage('staged', {}, 'restore'), 'jobs', id);
      await keyspaces.purge('jobs');
      expect(await keyspaceAdmin.openCompanion('jobs', id, {})).toBe(companion);
      expect(await has(client, companion)).toBe(true);
      await keyspaces.delete('jobs');
      expect(await allNames(client)).toEqual(['default']);
    }));

  it('can be neither seen nor changed through the public API', () =>
    inCluster(async (client) => {
      const { keyspaces } = client;
      const name = await client.keyspaceAdmin.openLeases({});
      expect((await keyspaces.list()).map((info) => info.name)).toEqual(['default']);
      expect(await keyspaces.describe(name)).toBeUndefined();
      await expect(keyspaces.create(name)).rejects.toMatchObject({ code: 'HF_KEYSPACE_INVALID' });
      await expect(keyspaces.update(name, { defaultTtlMs: 1 })).rejects.toMatchObject(NOT_FOUND);
      await expect(keyspaces.delete(name)).rejects.toMatchObject(NOT_FOUND);
      await expect(client.indexes.create(name, 'by-a', ['a'])).rejects.toMatchObject(NOT_FOUND);
      await expect(client.query(`DELETE FROM "${name}" WHERE _key = 'row'`).changes()).rejects.toMatchObject(
        NOT_FOUND,
      );
      expect(() => client.keyspace(name)).toThrow(expect.objectContaining(NOT_FOUND));
    }));
});

describe('a backup with internal keyspaces', () => {
  /** The keyspaces have the ids 2 (`jobs`), 3 (`loose`), 4 (the companion) and 5 (the leases). Only an increment has the last two. */
  async function backedUp(): Promise<{ source: RepositoryCluster; companion: string; atMs: number }> {
    const source = new RepositoryCluster(1);
    const { client } = source;
    const fill = async (): Promise<string> => {
      await client.keyspaces.create('jobs');
      await client.keyspaces.create('loose', { replication: { mode: 'leaderless', factor: 1 } });
      await createBackup(source.world);
      const companion = await client.keyspaceAdmin.openCompanion('jobs', undefined, {});
      await put(client, companion);
      await put(client, await client.keyspaceAdmin.openLeases({}));
      return companion;
    };
    const companion = await source.run(fill());
    await source.pass(1000);
    await source.run(client.execute({ kind: OpKind.delete, keyspace: LEASES_KEYSPACE, key }));
    const { createdAtMs } = await source.run(createBackup(source.world, { incremental: true }));
    return { source, companion, atMs: createdAtMs - 500 };
  }

  it('restores them at a point in time, into a cluster whose own ones are empty and have other ids', async () => {
    const { source, companion, atMs } = await backedUp();
    const target = new RepositoryCluster(2, source.bucket);
    await target.pass(3000);
    const { client } = target;
    const other = target.connect(2);
    const [{ identity: fromCluster }] = (await source.run(listBackups(source.world))).backups;
    const restore = async (): Promise<void> => {
      await put(other, await other.keyspaceAdmin.openLeases({}));
      await other.keyspaceAdmin.openCompanion('default', undefined, {});
      await expect(restoreBackup(target.world, { atMs, fromCluster })).rejects.toThrow('not empty');
      await other.execute({ kind: OpKind.delete, keyspace: LEASES_KEYSPACE, key });
      await restoreBackup(target.world, { atMs, fromCluster });
      expect(await allNames(client)).toEqual([companion, LEASES_KEYSPACE, 'default', 'jobs', 'loose']);
      expect([await has(client, companion), await has(client, LEASES_KEYSPACE)]).toEqual([true, true]);
      // In the map that this client had, the leases have the id of `jobs`.
      await put(other, LEASES_KEYSPACE);
      expect(await has(client, 'jobs')).toBe(false);
    };
    await target.run(restore());
  });

  it('passes a drill', async () => {
    const { source } = await backedUp();
    expect((await source.run(verifyBackup(source.world, { depth: 'restored' }))).problems).toEqual([]);
  });

  it('leaves them alone when one keyspace is rolled back', async () => {
    const { source, companion } = await backedUp();
    const restore = (keyspace: string, to = keyspace): Promise<unknown> =>
      source.run(
        restoreBackup(source.world, {
          part: { keyspace, to },
          rollback: true,
        }),
      );
    await source.run(source.client.execute({ kind: OpKind.delete, keyspace: companion, key }));
    await restore('default');
    await restore('jobs');
    expect(await source.run(has(source.client, companion))).toBe(false);
    await expect(restore(companion, 'copy')).rejects.toMatchObject(NOT_FOUND);
    await expect(restore('jobs', LEASES_KEYSPACE)).rejects.toMatchObject({ code: 'HF_KEYSPACE_INVALID' });
  });
});
