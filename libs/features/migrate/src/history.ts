import { badRequest } from '@holdfast/wire';
import type { BatchProgress } from './batches.ts';
import type { Migration } from './migration-files.ts';
import type { Action } from './migration-step.ts';

/** Where and when a statement has had its effect. */
export interface Effect {
  readonly kind: Action['kind'];
  readonly keyspace: string;
  /** The keyspaces that an `INSERT … SELECT` has read. */
  readonly sources?: readonly string[];
  /** The revisions between which it ran, inclusive. A write cannot contain its own revision, so absent means that of the record. */
  readonly first?: number | undefined;
  readonly last?: number | undefined;
}

/** The keyspaces that a statement writes or reads. */
export function listUsedKeyspaces({ keyspace, sources = [] }: Effect): readonly string[] {
  return [keyspace, ...sources];
}

/** The row of a migration that has begun. Its key is the number. The format is in `docs/reference/migrations.md`. */
export interface MigrationRecord {
  readonly version: number;
  readonly file: string;
  /** The digests of the statements that are complete. */
  readonly done: readonly string[];
  /** The next statement, if it may have had an effect. */
  readonly begun?: { readonly digest: string; readonly progress?: BatchProgress } | undefined;
  /** One for each statement that has begun, in their order. */
  readonly effects: readonly Effect[];
  /** The effects of earlier runs, which restores have undone. Another restore can bring them back. */
  readonly earlier?: readonly Effect[] | undefined;
  /** After `--reapply`: the positions and digests of the statements that are still in effect, and are therefore skipped. */
  readonly kept?: Readonly<Record<number, { readonly digest: string; readonly effect: Effect }>> | undefined;
  /** An operator has accepted what the restores up to this revision have done. */
  readonly accepted?: number | undefined;
  /** With this migration, an operator has decided about all those that the restores up to this revision had put in doubt. */
  readonly settled?: number | undefined;
  readonly started_at: string;
  /** Set when all statements are complete. */
  readonly applied_at?: string;
}

/**
 * Compares the files with what has been applied. Records beyond the last file are no error, because an older release of the
 * application can start after a newer one.
 *
 * @param undone the numbers of the migrations that a restore has undone. Their files can have been edited or removed
 * @param acceptsEdit a statement that has changed some rows can have been edited
 * @returns the migrations that are not complete, in order
 * @throws HoldfastError `HF_BAD_REQUEST` when the files could not have led to these records
 */
export function findPending(
  migrations: readonly Migration[],
  all: readonly MigrationRecord[],
  acceptsEdit: boolean,
  undone: ReadonlySet<number> = new Set(),
): readonly Migration[] {
  const records = all.filter(({ version }) => !undone.has(version));
  const byVersion = new Map(records.map((record) => [record.version, record]));
  const versions = new Set(migrations.map(({ version }) => version));
  const lastFile = migrations.at(-1)?.version ?? -1;
  const missing = records.find(({ version }) => version < lastFile && !versions.has(version));
  if (missing !== undefined) throw badRequest(`${missing.file} has been applied, but its file is missing`);
  const last = records.toSorted((a, b) => a.version - b.version).at(-1);
  return migrations.filter((migration) => {
    const record = byVersion.get(migration.version);
    if (record !== undefined) checkUnchanged(migration, record, acceptsEdit);
    else if (last !== undefined && migration.version < last.version && !undone.has(migration.version))
      throw badRequest(
        `${migration.file} comes before ${last.file}, which has been applied: give it a higher number`,
      );
    return record?.applied_at === undefined;
  });
}

function checkUnchanged({ file, steps }: Migration, record: MigrationRecord, acceptsEdit: boolean): void {
  const { done, begun, kept = {} } = record;
  const isMoved = Object.entries(kept).some(([i, { digest }]) => steps.at(Number(i))?.digest !== digest);
  const isExtended = record.applied_at !== undefined && steps.length > done.length;
  if (isExtended || isMoved || done.some((digest, i) => steps.at(i)?.digest !== digest))
    throw badRequest(`${file} has changed since it was applied: restore it, and add a new migration`);
  const step = steps.at(done.length);
  if (begun?.progress === undefined || step?.digest === begun.digest) return;
  if (acceptsEdit && step?.action.kind === 'change') return;
  throw badRequest(
    `${file}: statement ${done.length + 1} was edited after it had changed ${begun.progress.changed} rows: restore it, or apply the new text to the remaining rows with --accept-edit`,
  );
}
