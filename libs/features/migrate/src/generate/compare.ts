import type {
  CallOptions,
  Indexes,
  IndexInfo,
  Keyspaces,
  MigrationState,
  SchemaInfo,
  Schemas,
} from '@holdfast/client';
import { CostError } from '@holdfast/expression';
import { DefinitionError, PathError } from '@holdfast/index';
import { QueryError } from '@holdfast/query';
import { createDefinition, SchemaError } from '@holdfast/schema';
import { badRequest, hasCode, HoldfastError } from '@holdfast/wire';
import { replaySchemas } from '../base-schemas.ts';
import { OTHER_APPLICATION } from '../history.ts';
import type { Migration } from '../migration-files.ts';
import { type KeyspaceState, replay, type Settings, toSettings } from './keyspace-state.ts';
import {
  type Generated,
  generateMigration,
  type GenerateOptions,
  NOTHING_GENERATED,
} from './next-migration.ts';
import { hasRules } from './schema-shape.ts';
import { formatIndex, type IndexDeclaration } from './sql-text.ts';

/** A keyspace as an application wants it. */
interface DeclaredKeyspace {
  readonly name: string;
  /** JSON text. */
  readonly schema?: string | undefined;
  readonly indexes?: readonly IndexDeclaration[] | undefined;
  readonly settings?: Settings | undefined;
}

/** What {@link compareDeclaration} compares with the cluster. */
export interface ComparisonRequest extends Omit<GenerateOptions, 'lastFile' | 'schemas'> {
  readonly keyspaces: readonly DeclaredKeyspace[];
  readonly migrations: readonly Migration[];
  /** The state of each migration that the files or the records have. */
  readonly states: readonly Pick<MigrationState, 'version' | 'file' | 'state'>[];
  /** Whether there is time to check another page of rows. Without it, no rows are checked. */
  readonly mayCount?: (() => boolean) | undefined;
}

/** The rows of a keyspace that its declared schema does not allow. */
export interface ViolationCount {
  readonly keyspace: string;
  readonly rows: number;
  readonly invalidRows: number;
  /** False: there are further rows, which were not checked. */
  readonly complete: boolean;
}

/** The reads of a comparison. */
export interface ComparedCluster {
  readonly keyspaces: Pick<Keyspaces, 'describe'>;
  readonly indexes: Pick<Indexes, 'list'>;
  readonly schemas: Pick<Schemas, 'describe' | 'check'>;
}

/**
 * Compares a declaration with the migration files and the cluster, and changes nothing.
 *
 * @throws HoldfastError `HF_SCHEMA_INVALID`, `HF_INDEX_INVALID` or `HF_BAD_REQUEST` for the declaration; those of the reads
 */
export async function compareDeclaration(
  client: ComparedCluster,
  { keyspaces, migrations, states, mayCount, ...options }: ComparisonRequest,
  call: CallOptions,
): Promise<Omit<Generated, 'revalidated'> & { readonly violations: readonly ViolationCount[] }> {
  const versions = new Set(migrations.map(({ version }) => version));
  const obstacles = states.flatMap(({ version, file, state }) => {
    if (!versions.has(version)) return [`The cluster has the migration ${file}, whose file is missing.`];
    if (state === 'in_doubt') return [`The migration ${file} is in doubt. Mark it with "migrate resolve".`];
    return state === 'applied' ? [] : [`The migration ${file} is not applied.`];
  });
  if (migrations.length === 0 && obstacles.length > 0) obstacles.push(`${OTHER_APPLICATION}.`);
  const [declared, written, cluster] = [
    new Map<string, KeyspaceState>(),
    new Map(replay(migrations)),
    new Map<string, KeyspaceState>(),
  ];
  const problems: string[] = [];
  const byName = new Map(keyspaces.map((keyspace) => [keyspace.name, keyspace]));
  if (byName.size < keyspaces.length) throw badRequest('the declaration has a keyspace twice');
  // Other requests get their turn during the read between two keyspaces.
  for (const name of new Set([...byName.keys(), ...written.keys()])) {
    const [own, ofFiles, existing] = [
      byName.get(name),
      written.get(name),
      await readState(client, name, call),
    ];
    if (own !== undefined) declared.set(name, toState(own));
    if (own?.schema !== undefined && !hasRules(own.schema))
      throw badRequest(
        `${name}: the schema allows any value, so no change of a field would be noticed. If the model has a serializer or a transformation, declare it without that, or declare a schema`,
      );
    if (ofFiles !== undefined)
      written.set(name, { ...ofFiles, schema: toState({ name, schema: ofFiles.schema }).schema });
    if (existing !== undefined) cluster.set(name, existing);
    problems.push(...(existing?.problems ?? []));
  }
  const { revalidated, ...generated } =
    obstacles.length > 0
      ? { ...NOTHING_GENERATED, obstacles }
      : generateMigration(
          { declared, written, cluster },
          { ...options, lastFile: migrations.at(-1)?.file, schemas: replaySchemas(migrations) },
        );

  const violations: ViolationCount[] = [];
  for (const keyspace of mayCount ? revalidated : []) {
    let [rows, invalidRows] = [0, 0];
    let after: string | undefined;
    do {
      const page = await client.schemas
        .check(keyspace, {
          ...call,
          schema: declared.get(keyspace)?.schema,
          after,
        })
        .catch((error: unknown) => {
          if (!hasCode(error, 'HF_FORBIDDEN')) throw error;
          throw new HoldfastError('HF_FORBIDDEN', {
            detail: `counting the rows of ${keyspace} that violate its new schema needs the role admin`,
          });
        });
      [rows, invalidRows, after] = [rows + page.rows, invalidRows + page.invalidRows, page.next];
    } while (after !== undefined && mayCount?.() === true);
    violations.push({ keyspace, rows, invalidRows, complete: after === undefined });
  }
  return { ...generated, differences: [...generated.differences, ...problems], violations };
}

