import { RECORDS_FILE } from '@holdfast/client';
import { badRequest } from '@holdfast/wire';
import type { BatchProgress } from '@holdfast/transactions';
import type { Migration } from './migration-files.ts';
import type { Action, Step } from './migration-step.ts';

/** The advice for a caller whose files have nothing in common with the records. */
export const OTHER_APPLICATION = `If the records are those of another application, name a keyspace for yours in ${RECORDS_FILE}`;

/** What a statement does to which keyspaces. */
export interface Effect {
  readonly kind: Action['kind'];
  readonly keyspace: string;
  /** The keyspaces that an `INSERT … SELECT` reads. */
  readonly sources?: readonly string[];
}

/** A statement that may have had an effect. */
export interface StatementRecord extends Effect {
  readonly digest: string;
  readonly state: 'begun' | 'applied';
  /** The checkpoint of a change of rows. A complete statement keeps only the number of rows that it has `changed`. */
  readonly progress?: BatchProgress | undefined;
  readonly changed?: number | undefined;
  /** With `progress`: the digests of the later statements of the file, which distinguish an edit from an insertion or a removal. */
  readonly following?: readonly string[] | undefined;
}

/** The row of a migration. Its key is the number. The format is in `docs/reference/migrations.md`. */
export interface MigrationRecord {
  readonly version: number;
  readonly file: string;
  /** The first statements of the file, of which only the last can be incomplete. Empty: the migration is pending. */
  readonly statements: readonly StatementRecord[];
  readonly started_at?: string | undefined;
  /** Set when all statements are complete. */
  readonly applied_at?: string | undefined;
  /** Why the last run has failed. The next write of a run removes it. */
  readonly failure?: string | undefined;
}

/** The keyspaces that a statement writes or reads. */
export function listUsedKeyspaces({ keyspace, sources = [] }: Effect): readonly string[] {
  return [keyspace, ...sources];
}

/** The record of a statement, without its progress. */
export function toStatementRecord(
  { action, digest }: Step,
  state: StatementRecord['state'],
): StatementRecord {
  const { kind, keyspace } = action;
  const sources = action.kind === 'change' && action.sources.length > 0 && { sources: action.sources };
  return { kind, keyspace, ...sources, digest, state };
}

/** The position of the statement that a run has to begin or to continue. */
export function countApplied(record: MigrationRecord | undefined): number {
  return record?.statements.filter(({ state }) => state === 'applied').length ?? 0;
}

/**
 * Compares the files with what has been applied. Records beyond the last file are no error, because an older release of the
 * application can start after a newer one.
 *
 * @param records in the order of their numbers
 * @param acceptEdit a statement that has changed some rows can have been edited
 * @throws HoldfastError `HF_BAD_REQUEST` when the files could not have led to these records
 */
export function checkFiles(
  migrations: readonly Migration[],
  records: readonly MigrationRecord[],
  acceptEdit: boolean,
): void {
  const names = new Set(migrations.map(({ file }) => file));
  const advice = records.some(({ file }) => names.has(file)) ? '' : `. ${OTHER_APPLICATION}`;
  const contradiction = findContradiction(migrations, records, acceptEdit);
  if (contradiction !== undefined) throw badRequest(contradiction + advice);
}

function findContradiction(
  migrations: readonly Migration[],
  records: readonly MigrationRecord[],
  acceptEdit: boolean,
): string | undefined {
  const byVersion = new Map(records.map((record) => [record.version, record]));
  const begun = records.filter((record) => record.statements.length > 0);
  const versions = new Set(migrations.map(({ version }) => version));
  const lastFile = migrations.at(-1)?.version ?? -1;
  const missing = begun.find(({ version }) => version < lastFile && !versions.has(version));
  if (missing !== undefined) return `${missing.file} has begun in this cluster, but its file is missing`;
  const last = begun.at(-1);
  for (const migration of migrations) {
    const record = byVersion.get(migration.version);
    const edit = record && findEdit(migration, record, acceptEdit);
    if (edit !== undefined) return edit;
    if (record === undefined && last !== undefined && migration.version < last.version)
      return `${migration.file} comes before ${last.file}, which has begun in this cluster: give it a higher number`;
  }
  return undefined;
}

function findEdit(
  { file, steps }: Migration,
  record: MigrationRecord,
  acceptEdit: boolean,
): string | undefined {
  const edited = [...record.statements.entries()].filter(
    ([position, { digest, keyspace }]) =>
      steps.at(position)?.digest !== digest || steps[position].action.keyspace !== keyspace,
  );
  const isExtended = record.applied_at !== undefined && steps.length > record.statements.length;
  if (isExtended || edited.some(([, { state }]) => state === 'applied'))
    return `${file} has changed since it was applied: restore it, and add a new migration. If only the wording of its statements has changed, run holdfast migrate resolve --applied ${record.version}`;
  for (const [position, statement] of edited) {
    const { progress, following = [] } = statement;
    if (progress === undefined) continue;
    const subject = `${file}: statement ${position + 1} has changed ${progress.changed} rows`;
    if (!isEditedInPlace(statement, steps.slice(position)))
      return `${subject}, so it can only be edited in place: keep its keyspaces, its position, and the number of statements (${position + 1 + following.length}). Repair rows with holdfast query, or skip the remaining ones with WHERE FALSE`;
    if (!acceptEdit)
      return `${subject}, and was then edited: restore it, or apply the new text to the remaining rows with --accept-edit`;
  }
  return undefined;
}

/**
 * Any other statement that took over the checkpoint would skip rows, and the one that lost it would change rows twice.
 *
 * @param steps those of the file from the position of the statement on
 */
function isEditedInPlace(
  { digest, keyspace, sources, following = [] }: StatementRecord,
  steps: readonly Step[],
): boolean {
  const before = [digest, ...following];
  if (steps.length !== before.length) return false;
  const isMoved = steps.some(
    (step, i) =>
      step.digest !== before[i] && before.some((one, j) => one === step.digest && steps[j].digest !== one),
  );
  const effect = toStatementRecord(steps[0], 'begun');
  return (
    !isMoved &&
    effect.kind === 'change' &&
    effect.keyspace === keyspace &&
    effect.sources?.[0] === sources?.[0]
  );
}
