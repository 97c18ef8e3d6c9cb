import {
  type BackupWorld,
  type ChosenBackup,
  formatMoment,
  type KeyVersion,
  listKeyVersions,
  restoreBackup,
  type RestoredBackup,
} from '@holdfast/backup';
import type { Command } from 'commander';
import { type AdminOptions, adminOptions } from '../admin-connection.ts';
import { columns } from '../columns.ts';
import { confirmName } from '../confirm.ts';
import { describeDryRun, describeRestoredCounts, describeRestoredState } from '../describe-restore.ts';
import { formatAttention } from '../format-advice.ts';
import { type Moment, moment } from '../moment.ts';
import type { Output } from '../output.ts';
import { runJob } from '../run-job.ts';
import { withBackups } from '../store/backup-place.ts';
import { keyOption, PLACE, recordTask, runTask, type TaskFlags, warnings } from '../store/backup-task.ts';
import { UsageError, wholeNumber } from '../usage-error.ts';

interface RestoreFlags extends TaskFlags, AdminOptions {
  readonly backup?: string;
  readonly fromCluster?: string;
  readonly at?: Moment;
  readonly before?: number;
  readonly keyspace?: string;
  readonly prefix?: string;
  readonly to?: string;
  readonly overwrite?: boolean;
  readonly rollback?: boolean;
  readonly apiKeys?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

interface HistoryFlags extends TaskFlags, AdminOptions {
  readonly keyspace: string;
  readonly key: string;
  readonly limit: number;
}

/** What a run adds to the flags: it is a preview, or has the state that the preview has shown. */
interface Run {
  readonly dryRun?: true;
  readonly backup?: string;
  readonly revision?: number;
}

const OPTIONAL_PLACE = `default: that of the admin app, which then does the work; or ${PLACE}`;
export const FROM_CLUSTER = 'choose among the backups of another cluster; `backup list` shows the identities';

/** `backup restore` and `backup history`. */
export function addRestoreCommands(backups: Command, output: Output): void {
  keyOption(adminOptions(backups.command('restore').argument('[place]', OPTIONAL_PLACE)))
    .option('--resume', 'go on with the restore from a place that was interrupted')
    .option('--backup <id>', 'default: the newest of this cluster')
    .option('--from-cluster <identity>', FROM_CLUSTER)
    .option('--at <time>', 'as it was at this moment, for example 2026-12-24T18:00:00Z or "2m ago"', moment)
    .option(
      '--before <revision>',
      'as it was just before this change; `backup history` shows the revisions of a key',
      wholeNumber(1, Number.MAX_SAFE_INTEGER),
    )
    .option('--keyspace <name>', 'only this one, into a cluster in use; default: everything, into a new one')
    .option('--prefix <prefix>', 'only keys that begin with this')
    .option('--to <name>', 'keyspace to restore into; made when there is none')
    .option('--overwrite', 'replace rows with the same keys, and keep the others')
    .option('--rollback', 'return to the state of the backup: also remove rows that were written later')
    .option(
      '--api-keys',
      'API keys, DynamoDB credentials and webhooks too; those that were revoked since work again',
    )
    .option('--dry-run', 'check the restore, and show what it would change')
    .option('--yes', 'in a terminal, do not ask before anything is replaced or removed')
    .description('write a backup, or a part of it, into a cluster')
    .action((place: string | undefined, flags: RestoreFlags) => restore(place, flags, output));

  keyOption(adminOptions(backups.command('history').argument('[place]', OPTIONAL_PLACE)))
    .requiredOption('--key <key>', 'also one that was deleted')
    .option('-k, --keyspace <name>', 'keyspace', 'default')
    .option('--limit <n>', 'versions at most', wholeNumber(1, 50), 10)
    .description('the versions of a key in the log backup, the latest first')
    .action(async (place: string | undefined, flags: HistoryFlags) => {
      checkDirectFlags(place, flags);
      const wanted = { keyspace: flags.keyspace, key: flags.key, limit: flags.limit };
      const versions =
        place === undefined
          ? (await runJob<{ versions: KeyVersion[] }>(flags, 'backup-history', wanted, output)).versions
          : await withBackups(place, flags, (world) =>
              listKeyVersions(world, { ...wanted, onWarning: warnings(output) }),
            );
      const rows = versions.map(({ revision, time, change, excerpt = '' }) => [
        String(revision),
        time,
        change,
        excerpt,
      ]);
      if (flags.json === true) output.json(versions);
      else output.line(columns(['revision', 'time', 'change', 'value'], rows));
    });
}

async function restore(place: string | undefined, flags: RestoreFlags, output: Output): Promise<void> {
  const { keyspace, to = keyspace, prefix, apiKeys, dryRun, resume, json } = flags;
  if (keyspace === undefined && (prefix ?? to) !== undefined)
    throw new UsageError('--prefix and --to need --keyspace');
  if (keyspace !== undefined && apiKeys === true)
    throw new UsageError('--api-keys is for a restore of everything, without --keyspace');
  checkDirectFlags(place, flags);
  const run = (how: Run): Promise<RestoredBackup> =>
    place === undefined ? restoreAsJob(flags, how, output) : restoreDirectly(place, flags, how, output);
  if (dryRun === true) {
    const preview = await run({ dryRun: true });
    return json === true ? output.json(preview) : output.line(describeDryRun(preview, flags));
  }
  // A dry run repeats the checks of the restore, which is worth it only if somebody can still say no.
  const canAsk = flags.yes !== true && resume !== true && output.interactive && process.stdin.isTTY;
  let chosen: Run | undefined;
  if (canAsk && to !== undefined && (flags.overwrite ?? flags.rollback) === true) {
    const preview = await run({ dryRun: true });
    const text = describeDryRun(preview, flags);
    const { replaced = 1, removed = 0 } = preview.changes ?? {};
    if (replaced + removed + (preview.effects?.length ?? 0) > 0) await confirmName(output, text, to);
    else output.note(text);
    chosen = { backup: preview.backup.id, revision: preview.asOf };
  }
  const restored = await run(chosen ?? {});
  if (chosen === undefined) output.note(describeRestoredState(restored, flags));
  if (json === true) output.json(restored);
  else output.line(describeRestoredCounts(restored) + formatAttention(restored));
}

function checkDirectFlags(place: string | undefined, { resume, keyFile }: TaskFlags): void {
  if (place === undefined && (resume ?? keyFile) !== undefined)
    throw new UsageError(
      '--resume and --key-file need a place. The admin app has its own keys, and `holdfast job retry` continues its restore',
    );
}

function restoreAsJob(flags: RestoreFlags, how: Run, output: Output): Promise<RestoredBackup> {
  const { at, before, keyspace, prefix, to, overwrite, rollback } = flags;
  const parameters = {
    backup: how.backup ?? flags.backup,
    from_cluster: flags.fromCluster,
    at: at && ('atMs' in at ? new Date(at.atMs).toISOString() : `${at.agoMs}ms ago`),
    before,
    revision: how.revision,
    keyspace,
    prefix,
    to,
    overwrite,
    rollback,
    api_keys: flags.apiKeys,
    dry_run: how.dryRun,
  };
  return runJob(flags, 'restore', parameters, output);
}

function restoreDirectly(
  place: string,
  flags: RestoreFlags,
  how: Run,
  output: Output,
): Promise<RestoredBackup> {
  const { backup, fromCluster, at, before, keyspace, prefix, to, overwrite, rollback, apiKeys } = flags;
  const part = keyspace === undefined ? undefined : { keyspace, prefix, to };
  const wanted = { backup, fromCluster, ...at, before, part, overwrite, rollback, apiKeys, ...how };
  if (how.dryRun === true) return withBackups(place, flags, (world) => restoreBackup(world, wanted));
  return runTask('restore', place, flags, output, (options, world) =>
    restoreBackup(world, {
      ...options,
      ...wanted,
      onChosen: (chosen) => announce(world, chosen, flags, output),
    }),
  );
}

/** Says and records which backup is used before anything is written. */
function announce(
  world: BackupWorld,
  { backup, revision }: ChosenBackup,
  { keyspace, to, prefix, overwrite = false, rollback = false, apiKeys = false }: RestoreFlags,
  output: Output,
): Promise<void> {
  output.note(`using backup ${backup.id} of cluster ${backup.identity}, as of ${formatMoment(revision)}`);
  return recordTask(world, {
    action: 'backup.restore',
    resource: backup.id,
    keyspace: to ?? keyspace,
    details: {
      cluster: backup.identity,
      revision,
      from_keyspace: keyspace,
      has_prefix: prefix !== undefined,
      overwrite,
      rollback,
      api_keys: apiKeys,
    },
  });
}
