import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createBackup } from '@holdfast/backup';
import { backupWorld, openDirectory } from '@holdfast/backup/node';
import { keyspaceId } from '@holdfast/io';
import { requireOk, until } from '@holdfast/launcher';
import { DEFAULT_KEYSPACE } from '@holdfast/store';
import { expect, it, onTestFinished } from 'vitest';
import { START_MS, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { findMarkers } from '../../framework/find-markers.ts';
import { ServerProcesses, type RunningNode } from '../../framework/server-processes.ts';
import { readMetric } from '../../framework/node-metric.ts';
import { connectToNodes } from '../../framework/patient-client.ts';

/** Only the entries of an index have `index`: the rows have it in upper case. A replica misses `hinted`. */
const MARKERS = {
  key: 'qzkey7c1d',
  value: 'wxvalue94be',
  index: 'jvindex52fa',
  leaderless: 'pbleaderless3e08',
  hinted: 'mghinted6a71',
} as const;

function metricAbove0({ http }: RunningNode, name: string): Promise<boolean> {
  return until(
    `${name} is above 0`,
    WAIT_MS_MAX,
    async () => (await readMetric(new URL(http).host, name)) > 0,
  );
}

/** Takes the markers through all kinds of files, and returns where they were found after any of the steps. */
async function writeMarkers(isEncrypted: boolean): Promise<readonly string[]> {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-markers-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  await using processes = new ServerProcesses();
  const found = new Set<string>();
  const search = (): void =>
    findMarkers(directory, Object.values(MARKERS)).forEach((place) => found.add(place));
  const start = async (id: number, seeds?: string): Promise<RunningNode> => {
    const settings = {
      HOLDFAST_DATA_DIRECTORY: join(directory, `node-${id}`),
      ...(isEncrypted && { HOLDFAST_ENCRYPTION_KEY: randomBytes(32).toString('hex') }),
    };
    const node = await processes.startNode(
      id,
      seeds === undefined ? undefined : { HOLDFAST_SEEDS: seeds },
      settings,
    );
    await until(`node ${id} is ready`, START_MS, () => requireOk(`${node.http}/readyz`));
    return node;
  };

  const first = await start(1);
  await using db = await connectToNodes(`holdfast://${first.address}`);
  await db.query('CREATE INDEX lower_name ON default (LOWER(name))');
  for (const round of ['first', 'second']) {
    const row = { name: MARKERS.index.toUpperCase(), text: MARKERS.value, round };
    await db
      .keyspace('default')
      .setMany(Array.from({ length: 200 }, (_, i) => [`${MARKERS.key}/${i}`, row] as const));
    await until('a compaction ends', WAIT_MS_MAX, async () =>
      db.replicas.compact(keyspaceId(DEFAULT_KEYSPACE.id), (await db.cluster.members())[0].id, round),
    );
    search();
  }
  await metricAbove0(first, 'holdfast_engine_flushed_bytes_total');
  await metricAbove0(first, 'holdfast_engine_compacted_bytes_total');

  // The files that a node receives as a snapshot become its tables.
  const [second, third] = await Promise.all([start(2, first.address), start(3, first.address)]);
  await db.cluster.settled();
  await metricAbove0(second, 'holdfast_raft_snapshots_installed_total');

  await db.keyspaces.create('carts', { replication: { mode: 'leaderless', factor: 3 } });
  await db.keyspace('carts').set(MARKERS.leaderless, MARKERS.leaderless);
  const keys = isEncrypted ? [randomBytes(32)] : [];
  await createBackup(backupWorld(db, openDirectory(join(directory, 'backups')), keys));

  third.child.signal('SIGKILL');
  await third.child.ended;
  await until('a node keeps a hint', WAIT_MS_MAX, async () => {
    await db.keyspace('carts').set(MARKERS.hinted, MARKERS.hinted);
    const sizes = [first, second].map(({ http }) =>
      readMetric(new URL(http).host, 'holdfast_leaderless_hint_size_bytes'),
    );
    return (await Promise.all(sizes)).some((bytes) => bytes > 0);
  });
  search();
  return [...found];
}

it('finds the markers in every kind of file without encryption', async () => {
  const found = (await writeMarkers(false)).join('\n');
  const { key, value, index, leaderless, hinted } = MARKERS;
  const expected = {
    'node-1/log/': [key, value],
    'node-1/tree/': [key, value, index],
    'node-2/tree/': [key, value, index],
    'node-[12]/leaderless/': [leaderless, hinted],
    'backups/': [key, value, leaderless],
  };
  for (const [place, markers] of Object.entries(expected))
    for (const marker of markers) expect(found).toMatch(new RegExp(`^${place}\\S+: ${marker}$`, 'm'));
});

it('finds no marker in any file with encryption', async () => {
  expect(await writeMarkers(true)).toEqual([]);
});
