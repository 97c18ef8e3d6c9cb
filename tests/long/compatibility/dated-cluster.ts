/** The servers that write and read baselines run at fixed dates, because leases, messages and idempotency keys would expire. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { command, commandOfBuild } from '../../framework/command.ts';
import { LaunchedCluster, type LaunchOptions } from '../../framework/launched-cluster.ts';
import type { Context } from './stored-features.ts';

export const WRITTEN_AT_MS = Date.UTC(2026, 11, 1, 12);
export const READ_AT_MS = WRITTEN_AT_MS + 600_000;
const BACKUP_KEY = 'b'.repeat(64);
const PRELOADED = ['../../../tools/stages/shifted-clock.cjs', 'omit-date-header.ts'];

/** Starts encrypted servers. Their directory has the key of the backups in the file `backup-key`. */
export async function startAt(
  nowMs: number,
  { isSingle, build }: Pick<LaunchOptions, 'isSingle' | 'build'>,
  prepare?: (directory: string) => void,
): Promise<Context & AsyncDisposable> {
  const clockOffsetMs = nowMs - Date.now();
  const cluster = await LaunchedCluster.start({
    isSingle,
    build,
    prepare(directory) {
      writeFileSync(join(directory, 'wrapping-key'), 'c'.repeat(64));
      writeFileSync(join(directory, 'backup-key'), BACKUP_KEY);
      prepare?.(directory);
      return () => undefined;
    },
    sharedSettings: {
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
      const { code, out, err } = await (build
        ? commandOfBuild(build, args, variables)
        : command(args, variables));
      expect(code, out + err).toBe(0);
      return out;
    },
    async [Symbol.asyncDispose]() {
      await db.close();
      await cluster[Symbol.asyncDispose]();
    },
  };
}