async function readState(
  client: ComparedCluster,
  name: string,
  call: CallOptions,
): Promise<(KeyspaceState & { readonly problems: readonly string[] }) | undefined> {
  const info = await client.keyspaces.describe(name, call);
  if (info?.state !== 'active') return undefined;
  const [schema, indexes] =
    info.replication === 'raft'
      ? await Promise.all([client.schemas.describe(name, call), client.indexes.list(name, call)])
      : [undefined, []];
  const kept = indexes.filter(({ state }) => state !== 'dropping');
  return {
    settings: toSettings(info),
    schema: schema?.source,
    problems: listProblems(name, schema, kept),
    indexes: new Map(kept.map((index) => [index.name, formatIndex(name, index)])),
  };
}

/** Equal definitions do not show that the rows satisfy them. Only a valid schema and a ready index do, so any other state is reported. */
function listProblems(
  keyspace: string,
  schema: SchemaInfo | undefined,
  indexes: readonly IndexInfo[],
): readonly string[] {
  const problems = indexes
    .filter(({ state }) => state !== 'ready')
    .map(({ name, state }) =>
      state === 'failed'
        ? `The index ${name} of ${keyspace} has failed. Repair the rows, and run "holdfast index rebuild ${keyspace} ${name}".`
        : `The index ${name} of ${keyspace} is not ready yet.`,
    );
  if (schema === undefined || schema.state === 'valid') return problems;
  const command = `"holdfast schema validate ${keyspace}"`;
  return [
    schema.invalidRows > 0
      ? `Rows of ${keyspace} violate its schema. Repair them, and run ${command}.`
      : `The rows of ${keyspace} are not validated yet. Run ${command}, which waits for the result.`,
    ...problems,
  ];
}

/** Checks a declared keyspace, and gives its parts the form in which the cluster reports them. */
function toState({ name, schema, indexes = [], settings = {} }: DeclaredKeyspace): KeyspaceState {
  if (settings.replication === 'leaderless' && (schema !== undefined || indexes.length > 0))
    throw badRequest(`${name}: a leaderless keyspace has neither a schema nor indexes`);
  if (indexes.some((index) => index.unique === true && index.global === true))
    throw new HoldfastError('HF_INDEX_INVALID', {
      detail: `${name}: an index is unique or global, not both`,
    });
  try {
    const statements = new Map(indexes.map((index) => [index.name, formatIndex(name, index)]));
    if (statements.size < indexes.length) throw badRequest(`${name}: the declaration has an index twice`);
    return { settings, schema: schema && createDefinition(schema).text, indexes: statements };
  } catch (error) {
    const isOfIndex = [PathError, DefinitionError, QueryError, CostError].some(
      (kind) => error instanceof kind,
    );
    if (!isOfIndex && !(error instanceof SchemaError)) throw error;
    const detail = `${name}: ${(error as Error).message}`;
    throw new HoldfastError(isOfIndex ? 'HF_INDEX_INVALID' : 'HF_SCHEMA_INVALID', { detail });
  }
}
