import { badRequest } from '@holdfast/wire';
import type { BatchProgress } from './batches.ts';
import type { Migration } from './migration-files.ts';
import type { Action, Step } from './migration-step.ts';

/** Where and when a statement has had its effect. */
export interface Effect {
  readonly kind: Action['kind'];
  readonly keyspace: string;
  /** The keyspaces that an `INSERT … SELECT` has read. */
  readonly sources?: readonly string[];
  /** It has had no effect before this revision. Every recorded statement has it, because a restore gives the record a new revision. */
  readonly first?: number | undefined;
  /** It has had no effect after this revision. A write cannot contain its own revision, so absent means that of the record. */
  readonly last?: number | undefined;
  /** It was continued at this revision, on the result of all earlier restores. Those do not count against it. */
  readonly resumed?: number | undefined;
}

/** The keyspaces that a statement writes or reads. */
export function listUsedKeyspaces({ keyspace, sources = [] }: Effect): readonly string[] {
  return [keyspace, ...sources];
}

/** The effect of a statement, still without its revisions. */
export function toEffect({ action }: Step): Effect {
  const { kind, keyspace } = action;
  return {
    kind,
    keyspace,
    ...(action.kind === 'change' && action.sources.length > 0 && { sources: action.sources }),
  };
}

/** A statement that may have had an effect. */
export interface StatementRecord extends Effect {
  readonly digest: string;
  /** `marked`: an operator has declared it applied. */
  readonly state: 'begun' | 'applied' | 'marked';
  /** The checkpoint of a change of rows that has begun. */
  readonly progress?: BatchProgress | undefined;
  /** With `progress`: the digests of the later statements of the file, which distinguish an edit from an insertion or a removal. */
  readonly following?: readonly string[] | undefined;
}

/** An earlier run of a statement that was made pending again. Another restore can bring its effect back. */
export interface RewoundStatement extends Effect {
  readonly digest: string;
  readonly position: number;
  /** The revision at which it became pending. */
  readonly at: number;
}

/** The row of a migration. Its key is the number. The format is in `docs/reference/migrations.md`. */
export interface MigrationRecord {
  readonly version: number;
  readonly file: string;
  /** By their positions in the file. A statement that is null or beyond the end is pending. */
  readonly statements: readonly (StatementRecord | null)[];
  readonly rewound?: readonly RewoundStatement[] | undefined;
  /** An operator has accepted what the restores up to this revision have done. */
  readonly accepted?: number | undefined;
  /** With this migration, an operator has decided about all those that the restores up to this revision had put in doubt. */
  readonly settled?: number | undefined;
  readonly started_at: string;
  /** Set when all statements are complete. */
  readonly applied_at?: string | undefined;
}

/** The record of a migration of which no statement has begun. @param now in ISO 8601 */
export function newRecord({ version, file }: Migration, now: string): MigrationRecord {
  return { version, file, statements: [], started_at: now };
}

/** The statements that may have had an effect, each with its position in the file. */
export function listRecorded({
  statements,
}: MigrationRecord): readonly (readonly [number, StatementRecord])[] {
  return statements.flatMap((statement, position) => (statement === null ? [] : [[position, statement]]));
}

/** Whether a run skips the statement. */
export function isComplete(statement: StatementRecord | null | undefined): boolean {
  return statement?.state === 'applied' || statement?.state === 'marked';
}

/** The statements of the file that a run has to begin or to continue, each with its position. */
export function listDue(
  { steps }: Migration,
  record: MigrationRecord | undefined,
): readonly (readonly [number, Step])[] {
  return [...steps.entries()].filter(([position]) => !isComplete(record?.statements.at(position)));
}

/**
 * Compares the files with what has been applied. Records beyond the last file are no error, because an older release of the
 * application can start after a newer one.
 *
 * @param records in the order of their numbers
 * @param acceptsEdit a statement that has changed some rows can have been edited
 * @throws HoldfastError `HF_BAD_REQUEST` when the files could not have led to these records
 */
export function checkFiles(
  migrations: readonly Migration[],
  records: readonly MigrationRecord[],
  acceptsEdit: boolean,
): void {
  const byVersion = new Map(records.map((record) => [record.version, record]));
  const begun = records.filter((record) => listRecorded(record).length > 0);
  const versions = new Set(migrations.map(({ version }) => version));
  const lastFile = migrations.at(-1)?.version ?? -1;
  const missing = begun.find(({ version }) => version < lastFile && !versions.has(version));
  if (missing !== undefined) throw badRequest(`${missing.file} has been applied, but its file is missing`);
  const last = begun.at(-1);
  for (const migration of migrations) {
    const record = byVersion.get(migration.version);
    if (record !== undefined) checkUnchanged(migration, record, acceptsEdit);
    else if (last !== undefined && migration.version < last.version)
      throw badRequest(
        `${migration.file} comes before ${last.file}, which has been applied: give it a higher number`,
      );
  }
}

function checkUnchanged({ file, steps }: Migration, record: MigrationRecord, acceptsEdit: boolean): void {
  const edited = listRecorded(record).filter(
    ([position, { digest }]) => steps.at(position)?.digest !== digest,
  );
  const isExtended = record.applied_at !== undefined && steps.length > record.statements.length;
  if (isExtended || edited.some(([, statement]) => isComplete(statement)))
    throw badRequest(`${file} has changed since it was applied: restore it, and add a new migration`);
  for (const [position, statement] of edited) {
    const { progress, following = [] } = statement;
    if (progress === undefined) continue;
    const subject = `${file}: statement ${position + 1} has changed ${progress.changed} rows`;
    if (!isEditedInPlace(statement, steps.slice(position)))
      throw badRequest(
        `${subject}, so it can only be edited in place: keep its keyspaces, its position, and the number of statements (${position + 1 + following.length}). Repair rows with holdfast query, or skip the remaining ones with WHERE FALSE`,
      );
    if (!acceptsEdit)
      throw badRequest(
        `${subject}, and was then edited: restore it, or apply the new text to the remaining rows with --accept-edit`,
      );
  }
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
  const effect = toEffect(steps[0]);
  return (
    !isMoved &&
    effect.kind === 'change' &&
    effect.keyspace === keyspace &&
    effect.sources?.[0] === sources?.[0]
  );
}
