/** The data directories and the backups of every release, with all features in use and encrypted, on the servers of this build. */
import { execFileSync } from 'node:child_process';
import { globSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { checkTransactions, countTransactions } from '../../framework/interrupted-transactions.ts';
import { baselinePath } from './baselines.ts';
import { READ_AT_MS, startAt } from './dated-cluster.ts';
import { type Context, FEATURES } from './stored-features.ts';

/** `recording.json` in an archive. */
interface Recording {
  /** Of the cluster that has made the backups. */
  readonly identity: string;
  /** What `write` of each feature has returned. */
  readonly features: Record<string, unknown>;
  /** The transactions of each writer before the crash. Absent: the archive is of a single process, which was idle. */
  readonly acknowledged?: readonly number[];
}

const ARCHIVES = globSync('*/*.tar.gz', { cwd: baselinePath('', '') }).map((path) => path.split('/'));

describe.each(ARCHIVES)('version %s, %s', (version, name) => {
  const archive = baselinePath(version, name);
  const extract = (cwd: string, ...args: string[]): void =>
    void execFileSync('tar', ['--no-same-owner', '-xzf', archive, ...args], { cwd });
  const { identity, features, acknowledged } = JSON.parse(
    execFileSync('tar', ['-xOzf', archive, 'recording.json'], { encoding: 'utf8' }),
  ) as Recording;

  describe.each(['data directories', 'backups'])('its %s', (source) => {
    const isBackup = source === 'backups';
    let context: Context & AsyncDisposable;
    beforeAll(async () => {
      const isSingle = isBackup || acknowledged === undefined;
      context = await startAt(READ_AT_MS, { isSingle }, (directory) => {
        if (!isBackup) extract(directory, '--exclude=backups');
      });
      if (!isBackup) return;
      const extracted = mkdtempSync(join(tmpdir(), 'holdfast-baseline-'));
      extract(extracted, 'backups');
      const key = join(context.cluster.directory, 'backup-key');
      const options = ['--from-cluster', identity, '--api-keys', '--key-file', key];
      await context.holdfast('backup', 'restore', join(extracted, 'backups'), ...options);
      rmSync(extracted, { recursive: true });
    });
    afterAll(() => context?.[Symbol.asyncDispose]());

    it('have the writes before the full backup, before the incremental one, and after both', async () => {
      const rows = context.db.keyspace('default').scan({ prefix: 'chain/' });
      expect(await Array.fromAsync(rows, ({ value }) => value)).toEqual([1, 2, 3]);
    });

    if (acknowledged !== undefined)
      it('have each transaction across ranges completely or not at all', () =>
        isBackup ? countTransactions(context.db) : checkTransactions(context.db, acknowledged));

    it.each(Object.keys(features).filter((feature) => !isBackup || FEATURES[feature].isRestored !== false))(
      'have their %s',
      (feature) => FEATURES[feature].check(context, features[feature] as never),
    );

    it('have equal replicas', () => context.cluster.checkReplicas());
  });
});
