import type { AbortSignalLike, MigrationState } from '@holdfast/client';
import { listMigrations, readRecords } from '@holdfast/migrate';
import { HoldfastError } from '@holdfast/wire';
import { each } from '../ahead.ts';
import { retrying } from '../cluster/retry.ts';
import type { BackupWorld } from '../task.ts';
import type { Attention } from './attention.ts';

const KEYSPACES_AT_ONCE = 32;

/**
 * The migrations that are in doubt, and those that a restored cluster has yet to complete. Any strong keyspace can have records of
 * migrations, so this costs one short scan of each.
 *
 * @param restored the name of the restored keyspace; undefined for the whole cluster
 */
export async function listAffectedMigrations(
  world: BackupWorld,
  restored: string | undefined,
  signal: AbortSignalLike | undefined,
): Promise<readonly Attention[]> {
  const all = await retrying(world, signal, (options) => world.client.keyspaces.list(options));
  const names = all
    .filter(({ replication, staging }) => replication === 'raft' && staging === undefined)
    .map(({ name }) => name);
  const found = new Map<string, readonly Attention[]>();
  await each(names, KEYSPACES_AT_ONCE, async (name) => {
    found.set(name, toAttention(name, await retrying(world, signal, () => inspect(world, name)), restored));
  });
  return names.flatMap((name) => found.get(name) ?? []);
}

async function inspect({ client }: BackupWorld, keyspace: string): Promise<readonly MigrationState[]> {
  try {
    const hasRecords = (await readRecords(client, keyspace)).length > 0;
    return hasRecords ? await listMigrations(client, [], { keyspace }) : [];
  } catch (error) {
    // Applications can store anything under the prefix of the records, which must not make a restore fail.
    if (error instanceof HoldfastError && error.retryable) throw error;
    return [];
  }
}

function toAttention(
  keyspace: string,
  migrations: readonly MigrationState[],
  restored: string | undefined,
): readonly Attention[] {
  const report = (problem: string, command: string): readonly Attention[] => [
    {
      kind: 'migration',
      problem: `Migrations that are recorded in ${keyspace} ${problem} Use the directory and the token of their application.`,
      command,
    },
  ];
  const doubted = new Set(migrations.flatMap((one) => one.restored ?? []));
  const isAffected =
    restored === undefined || restored === keyspace ? doubted.size > 0 : doubted.has(restored);
  // Files that have not run can be in doubt too, so only the command has the list. Operators run it as it is, so it decides nothing.
  if (isAffected)
    return report(
      'are in doubt. The command lists them, and none runs until you have marked each as applied or pending with "holdfast migrate resolve".',
      'holdfast migrate --dry-run',
    );
  const partial = migrations
    .flatMap(({ state, file }) => (state === 'partial' ? JSON.stringify(file) : []))
    .join(', ');
  if (partial === '' || restored !== undefined) return [];
  return report(
    `were not complete in the backup: ${partial}. The command continues them; add --on-request for a file that needs it.`,
    'holdfast migrate',
  );
}
