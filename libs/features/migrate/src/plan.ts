import { type ApplyMigrationsOptions, type MigrationState, RECORDS_FILE } from '@holdfast/client';
import { badRequest, HoldfastError } from '@holdfast/wire';
import { checkBases } from './base-schemas.ts';
import { checkFiles, countApplied, listUsedKeyspaces, type MigrationRecord } from './history.ts';
import type { Migration } from './migration-files.ts';
import { formatList } from './name-list.ts';
import type { History } from './records.ts';

/** A migration that has a file, a record that has begun, or both. */
export interface Entry {
  readonly migration: Migration | undefined;
  readonly record: MigrationRecord | undefined;
  /** The keyspaces that its statements use. */
  readonly used: ReadonlySet<string>;
  readonly state: MigrationState;
}

/** Pairs the files with the records, in the order of their numbers. It does not check that they agree. */
export function listEntries(migrations: readonly Migration[], history: History): readonly Entry[] {
  const files = new Map(migrations.map((one) => [one.version, one]));
  const begun = history.records.filter(({ statements }) => statements.length > 0);
  const records = new Map(begun.map((one) => [one.version, one]));
  // Such a migration has failed before it had any effect. Once a later one has begun, its file was removed.
  const failed = history.records.filter(
    ({ version, statements, failure }) =>
      failure !== undefined && statements.length === 0 && version > (begun.at(-1)?.version ?? -1),
  );
  const named = new Map(
    [...begun, ...(migrations.length === 0 ? failed : migrations)].map(({ version, file }) => [
      version,
      file,
    ]),
  );
  return [...named]
    .sort(([a], [b]) => a - b)
    .map(([version, file]): Entry => {
      const [migration, record] = [files.get(version), records.get(version)];
      const effects = [
        ...(record?.statements ?? []),
        ...(migration?.steps.map(({ action }) => action) ?? []),
      ];
      const used = new Set(effects.flatMap(listUsedKeyspaces));
      const restored = [...new Set([history.keyspace, ...used])].filter((name) => history.restored.has(name));
      const state = {
        ...toState({ ...migration, version, file }, record),
        ...toFailure(failed.find((one) => one.version === version)),
      };
      return {
        migration,
        record,
        used,
        state: restored.length === 0 ? state : { ...state, state: 'in_doubt', restored },
      };
    });
}

/** The state of a migration according to its record. */
export function toState(
  { version, file, isOnRequest, todo }: Pick<Migration, 'version' | 'file'> & Partial<Migration>,
  record: MigrationRecord | undefined,
): MigrationState {
  const ofFile = {
    version,
    file,
    ...(isOnRequest === true && { onRequest: true }),
    ...(todo !== undefined && { todo: true }),
  };
  if (record === undefined) return { ...ofFile, state: 'pending' };
  const { statements, started_at: startedAt, applied_at: appliedAt } = record;
  const changed = statements.reduce((sum, one) => sum + (one.progress?.changed ?? one.changed ?? 0), 0);
  if (appliedAt !== undefined) return { ...ofFile, state: 'applied', startedAt, appliedAt, changed };
  const { scanned = 0, total = 0 } = statements.at(-1)?.progress ?? {};
  const progress = { statement: statements.length, scanned, total };
  return { ...ofFile, state: 'partial', startedAt, changed, progress, ...toFailure(record) };
}

function toFailure(record: MigrationRecord | undefined): Pick<MigrationState, 'failure'> {
  return typeof record?.failure === 'string' ? { failure: record.failure } : {};
}

/**
 * The state of each file, and of each record without a file. A file that is in doubt can have been corrected already, so the files
 * are compared with the records only if none is.
 *
 * @throws HoldfastError as {@link checkFiles}, {@link refuseInvalidStatements}, {@link checkBases} and {@link refuseUseOfRecords}
 */
export function listStates(
  migrations: readonly Migration[],
  history: History,
  acceptEdit = false,
): readonly MigrationState[] {
  refuseUseOfRecords(migrations, history.keyspace);
  const states = listEntries(migrations, history).map(({ state }) => state);
  if (states.some(({ state }) => state === 'in_doubt')) return states;
  checkFiles(migrations, history.records, acceptEdit);
  refuseInvalidStatements(migrations, history.records);
  checkBases(migrations, history.records);
  return states;
}

/**
 * The migrations that a run has to apply, in order.
 *
 * @throws HoldfastError `HF_CONFLICT` if one is in doubt, waits behind one that was not requested, or may have run with other records; `HF_BAD_REQUEST` if one has a
 * gap; as {@link listStates}
 */
