/** Tells an operator what a restore undoes, and what it does not. */
import { formatMoment, type RestoredBackup } from '@holdfast/backup';
import { formatCount } from '@holdfast/io';

export interface RestoreScope {
  readonly keyspace?: string;
  readonly prefix?: string;
  readonly to?: string;
  readonly overwrite?: boolean;
}

/** The state that is restored, and the changes that stay. It is true both of a dry run and of a restore. */
export function describeRestoredState(
  { backup, asOf, earlier }: RestoredBackup,
  { keyspace, prefix = '', to = keyspace, overwrite = false }: RestoreScope,
): string {
  const rows =
    keyspace === undefined
      ? 'the cluster'
      : `${keyspace}${prefix === '' ? '' : ` under ${JSON.stringify(prefix)}`}`;
  const lines = [`State: ${rows} as of ${formatMoment(asOf)}, from backup ${backup.id}.`];
  if (overwrite) lines.push(`Not undone: rows that were added to ${to} later. --rollback removes them.`);
  if (earlier !== undefined) {
    const { since, written, deleted, last } = earlier;
    lines.push(
      last === 0
        ? `Nothing else had changed since ${formatMoment(since)}.`
        : `Not undone: earlier changes. ${formatCount(written, 'write')} and ${formatCount(deleted, 'deletion')} since ${formatMoment(since)}, the last at ${formatMoment(last)}.`,
    );
  }
  return lines.join('\n');
}

export function describeDryRun(preview: RestoredBackup, scope: RestoreScope): string {
  const { changes, effects = [] } = preview;
  const counts =
    changes &&
    `The restore would add ${formatCount(changes.added, 'row')}, replace ${changes.replaced} and remove ${changes.removed}.`;
  return [describeRestoredState(preview, scope), counts ?? [], effects].flat().join('\n');
}

export function describeRestoredCounts({ rows, messages = 0, changes }: RestoredBackup): string {
  const restored = `${formatCount(rows, 'row')}${messages === 0 ? '' : ` and ${formatCount(messages, 'message')}`} restored`;
  return changes === undefined
    ? restored
    : `${restored}\nThe restore has added ${formatCount(changes.added, 'row')}, replaced ${changes.replaced} and removed ${changes.removed}.`;
}
