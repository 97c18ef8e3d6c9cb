import { createBackup, DirectoryStore, verifyBackup } from '@holdfast/backup';
import { utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { SimDisk } from '@holdfast/sim';
import { BackupCluster } from '@holdfast/sim/testing/backup-cluster';
import { OpKind } from '@holdfast/wire';
import { expect, it, vi } from 'vitest';

/** What happens to the restored rows `b` and `d` of each keyspace before they are compared. */
const DAMAGES = [
  { name: 'first-missing', kind: OpKind.delete, key: 'b' },
  { name: 'last-missing', kind: OpKind.delete, key: 'd' },
  { name: 'changed', kind: OpKind.put, key: 'd' },
  { name: 'last-added', kind: OpKind.put, key: 'e' },
];

it(
  'a drill reports restored rows that are missing, changed or added, also after the last common key',
  FULL_SCALE_ONLY,
  async () => {
    const world = new BackupCluster(1, new DirectoryStore(new SimDisk({ seed: 1 }), '/backups'));
    const { client, backups } = world;
    const drill = async () => {
      await client.ready();
      for (const { name } of DAMAGES) {
        await client.keyspaces.create(name);
        await client.keyspace(name).setMany([
          ['b', name],
          ['d', name],
        ]);
      }
      await createBackup(backups);
      const execute = client.execute.bind(client);
      vi.spyOn(client, 'execute').mockImplementation(async (operation, ...rest) => {
        const result = await execute(operation, ...rest);
        if (operation.kind !== OpKind.restoreRows) return result;
        const rows = Buffer.from(operation.value ?? []);
        for (const { kind, key } of DAMAGES.filter(({ name }) => rows.includes(name)))
          await execute({ kind, keyspace: operation.keyspace, key: utf8(key) });
        return result;
      });
      return verifyBackup(backups, { depth: 'restored' });
    };
    const { problems } = await world.settle(drill(), 600_000);
    expect(problems.map(({ problem }) => problem).toSorted()).toEqual(
      DAMAGES.map(({ name }) => `keyspace ${name}: 1 restored rows differ from the backup`).toSorted(),
    );
  },
);
