import { DirectoryStore } from '@holdfast/backup';
import type { NodeSettings } from '@holdfast/store';
import { SMALL_TRANSACTION_STEPS_MAX } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { SimDisk } from '../../src/index.ts';
import { BackupCluster } from '../../testing/backup-cluster.ts';

const keyOf = (prefix: string, i: number): string => `${prefix}${i}/`.padEnd(100, 'k');

function createCluster(settings: Partial<NodeSettings> = {}): BackupCluster {
  const objects = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
  return new BackupCluster(1, objects, { memtableBytes: 32 * 1024 * 1024, ...settings });
}

/** Writes a row with the value `u: i` for each `i`, alternating between the prefixes. */
function write({ client }: BackupCluster, rows: number, prefixes: string, padding = 0): Promise<unknown> {
  const atomic = client.keyspace('default').atomic();
  for (let i = 0; i < rows; i++)
    atomic.set(keyOf(prefixes[i % prefixes.length], i), { u: i, pad: 'x'.repeat(padding) });
  return atomic.commit();
}

async function createUniqueIndex({ client: { indexes } }: BackupCluster): Promise<void> {
  await indexes.create('default', 'by_u', ['u'], { unique: true });
  while ((await indexes.describe('default', 'by_u')).state !== 'ready');
}

it('commits 10,000 rows and 4 MiB across ranges, with a unique index', async () => {
  const cluster = createCluster();
  const keys = cluster.client.keyspace('default');
  await cluster.settle(createUniqueIndex(cluster));
  await cluster.settle(write(cluster, 10_000, 'az', 410));
  expect(await cluster.settle(keys.count())).toBe(10_000);
  await expect(cluster.settle(write(cluster, 2000, 'by'))).rejects.toMatchObject({ code: 'HF_NOT_UNIQUE' });
});

it('answers gets of other keys while it is applied, and never shows a part of it', async () => {
  const cluster = createCluster();
  const keys = cluster.connect(2).keyspace('default');
  const run = async (): Promise<void> => {
    await keys.set('z', 1);
    const written = write(cluster, 6000, 'z');
    for (let first; first === undefined;) {
      expect(await keys.get('z')).toMatchObject({ value: 1 });
      first = await keys.get(keyOf('z', 0));
    }
    expect(await keys.get(keyOf('z', 5999))).toBeDefined();
    await written;
    // Later commands have later revisions.
    const { revision } = await keys.set('z', 2);
    expect(revision).toBeGreaterThan((await keys.get(keyOf('z', 0)))!.revision);
  };
  await cluster.settle(run());
});

it('keeps the limits of 0.1.0 until the upgrade is finalized', async () => {
  const cluster = createCluster({ commandVersion: 6, finalize: 'manual' });
  const refusal = {
    code: 'HF_BATCH_TOO_LARGE',
    outcome: 'not_applied',
    detail: expect.stringContaining('finalize') as string,
  };
  await cluster.settle(write(cluster, SMALL_TRANSACTION_STEPS_MAX, 'az'));
  await expect(cluster.settle(write(cluster, SMALL_TRANSACTION_STEPS_MAX + 1, 'az'))).rejects.toMatchObject(
    refusal,
  );

  const indexed = createCluster({ commandVersion: 6, finalize: 'manual' });
  await indexed.settle(createUniqueIndex(indexed));
  await expect(indexed.settle(write(indexed, 257, 'a'))).rejects.toMatchObject(refusal);
  await indexed.settle(write(indexed, 256, 'a'));
});
