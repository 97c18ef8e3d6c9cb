import type { MigrationState, Resolution } from '@holdfast/client';
import { utf8 } from '@holdfast/io';
import { badRequest } from '@holdfast/wire';
import { type Effects, isUnchangedSince, joinEffects, putJson } from '@holdfast/transactions';
import { listChangedTargets } from './governance.ts';
import { checkFiles, type MigrationRecord, toStatementRecord } from './history.ts';
import type { MigrateOptions } from './migrate-options.ts';
import type { MigrationClient } from './migration-client.ts';
import type { Migration } from './migration-files.ts';
import { busyError, overtakenError, tryLock } from './migration-lock.ts';
import { formatList } from './name-list.ts';
import { conflictError, type Entry, listEntries, refuseUseOfRecords } from './plan.ts';
import { type History, readHistory, RECORD_PREFIX } from './records.ts';
import { remember } from './restores.ts';

const MARKS = ['applied', 'pending', 'partial'] as const;
type Mark = (typeof MARKS)[number];

/**
 * Stores what an operator has decided about migrations, in one transaction, and runs no statement.
 *
 * @returns the state of each migration afterwards
 * @throws HoldfastError `HF_CONFLICT` unless every migration in doubt is marked; `HF_BAD_REQUEST` for a mark that is impossible, or
 * files that contradict the records;
 * `HF_LOCK_BUSY` during a run
 */
export async function resolveMigrations(
  client: MigrationClient,
  migrations: readonly Migration[],
  options: Resolution & Pick<MigrateOptions, 'keyspace' | 'clock'>,
): Promise<readonly MigrationState[]> {
  const { keyspace } = options;
  refuseUseOfRecords(migrations, keyspace);
  const now = new Date(options.clock.wallMs()).toISOString();
  const plan = (history: History): Effects => {
    const written = planResolution(listEntries(migrations, history), options, now);
    const result = new Map([...history.records, ...written].map((record) => [record.version, record]));
    const records = [...result.values()].sort((a, b) => a.version - b.version);
    // The files of another application, given by mistake, would make its migrations run again or be skipped.
    checkFiles(migrations, records, true);
    const marked = new Set([...history.restored, ...listChangedTargets(history.records, records)]);
    const claims = history.governed
      .filter(({ name }) => marked.has(name))
      .map((governance) => governance.confirm({ ...history, records }, true));
    return joinEffects([toEffects(written, history), ...claims]);
  };
  const unlocked = await readHistory(client, keyspace, migrations);
  // A request that is refused must not create the keyspace of the records.
  plan(unlocked);
  await using lock = await tryLock(client, unlocked);
  if (lock === undefined) throw busyError();
  const history = await readHistory(client, keyspace, migrations);
  const used = [keyspace, ...listEntries(migrations, history).flatMap((entry) => [...entry.used])];
  const known = remember(history.known, used, history.keyspaces);
  if (!(await history.knownRow.write(known, plan(history)))) throw overtakenError();
  return listEntries(migrations, await readHistory(client, keyspace, migrations)).map(({ state }) => state);
}

/** The records to write. */
function planResolution(entries: readonly Entry[], resolution: Resolution, now: string): MigrationRecord[] {
  const versions = new Set(entries.map(({ state }) => state.version));
  const marks = new Map<number, Mark>();
  for (const mark of MARKS) {
    for (const version of resolution[mark] ?? []) {
      if (!versions.has(version)) throw badRequest(`there is no migration ${version}`);
      if ((marks.get(version) ?? mark) !== mark) throw badRequest(`migration ${version} has two marks`);
      marks.set(version, mark);
    }
  }
  const doubts = entries.map(({ state }) => state).filter(({ state }) => state === 'in_doubt');
  const unmarked = doubts.filter(({ version }) => !marks.has(version)).map(({ file }) => file);
  if (unmarked.length > 0)
    throw conflictError(`mark all migrations in doubt at once; these are missing: ${formatList(unmarked)}`);
  if (marks.size === 0) throw badRequest('no migration is in doubt, and none is marked');
  const lastApplied = entries.findLastIndex(({ state }) => marks.get(state.version) === 'applied');
  return entries.flatMap(({ migration, record, state: { version, file } }, i): MigrationRecord[] => {
    const pending = { version, file, statements: [] };
    switch (marks.get(version)) {
      case 'applied': {
        if (record?.applied_at !== undefined) return migration ? reword(record, migration) : [];
        if (migration === undefined || migration.todo !== undefined)
          throw badRequest(`${file} is missing or has a gap, so it cannot be marked as applied`);
        const statements = migration.steps.map((step) => toStatementRecord(step, 'applied'));
        return [{ ...record, version, file, statements, applied_at: now }];
      }
      case 'pending':
        // Otherwise a command that is repeated later would make the migration run twice.
        if (record !== undefined && doubts.length === 0)
          throw conflictError(
            `${file} has run, and no migration is in doubt: ${record.applied_at === undefined ? 'complete it first, and then ' : ''}write a new migration instead`,
          );
        return [pending];
      case 'partial':
        if (record === undefined || record.applied_at !== undefined)
          throw badRequest(`${file} has no checkpoint, so it cannot be marked as partial`);
        return [];
      case undefined:
        // A file without a record would look as if it had been inserted before an applied one.
        return record === undefined && i < lastApplied ? [pending] : [];
    }
  });
}

/** The record of an applied migration whose statements have other texts. Any other edit stays a contradiction. */
function reword(record: MigrationRecord, { file, steps }: Migration): MigrationRecord[] {
  const isReworded =
    file === record.file &&
    steps.length === record.statements.length &&
    steps.some(({ digest }, i) => digest !== record.statements[i].digest) &&
    record.statements.every(
      ({ kind, keyspace }, i) => steps[i].action.kind === kind && steps[i].action.keyspace === keyspace,
    );
  return isReworded
    ? [
        {
          ...record,
          statements: steps.map((step, i) => ({
            ...record.statements[i],
            ...toStatementRecord(step, 'applied'),
          })),
        },
      ]
    : [];
}

/** Each write is conditional, because a caller that has lost the lock must not undo the work of its successor. */
function toEffects(records: readonly MigrationRecord[], { keyspace, revisions }: History): Effects {
  const place = ({ version }: MigrationRecord) => ({ keyspace, key: utf8(RECORD_PREFIX + version) });
  return {
    checks: records.map((record) => ({
      ...place(record),
      ...isUnchangedSince(revisions.get(record.version) ?? 0),
    })),
    writes: records.map((record) => ({ ...place(record), ...putJson(record, 'never') })),
  };
}
