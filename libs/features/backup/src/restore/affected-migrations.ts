import { findLastRestore, inspectRecords, MIGRATIONS_KEYSPACE, type RecordState } from '@holdfast/migrate';
import type { AbortSignalLike } from '@holdfast/client';
import { each } from '../ahead.ts';
import { retrying } from '../cluster/retry.ts';
import type { BackupWorld } from '../task.ts';
import { type Attention, formatCommand } from './attention.ts';

const KEYSPACES_AT_ONCE = 32;

/** The keyspace that was restored, and the records that it had before. */
interface RestoredKeyspace {
  readonly name: string;
  readonly records: readonly RecordState[];
}

/**
 * The migrations that restores have undone, completely or in part, and those that a restored cluster has yet to complete. Any strong
 * keyspace can have records of migrations, so this costs one short scan of each.
 *
 * @param restored undefined for the whole cluster
 */
export async function listAffectedMigrations(
  world: BackupWorld,
  restored: RestoredKeyspace | undefined,
  signal: AbortSignalLike | undefined,
): Promise<readonly Attention[]> {
  const all = await retrying(world, signal, (options) => world.client.keyspaces.list(options));
  const names = all
    .filter(({ replication, staging }) => replication === 'raft' && staging === undefined)
    .map(({ name }) => name);
  const lastRestore = findLastRestore(all);
  const found = new Map<string, readonly Attention[]>();
  await each(names, KEYSPACES_AT_ONCE, async (name) => {
    const records = await retrying(world, signal, () => inspectRecords(world.client, name));
    found.set(name, toAttention(name, records, restored, lastRestore));
  });
  return names.flatMap((name) => found.get(name) ?? []);
}

function toAttention(
  keyspace: string,
  records: readonly RecordState[],
  restored: RestoredKeyspace | undefined,
  lastRestore: number,
): readonly Attention[] {
  const before = keyspace === restored?.name ? restored.records : undefined;
  const isApplied = ({ impact, isComplete }: RecordState): boolean => impact === 'intact' && isComplete;
  const isElsewhere = (name: string): boolean => name !== keyspace;
  const isCurrent = (version: number): boolean =>
    records.some((one) => one.version === version && isApplied(one));
  const lost = (before ?? []).filter(({ version }) => !isCurrent(version));
  const forgotten = lost.filter((one) => isApplied(one) && one.keyspaces.every(isElsewhere));
  const repeated = lost.filter(({ impact }) => impact === 'undone');
  const known = new Set([...forgotten, ...repeated].map(({ version }) => version));
  const affected = records.filter(({ impact, version }) => impact !== 'intact' && !known.has(version));
  const isBehind =
    before !== undefined && [...before, ...records].some(({ keyspaces }) => keyspaces.some(isElsewhere));
  const partial =
    restored === undefined
      ? records.filter(({ impact, isComplete }) => impact === 'intact' && !isComplete)
      : [];
  const replaced = records.filter(({ isReplaced }) => isReplaced);
  if (affected.length + partial.length + replaced.length === 0 && !isBehind) return [];
  const having = (wanted: RecordState['impact']) => affected.filter(({ impact }) => impact === wanted);
  const sentences = [
    [[...having('undone'), ...repeated], 'Undone, and pending again:', 'Correct a faulty file first.'],
    [partial, 'Not complete in the backup:', 'The command continues those that still have a file.'],
    [
      replaced,
      'Stopped within a statement, of which no restore has undone a batch:',
      'Add --if-replaced continue to the command, or --if-replaced restart if you have created its keyspace again.',
    ],
    [having('split'), 'Undone in only some statements:', 'The command repeats those.'],
    [
      having('mixed'),
      'Affected, and not known to be safe to repeat:',
      'Look at the data, and add each number to the command: with --reapply to run it for all rows, or with --mark-applied to leave them as they are.',
    ],
    [
      forgotten,
      'Still in effect, but no longer recorded:',
      'The command records them, unless another restore comes first.',
    ],
  ] as const;
  const toNumbers = (some: readonly RecordState[]) => some.map(({ version }) => version).join() || undefined;
  const problem = sentences
    .filter(([some]) => some.length > 0)
    .map(
      ([some, state, advice]) =>
        `${state} ${some.map(({ file }) => JSON.stringify(file)).join(', ')}. ${advice}`,
    );
  if (isBehind)
    problem.push(
      'Migrations that the restored records lack stop the command until you name them with --reapply or --mark-applied.',
    );
  const [reapply, markApplied] = [[...having('split'), ...repeated], forgotten].map(toNumbers);
  return [
    {
      kind: 'migration',
      problem: `The migrations that are recorded in ${keyspace} can differ from the data. ${problem.join(' ')} Use the directory and the token of their application.`,
      // Operators run this as it is, so it decides only what the revisions prove, and only until the next restore.
      command: formatCommand('holdfast migrate', [], {
        keyspace: keyspace === MIGRATIONS_KEYSPACE ? undefined : keyspace,
        reapply,
        'mark-applied': markApplied,
        'last-restore': (reapply ?? markApplied ?? toNumbers(replaced)) && lastRestore,
      }),
    },
  ];
}
