import { dateTime, quantity } from '../parts/format.ts';
import type { Job } from './jobs.ts';

export function isDryRun({ kind, parameters }: Job): boolean {
  return kind === 'restore' && parameters['dry_run'] === true;
}

/** What a restore reads, and how it writes: `shop, from the backup 01J…, as a rollback`. */
export function describeRestore({ parameters, result }: Job): string {
  const text = (name: string): string | undefined => {
    const value = parameters[name];
    return typeof value === 'string' || typeof value === 'number' ? String(value) : undefined;
  };
  const [keyspace, prefix, at, before, revision] = ['keyspace', 'prefix', 'at', 'before', 'revision'].map(
    text,
  );
  const backup = result?.backup?.id ?? text('backup');
  const mode =
    parameters['rollback'] === true
      ? 'as a rollback'
      : parameters['overwrite'] === true
        ? 'overwriting rows'
        : 'as a copy';
  return [
    keyspace ?? 'the whole cluster',
    prefix && `keys that begin with “${prefix}”`,
    backup && `from the backup ${backup}`,
    at && `as of ${Number.isNaN(Date.parse(at)) ? at : dateTime(at)}`,
    before && `before the change with revision ${before}`,
    revision && `at revision ${revision}`,
    keyspace && mode,
  ]
    .filter(Boolean)
    .join(', ');
}

/** The result of a completed restore or dry run. */
export function describeRestored(job: Job): string {
  const { rows, changes, effects = [] } = job.result ?? {};
  const done = isDryRun(job) ? 'Nothing was changed.' : `${quantity(Number(rows), 'row')} restored`;
  if (changes === undefined) return done;
  const [added, replaced, removed] = [changes.added, changes.replaced, changes.removed].map((count) =>
    count.toLocaleString('en'),
  );
  if (!isDryRun(job)) return `${done}: ${added} added, ${replaced} replaced, ${removed} removed`;
  const counts = `A restore would add ${quantity(changes.added, 'row')}, replace ${replaced} and remove ${removed}.`;
  return [done, counts, ...effects].join(' ');
}
