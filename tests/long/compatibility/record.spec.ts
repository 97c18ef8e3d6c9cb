/** Every release has baselines. `npm run gen -- baselines` records those that the latest one lacks, or else the data of the checkout. It never replaces a file. */
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { prepareBuild } from '../../../tools/release/prepare-build.ts';
import { LATEST_RELEASE, RELEASES } from '../../../tools/release/releases.ts';
import { ROOT } from '../../../tools/root.ts';
import { startTransactions } from '../../framework/interrupted-transactions.ts';
import { baselinePath } from './baselines.ts';
import { startAt, WRITTEN_AT_MS } from './dated-cluster.ts';
import { type Context, FEATURES } from './stored-features.ts';

const ARCHIVE = 'cluster.tar.gz';
const PUBLIC_API = 'public-api.tsv';
const DOCUMENTS = { 'openapi-gateway.json.gz': 'gatewayUrl', 'openapi-admin.json.gz': 'adminUrl' } as const;

const listMissing = (version: string): string[] =>
  [ARCHIVE, PUBLIC_API, ...Object.keys(DOCUMENTS)].filter((name) => !existsSync(baselinePath(version, name)));

async function recordLatest(): Promise<void> {
  const { version, commit } = LATEST_RELEASE;
  const missing = listMissing(version);
  if (missing.length === 0) return recordCheckout();
  mkdirSync(baselinePath(version, ''), { recursive: true });
  const { tree, servers } = prepareBuild(commit);
  if (missing.includes(PUBLIC_API))
    copyFileSync(join(tree, 'docs', PUBLIC_API), baselinePath(version, PUBLIC_API));
  await using context = await startAt(WRITTEN_AT_MS, { build: servers });
  for (const [name, url] of Object.entries(DOCUMENTS)) {
    const document = await context.cluster.call(context.cluster[url], 'GET', '/openapi.json');
    if (missing.includes(name))
      writeFileSync(baselinePath(version, name), gzipSync(JSON.stringify(document)));
  }
  if (missing.includes(ARCHIVE)) await recordData(context, baselinePath(version, ARCHIVE));
}

/** The commit of a release cannot name itself, so its data are recorded from the checkout. */
async function recordCheckout(): Promise<void> {
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const archive = baselinePath(version, ARCHIVE);
  if (existsSync(archive)) return;
  mkdirSync(baselinePath(version, ''), { recursive: true });
  await using context = await startAt(WRITTEN_AT_MS, {});
  await recordData(context, archive);
}

/** Stores every feature, makes backups, and kills all nodes during transactions across ranges. */
async function recordData(context: Context, archive: string): Promise<void> {
  const { cluster, db, holdfast } = context;
  const features = {};
  for (const [name, { write }] of Object.entries(FEATURES)) features[name] = (await write(context)) ?? null;

  // The rows so far move to tables, and the later ones stay in the logs of the nodes.
  await holdfast('job', 'start', 'compaction');
  const keys = db.keyspace('default');
  await keys.set('chain/deleted', 0);
  await keys.set('chain/full', 1);
  await holdfast('job', 'start', 'backup');
  await keys.atomic().set('chain/incremental', 2).delete('chain/deleted').commit();
  await holdfast('job', 'start', 'backup', 'incremental=true');
  const transactions = await startTransactions(db);
  const { revision } = await keys.set('chain/log', 3);
  // The name of a segment is `log-<identity>-<after>-<revision>-<random>`.
  const findSegment = (): string[] | undefined =>
    globSync('log-*', { cwd: join(cluster.directory, 'backups', 'log') })
      .map((name) => name.split('-'))
      .find((parts) => Number.parseInt(parts[3], 16) >= revision);
  await expect.poll(findSegment).toBeDefined();
  await Promise.all([...cluster.nodes, 'admin'].map((name) => cluster.end(name, 'SIGKILL')));
  const acknowledged = await transactions.stop();

  const recording = { identity: findSegment()?.[1], features, acknowledged };
  writeFileSync(join(cluster.directory, 'recording.json'), JSON.stringify(recording));
  const names = [...cluster.nodes, 'cluster-id', 'backups', 'recording.json'];
  execFileSync('tar', ['-czf', archive, ...names], { cwd: cluster.directory });
}

it('every release has its baselines', async () => {
  if (process.env['UPDATE'] === '1') await recordLatest();
  expect(RELEASES.flatMap(({ version }) => listMissing(version).map((name) => `${version}/${name}`))).toEqual(
    [],
  );
});
