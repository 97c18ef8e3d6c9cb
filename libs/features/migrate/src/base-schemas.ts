/**
 * A generated file sets a whole schema, so it would undo the change of another branch that came before it. It therefore names the schema
 * that it replaces, in a comment that 0.1.0 ignores.
 */
import { pureKernels, toHex, utf8 } from '@holdfast/io';
import { parseVerbatimJson } from '@holdfast/json';
import { badRequest, type HoldfastError } from '@holdfast/wire';
import { Shapes } from './generate/schema-shape.ts';
import type { MigrationRecord } from './history.ts';
import type { MigrationClient } from './migration-client.ts';
import type { Migration } from './migration-files.ts';

const DIGEST_BYTES = 6;

/** The JSON text of each schema, by its keyspace. */
export type Schemas = Map<string, string | undefined>;

/** The comment that `migration-text.ts` reads. */
export function formatBase(keyspace: string, schema: string | undefined): string {
  const text = schema && JSON.stringify(parseVerbatimJson(schema));
  const digest =
    text === undefined ? 'none' : toHex(pureKernels.sha256(utf8(text)).subarray(0, DIGEST_BYTES));
  return `-- based-on: ${keyspace} ${digest}`;
}

/** Applies the statements of migrations to the schemas. */
export function replaySchemas(migrations: readonly Migration[], schemas: Schemas = new Map()): Schemas {
  for (const { action } of migrations.flatMap(({ steps }) => steps)) {
    if (action.kind === 'setSchema') schemas.set(action.keyspace, action.schema);
    if (action.kind === 'dropSchema' || action.kind === 'dropKeyspace')
      schemas.set(action.keyspace, undefined);
  }
  return schemas;
}

/** @throws HoldfastError `HF_BAD_REQUEST` if the files before a pending one lead to another schema than it names */
export function checkBases(migrations: readonly Migration[], records: readonly MigrationRecord[]): void {
  const begun = listBegun(records);
  const schemas: Schemas = new Map();
  for (const migration of migrations) {
    for (const { keyspace, text } of begun.has(migration.version) ? [] : migration.bases)
      if (`-- ${text}` !== formatBase(keyspace, schemas.get(keyspace)))
        throw otherBaseError(migration, keyspace, 'the earlier files set, as after a merge of two branches');
    // The statements of a file with a gap are not known.
    if (migration.todo !== undefined) return;
    replaySchemas([migration], schemas);
  }
}

/** @throws HoldfastError `HF_BAD_REQUEST` if a due migration would replace a schema that was changed by hand; those of the reads */
export async function refuseChangedSchemas(
  client: MigrationClient,
  migrations: readonly Migration[],
  due: readonly Migration[],
  records: readonly MigrationRecord[],
): Promise<void> {
  const begun = listBegun(records);
  const expected = replaySchemas(
    migrations.filter((migration) => !due.includes(migration) && begun.has(migration.version)),
  );
  /** The keyspaces whose schema or existence this run has decided by then. */
  const decided = new Set<string>();
  for (const migration of due) {
    for (const { action } of migration.steps)
      if (action.kind === 'createKeyspace') decided.add(action.keyspace);
    for (const { keyspace } of begun.has(migration.version) ? [] : migration.bases) {
      if (decided.has(keyspace)) continue;
      if (!new Shapes().isSame(expected.get(keyspace), (await client.schemas.describe(keyspace))?.source))
        throw otherBaseError(
          migration,
          keyspace,
          'the cluster has. Undo that change, or make it in an earlier file too',
        );
    }
    for (const keyspace of replaySchemas([migration]).keys()) decided.add(keyspace);
  }
}

function listBegun(records: readonly MigrationRecord[]): ReadonlySet<number> {
  return new Set(records.filter(({ statements }) => statements.length > 0).map(({ version }) => version));
}

function otherBaseError({ file }: Migration, keyspace: string, other: string): HoldfastError {
  return badRequest(
    `${file} was generated for another schema of ${keyspace} than ${other}. To generate it again, delete the files that were generated with it, apply the others, and run "holdfast migrate new"`,
  );
}
