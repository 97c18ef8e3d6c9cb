/** The data directory and the backups of every release, with all features in use and encrypted, on the servers of this build. */
import { execFileSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { command } from '../../framework/command.ts';
import { LaunchedCluster } from '../../framework/launched-cluster.ts';
import { baselinePath, shouldRecord, VERSION, VERSIONS } from './baselines.ts';
import { type Context, FEATURES } from './stored-features.ts';

const ARCHIVE = 'data.tar.gz';
const BACKUP_KEY = 'b'.repeat(64);
// The servers run at fixed dates, because leases, messages and idempotency keys would expire as a baseline ages.
const WRITTEN_AT_MS = Date.UTC(2026, 11, 1, 12);
const READ_AT_MS = WRITTEN_AT_MS + 600_000;
const PRELOADED = ['../../../tools/stages/shifted-clock.cjs', 'omit-date-header.ts'];

/** `recording.json` in the archive. */
interface Recording {
  /** Of the cluster that has made the backups. */
  readonly identity: string;
  /** What `write` of each feature has returned. */
  readonly features: Record<string, unknown>;
}

async function start(
  nowMs: number,
  prepare?: (directory: string) => void,
): Promise<Context & AsyncDisposable> {
  const clockOffsetMs = nowMs - Date.now();
  const cluster = await LaunchedCluster.start({
    isSingle: true,
    prepare(directory) {
      writeFileSync(join(directory, 'wrapping-key'), 'c'.repeat(64));
      writeFileSync(join(directory, 'backup-key'), BACKUP_KEY);
      prepare?.(directory);
      return () => undefined;
    },
    nodeSettings: {
      NODE_OPTIONS: PRELOADED.map((path) => `--import=${new URL(path, import.meta.url).href}`).join(' '),
      CLOCK_OFFSET_MS: String(clockOffsetMs),
      HOLDFAST_ENCRYPTION_KEY: 'a'.repeat(64),
      HOLDFAST_BACKUP_KEY: BACKUP_KEY,
      HOLDFAST_BACKUP_LOG: String(nowMs === WRITTEN_AT_MS),
      HOLDFAST_WEBHOOK_ALLOW: '127.0.0.1',
    },
  });
  const db = await cluster.connect('http://');
  const variables = {
    HOLDFAST_URL: cluster.gatewayUrl,
    HOLDFAST_ADMIN: cluster.adminUrl,
    HOLDFAST_TOKEN: cluster.rootKey,
  };
  return {
    cluster,
    db,
    clockOffsetMs,
    async holdfast(...args) {
      const { code, out, err } = await command(args, variables);
      expect(code, out + err).toBe(0);
      return out;
    },
    async [Symbol.asyncDispose]() {
      await db.close();
      await cluster[Symbol.asyncDispose]();
    },
  };
}

if (shouldRecord(ARCHIVE)) {
  it('records the data of this version', async () => {
    await using context = await start(WRITTEN_AT_MS);
    const { cluster, db, holdfast } = context;
    const features: Recording['features'] = {};
    for (const [name, { write }] of Object.entries(FEATURES)) features[name] = (await write(context)) ?? null;

    // The rows so far move to tables, and the later ones stay in the log of the node.
    await holdfast('job', 'start', 'compaction');
    const keys = db.keyspace('default');
    await keys.set('chain/deleted', 0);
    await keys.set('chain/full', 1);
    await holdfast('job', 'start', 'backup');
    await keys.atomic().set('chain/incremental', 2).delete('chain/deleted').commit();
    await holdfast('job', 'start', 'backup', 'incremental=true');
    const { revision } = await keys.set('chain/log', 3);
    // The name of a segment is `log-<identity>-<after>-<revision>-<random>`.
    const findSegment = (): string[] | undefined =>
      globSync('log-*', { cwd: join(cluster.directory, 'backups', 'log') })
        .map((name) => name.split('-'))
        .find((parts) => Number.parseInt(parts[3], 16) >= revision);
    await expect.poll(findSegment).toBeDefined();
    await cluster.end('single', 'SIGKILL');

    writeFileSync(
      join(cluster.directory, 'recording.json'),
      JSON.stringify({ identity: findSegment()?.[1], features }),
    );
    execFileSync('tar', ['-czf', baselinePath(VERSION, ARCHIVE), 'node-1', 'backups', 'recording.json'], {
      cwd: cluster.directory,
    });
  });
}

describe.each(VERSIONS)('version %s', (version) => {
  const extract = (cwd: string, ...names: string[]): void =>
    void execFileSync('tar', ['--no-same-owner', '-xzf', baselinePath(version, ARCHIVE), ...names], { cwd });
  let extracted: string;
  let recording: Recording;
  beforeAll(() => {
    extracted = mkdtempSync(join(tmpdir(), 'holdfast-baseline-'));
    extract(extracted, 'backups', 'recording.json');
    recording = JSON.parse(readFileSync(join(extracted, 'recording.json'), 'utf8')) as Recording;
  });
  afterAll(() => rmSync(extracted, { recursive: true }));

  const features = Object.entries(FEATURES).filter(
    ([, { since = '0.1.0' }]) => since.localeCompare(version, 'en', { numeric: true }) <= 0,
  );

  it('has a check for each recorded feature', () => {
    expect(features.map(([name]) => name)).toEqual(Object.keys(recording.features));
  });

  describe.each(['data directory', 'backup'])('its %s', (source) => {
    const isBackup = source === 'backup';
    let context: Context & AsyncDisposable;
    beforeAll(async () => {
      context = await start(READ_AT_MS, isBackup ? undefined : (directory) => extract(directory, 'node-1'));
      if (!isBackup) return;
      const key = join(context.cluster.directory, 'backup-key');
      const options = ['--from-cluster', recording.identity, '--api-keys', '--key-file', key];
      await context.holdfast('backup', 'restore', join(extracted, 'backups'), ...options);
    });
    afterAll(() => context[Symbol.asyncDispose]());

    it('has the writes before the full backup, before the incremental one, and after both', async () => {
      const rows = context.db.keyspace('default').scan({ prefix: 'chain/' });
      expect(await Array.fromAsync(rows, ({ value }) => value)).toEqual([1, 2, 3]);
    });

    it.each(features.filter(([, { isRestored = true }]) => isRestored || !isBackup))(
      'has its %s',
      (name, { check }) => check(context, recording.features[name] as never),
    );
  });
});
