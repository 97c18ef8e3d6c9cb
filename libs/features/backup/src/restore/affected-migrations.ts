import { inspectRecords, MIGRATIONS_KEYSPACE, type RecordState } from '@holdfast/migrate';
import type { AbortSignalLike } from '@holdfast/client';
import { each } from '../ahead.ts';
import { retrying } from '../cluster/retry.ts';
import type { BackupWorld } from '../task.ts';
import { type Attention, formatCommand } from './attention.ts';

const KEYSPACES_AT_ONCE = 32;

/**
 * The migrations that restores have undone, completely or in part. Any strong keyspace can have records of migrations, so this costs one
 * short scan of each.
 *
 * @param restored the keyspace that was restored, and the records that it had before
 */
export async function listAffectedMigrations(
  world: BackupWorld,
  restored: { readonly name: string; readonly records: readonly RecordState[] },
  signal: AbortSignalLike | undefined,
): Promise<readonly Attention[]> {
  const all = await retrying(world, signal, (options) => world.client.keyspaces.list(options));
  const names = all
    .filter(({ replication, staging }) => replication === 'raft' && staging === undefined)
    .map(({ name }) => name);
  const found = new Map<string, readonly Attention[]>();
  await each(names, KEYSPACES_AT_ONCE, async (name) => {
    const records = await retrying(world, signal, () => inspectRecords(world.client, name));
    found.set(name, toAttention(name, records, name === restored.name ? restored.records : []));
  });
  return names.flatMap((name) => found.get(name) ?? []);
}

function toAttention(
  keyspace: string,
  records: readonly RecordState[],
  before: readonly RecordState[],
): readonly Attention[] {
  const affected = records.filter(({ impact }) => impact !== 'intact');
  const forgotten = before.filter(
    ({ version, impact, isComplete, keyspaces }) =>
      impact !== 'undone' &&
      isComplete &&
      keyspaces.some((name) => name !== keyspace) &&
      !records.some((one) => one.version === version && one.isComplete),
  );
  if (affected.length + forgotten.length === 0) return [];
  const having = (wanted: RecordState['impact']) => affected.filter(({ impact }) => impact === wanted);
  const sentences = [
    [having('undone'), 'Undone, and pending again:', 'Correct a faulty file first.'],
    [having('split'), 'Undone in only some statements:', 'The command repeats those.'],
    [
      having('mixed'),
      'Possibly undone for only a part of the data:',
      'Repair that part first, or use --reapply if the statements can safely run twice.',
    ],
    [
      forgotten,
      'Still in effect, but no longer recorded:',
      'If you roll their keyspaces back too, do not mark them as applied.',
    ],
  ] as const;
  const toNumbers = (some: readonly RecordState[]) => some.map(({ version }) => version).join() || undefined;
  const problem = sentences
    .filter(([some]) => some.length > 0)
    .map(
      ([some, state, advice]) =>
        `${state} ${some.map(({ file }) => JSON.stringify(file)).join(', ')}. ${advice}`,
    );
  return [
    {
      kind: 'migration',
      problem: `The migrations that are recorded in ${keyspace} differ from the data. ${problem.join(' ')} Use the directory and the token of their application.`,
      command: formatCommand('holdfast migrate', [], {
        keyspace: keyspace === MIGRATIONS_KEYSPACE ? undefined : keyspace,
        reapply: toNumbers(having('split')),
        // Marking a partial migration would skip its remaining statements, so `migrate` asks about it.
        'mark-applied': toNumbers([...having('mixed').filter(({ isComplete }) => isComplete), ...forgotten]),
      }),
    },
  ];
}