export function planRun(
  migrations: readonly Migration[],
  history: History,
  { to, onRequest = false, acceptEdit }: Pick<ApplyMigrationsOptions, 'to' | 'onRequest' | 'acceptEdit'>,
): readonly Migration[] {
  if (migrations.length === 0) throw badRequest('there is no file such as 0001_create_users.sql');
  if (to !== undefined && !migrations.some(({ version }) => version === to))
    throw badRequest(`there is no migration ${to}`);
  const states = listStates(migrations, history, acceptEdit);
  refuseDoubts(states);
  if (history.isNew) refuseExistingKeyspaces(migrations, history);
  const applied = new Set(states.filter(({ state }) => state === 'applied').map(({ version }) => version));
  const due = migrations.filter(({ version }) => !applied.has(version) && version <= (to ?? version));
  const heldAt = onRequest ? -1 : due.findIndex(({ isOnRequest }) => isOnRequest);
  const held = heldAt === -1 ? [] : due.splice(heldAt);
  // The caller would otherwise start without a migration that it relies on.
  const behind = held.find(({ isOnRequest }) => !isOnRequest);
  if (behind !== undefined) {
    const ahead = held.slice(0, held.indexOf(behind)).map(({ file }) => file);
    throw conflictError(
      `${behind.file} waits behind ${ahead.join(' and ')}, which only --on-request applies: first stop every older version of the application`,
    );
  }
  for (const { file, todo } of due) {
    if (todo !== undefined)
      throw badRequest(`${file}:${todo.line}: complete the migration, and remove this comment: ${todo.text}`);
  }
  return due;
}

/** @throws HoldfastError `HF_QUERY_INVALID` for the first invalid statement that has not been applied */
function refuseInvalidStatements(
  migrations: readonly Migration[],
  records: readonly MigrationRecord[],
): void {
  const applied = new Map(records.map((record) => [record.version, countApplied(record)]));
  for (const { version, steps } of migrations)
    for (const { problem } of steps.slice(applied.get(version))) if (problem !== undefined) throw problem;
}

/** A keyspace that the files create can have their effects without a claim, if its rows were imported, or 0.1.0 has migrated it. */
function refuseExistingKeyspaces(migrations: readonly Migration[], { keyspace, keyspaces }: History): void {
  const existing = new Set(keyspaces.flatMap(({ name, state }) => (state === 'active' ? name : [])));
  for (const { file, steps } of migrations)
    for (const { action, line } of steps)
      if (action.kind === 'createKeyspace' && !action.isConditional && existing.has(action.keyspace))
        throw conflictError(
          `${file}:${line}: ${action.keyspace} exists already, but ${keyspace} has no records of migrations. If these files have run, name the keyspace of their records in ${RECORDS_FILE}, or mark them with "migrate resolve --applied <numbers>". Otherwise write IF NOT EXISTS`,
        );
}

/** A statement could delete the records, so that migrations would run again. @throws HoldfastError `HF_BAD_REQUEST` */
export function refuseUseOfRecords(migrations: readonly Migration[], keyspace: string): void {
  for (const { file, steps } of migrations) {
    const step = steps.find(({ action }) => listUsedKeyspaces(action).includes(keyspace));
    if (step !== undefined)
      throw badRequest(
        `${file}:${step.line}: ${keyspace} is the keyspace of the records, so no migration can use it. Name one without data in ${RECORDS_FILE}`,
      );
  }
}

/** @throws HoldfastError `HF_CONFLICT` with those of these migrations that are in doubt */
export function refuseDoubts(states: readonly MigrationState[]): void {
  const doubts = states.filter(({ state }) => state === 'in_doubt');
  if (doubts.length === 0) return;
  const keyspaces = [...new Set(doubts.flatMap(({ restored = [] }) => restored))];
  throw conflictError(
    `for the data of ${formatList(keyspaces)}, these migrations are in doubt: ${formatList(doubts.map(({ file }) => file))}. The data were restored, created again, or migrated with other records or a token for a prefix, or the records were edited. If ${RECORDS_FILE} is missing, add it. Otherwise look at the data, and mark each of them with "migrate resolve --applied <numbers> --pending <numbers>"`,
  );
}

/** An error that no retry resolves, because an operator has to act. */
export function conflictError(detail: string): HoldfastError {
  return new HoldfastError('HF_CONFLICT', { detail, outcome: 'not_applied', retryable: false });
}
