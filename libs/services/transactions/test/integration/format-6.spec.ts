import { DirectoryStore } from '@holdfast/backup';
import { sleep } from '@holdfast/io';
import { SimDisk } from '@holdfast/sim';
import { BackupCluster } from '@holdfast/sim/testing/backup-cluster';
import { expect, it } from 'vitest';

const STATEMENTS = [
  ["UPDATE t SET n = n + 1 WHERE _key = 'a' RETURNING n"],
  ["UPDATE t SET n = n + 1 WHERE _key = 'a' RETURNING n + 1"],
  ['UPDATE t SET n = n + 1 WHERE n >= 0'],
  ['UPDATE t SET n = n + 1 WHERE TRUE ORDER BY _key LIMIT 1 RETURNING n, _revision'],
  ['UPDATE t SET n = n + 1 WHERE TRUE', { atomic: false, pageSize: 1 }],
  ["INSERT INTO t (_key, n) VALUES ('a', 0)"],
  ['DELETE FROM t WHERE n < 0'],
] as const;

it('changes that compete before an upgrade is finalized are applied once, also if they are repeated after it', async () => {
  const store = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
  const world = new BackupCluster(1, store, { commandVersion: 6, finalize: 'manual' });
  const db = world.client;
  const runAll = () =>
    Promise.all(
      STATEMENTS.map(async ([text, options]) => {
        const query = db.query(text, [], { ...options, idempotencyKey: text });
        const changes = await query.changes();
        return {
          changes,
          rows: changes.failed > 0 ? [] : await query,
          outcome: (await db.operation(text))?.succeeded,
        };
      }),
    );
  const run = async (): Promise<void> => {
    await db.keyspaces.create('t');
    await db.cluster.split('t', 'm');
    await db.keyspace('t').setMany(['a', 'z'].map((key) => [key, { n: 0 }]));
    const first = await runAll();
    expect(
      first.map(({ changes, rows, outcome }) =>
        [changes.changed, changes.failed, rows.length, outcome].join(),
      ),
    ).toEqual([
      '1,0,1,true',
      '1,0,1,true',
      '2,0,0,true',
      '1,0,1,true',
      '2,0,0,true',
      '0,1,0,false',
      '0,0,0,true',
    ]);
    expect(await runAll()).toEqual(first);
    await db.cluster.change({ finalize: true });
    await sleep(db.world.clock, 5000);
    expect(await runAll()).toEqual(first);
    expect(await db.query('SELECT n FROM t')).toEqual([{ n: 5 }, { n: 2 }]);
  };
  await world.settle(run(), 600_000);
});
