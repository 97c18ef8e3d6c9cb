import { createBackup, DirectoryStore, restoreBackup } from '@holdfast/backup';
import type { Keyspace, Transaction } from '@holdfast/client';
import { keyspaceId, sleep, utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { SimDisk } from '@holdfast/sim';
import { BackupCluster } from '@holdfast/sim/testing/backup-cluster';
import { OpKind } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { SingleNode } from '../../framework/single-node.ts';

interface Row {
  readonly id: number;
  readonly state: string;
}

type Read = (tx: Transaction, rows: Keyspace<Row>) => Promise<Row | undefined>;

const select =
  (text: string): Read =>
  async (tx) =>
    (await tx.query<Row>(text))[0];

const READS: [string, Read][] = [
  ['a get', async (tx, rows) => (await tx.in(rows).get('k'))?.value],
  ['a scan', async (tx, rows) => (await Array.fromAsync(tx.in(rows).scan()))[0].value],
  ['a query by key', select("SELECT state FROM t WHERE _key = 'k'")],
  ['a query by index', select('SELECT state FROM t WHERE id = 1')],
  ['an aggregate', select('SELECT MAX(state) AS state FROM t')],
  ['an update', select("UPDATE t SET id = 1 WHERE _key = 'k' RETURNING state")],
];

// The restored rows are written before the switch, so they are older than the snapshots of the last transactions before it.
it.each(READS)(
  'a transaction does not commit after a rollback has replaced what %s has read',
  FULL_SCALE_ONLY,
  async (_, read) => {
    const world = new BackupCluster(1, new DirectoryStore(new SimDisk({ seed: 1 }), '/backups'));
    const { client, backups } = world;
    const [rows, copies] = [client.keyspace<Row>('t'), client.keyspace<string>('default')];
    const run = async (): Promise<void> => {
      await client.ready();
      await client.keyspaces.create('t');
      await client.query('CREATE INDEX id ON t (id)');
      await rows.set('k', { id: 1, state: 'restored' });
      await createBackup(backups);
      await rows.set('k', { id: 1, state: 'discarded' });

      const progress = { isRestored: false };
      const restore = restoreBackup(backups, { part: { keyspace: 't' }, rollback: true }).finally(
        () => (progress.isRestored = true),
      );
      const seen = new Set<unknown>();
      const transactions: Promise<unknown>[] = [];
      for (let i = 0; !progress.isRestored; i++) {
        const copy = client.transaction(async (tx) => {
          const { state } = (await read(tx, rows))!;
          seen.add(state);
          tx.in(copies).set(`copy/${i}`, state);
          await restore;
        });
        // Requests can fail during the switch.
        transactions.push(Promise.allSettled([copy]));
        await sleep(backups.clock, 10);
      }
      await Promise.all([restore, ...transactions]);
      expect(seen).toContain('discarded');
      expect(new Set(await Array.fromAsync(copies.scan(), ({ value }) => value))).toEqual(
        new Set(['restored']),
      );
    };
    await world.settle(run(), 600_000);
  },
);

// A condition on such a revision would hold for a value that its client has never seen.
it(
  'a restored row gets no revision that another leader gives to the row that it replaces',
  FULL_SCALE_ONLY,
  async () => {
    const world = new BackupCluster(1, new DirectoryStore(new SimDisk({ seed: 1 }), '/backups'));
    const { client, backups } = world;
    const writer = world.connect(2);
    const rows = client.keyspace('t');
    const findLeader = async (key: string) => {
      const { revision } = await rows.set(key, 0);
      return world.servers
        .flatMap(({ node }) => [...node!.ranges.values()])
        .find(({ isLeader, applier }) => isLeader && applier.writtenRevision === revision)!;
    };
    const run = async (): Promise<void> => {
      await Promise.all([client.ready(), writer.ready()]);
      await client.keyspaces.create('t');
      await rows.set('k', 0);
      await createBackup(backups);
      for (let round = 0; round < 6; round++) {
        // The staging keyspace begins in the last range.
        await client.cluster.split('t', 'x');
        const [own, last] = [await findLeader('k'), await findLeader('z')];
        own.raft.transferLeadership(world.servers.find(({ id }) => id !== last.raft.id)!.id);
        expect((await findLeader('k')).raft.id).not.toBe(last.raft.id);

        const keyspace = keyspaceId((await client.keyspaces.describe('t'))!.id);
        const put = { kind: OpKind.put, keyspace, key: utf8('k'), value: utf8('1') };
        const progress = { isRestored: false };
        const restore = restoreBackup(backups, { part: { keyspace: 't' }, rollback: true }).finally(
          () => (progress.isRestored = true),
        );
        const writes: Promise<number[]>[] = [];
        while (!progress.isRestored) {
          writes.push(
            writer.execute(put).then(
              ({ revision }) => [revision],
              () => [],
            ),
          );
          await sleep(backups.clock, 0.5);
        }
        await restore;
        const replaced = (await Promise.all(writes)).flat();
        expect(replaced.length).toBeGreaterThan(0);
        expect(replaced, `round ${round}`).not.toContain((await rows.get('k'))!.revision);
      }
    };
    await world.settle(run(), 600_000);
  },
);

it.each(READS)(
  'a transaction does not commit after a return to a copy of the disk has lost what %s has read',
  FULL_SCALE_ONLY,
  async (_, read) => {
    const cluster = new SingleNode();
    const client = cluster.connect();
    const [rows, copies] = [client.keyspace<Row>('t'), client.keyspace<string>('default')];
    await cluster.run(async () => {
      let node = await cluster.open();
      await client.keyspaces.create('t');
      await client.query('CREATE INDEX id ON t (id)');
      await rows.set('k', { id: 1, state: 'kept' });
      await node.stop();
      const files = await cluster.read();
      node = await cluster.open();
      await rows.set('k', { id: 1, state: 'lost' });

      const seen: string[] = [];
      await client.transaction(async (tx) => {
        const { state } = (await read(tx, rows))!;
        tx.in(copies).set('copy', state);
        if (seen.push(state) > 1) return;
        await node.stop();
        await cluster.revert(files);
        node = await cluster.open();
      });
      expect(seen).toEqual(['lost', 'kept']);
      expect((await copies.get('copy'))?.value).toBe('kept');
    });
  },
);
