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
    const known = `Since ${formatMoment(since)}, there were`;
    lines.push(
      last === 0
        ? `Not undone: earlier changes. ${known} none.`
        : `Not undone: earlier changes. ${known} ${formatCount(written, 'write')} and ${formatCount(deleted, 'deletion')}, the last at ${formatMoment(last)}.`,
    );
  }
  return lines.join('\n');
}

export function describeDryRun(preview: RestoredBackup, scope: RestoreScope): string {
  const { changes } = preview;
  const state = describeRestoredState(preview, scope);
  return changes === undefined
    ? state
    : `${state}\nThe restore would add ${formatCount(changes.added, 'row')}, replace ${changes.replaced} and remove ${changes.removed}.`;
}

export function describeRestoredCounts({ rows, messages = 0 }: RestoredBackup): string {
  return `${formatCount(rows, 'row')}${messages === 0 ? '' : ` and ${formatCount(messages, 'message')}`} restored`;
}
