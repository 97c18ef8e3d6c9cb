/** Migrations from code. Applications import this module as `@holdfast/client/migrate`. */
import { randomInt } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type {
  ApplyMigrationsOptions,
  Client,
  ComparisonOptions,
  Comparison,
  GatewayClient,
  MigrationEvent,
  MigrationFile,
  MigrationState,
  Resolution,
} from '@holdfast/client';
import { findRecordsKeyspace, RECORDS_FILE } from '@holdfast/client';
import { decodeFile, EncodingError, Prng } from '@holdfast/io';
import { SystemClock } from '@holdfast/io-node';
import { badRequest } from '@holdfast/wire';
import { listMigrations as listHere, migrate as migrateHere } from '../migrate.ts';
import { readMigrations } from '../migration-files.ts';
import { resolveMigrations as resolveHere } from '../resolve.ts';
import { type Declaration, type DeclaredKeyspace, toSentKeyspaces } from './declaration.ts';
import { type DeclaredModel, toJsonSchema } from './model-schema.ts';

export { toJsonSchema };
export type {
  Comparison,
  Declaration,
  DeclaredKeyspace,
  DeclaredModel,
  MigrationEvent,
  MigrationFile,
  MigrationState,
};

/** The path or the file URL of a directory, or the texts of its files by their names. */
export type MigrationSource = string | URL | Readonly<Record<string, string>>;

/** The options of {@link migrate}, which correspond to those of `holdfast migrate`. */
export interface MigrateOptions extends ApplyMigrationsOptions {}

/**
 * Has a gateway apply the pending migrations, each once and in order, as `holdfast migrate` does. Concurrent calls share one run, so
 * every instance of a service can call it at its start. A client of the data nodes has no gateway, and does that work itself.
 *
 * @returns the number of migrations that were completed during this call
 * @throws HoldfastError as {@link readMigrationFiles}; `HF_BAD_REQUEST` or `HF_QUERY_INVALID` for a file that is refused;
 *   `HF_CONFLICT` if migrations are in doubt; or that of a failed statement, with its file and line. The statements
 *   before it stay applied.
 */
export async function migrate(
  client: Client,
  source: MigrationSource,
  options: MigrateOptions = {},
): Promise<number> {
  checkOptions(options, ['to', 'onRequest', 'acceptEdit', 'waitMs', 'signal', 'onEvent']);
  const files = readMigrationFiles(source);
  if (isGatewayClient(client)) return client.migrations.apply(files, options);
  return migrateHere(client, readMigrations(files), inProcess(files, options));
}

/** The state of each migration, by their numbers. It changes nothing. @throws HoldfastError, also if an applied file has changed */
export async function listMigrations(
  client: Client,
  source: MigrationSource,
  options: Pick<MigrateOptions, 'acceptEdit'> = {},
): Promise<readonly MigrationState[]> {
  checkOptions(options, ['acceptEdit']);
  const files = readMigrationFiles(source);
  if (isGatewayClient(client)) return client.migrations.status(files, options);
  return listHere(client, readMigrations(files), inProcess(files, options));
}

/**
 * Marks migrations as applied or pending, as `holdfast migrate resolve` does after a restore. It runs no statement.
 *
 * @returns the state of each migration afterwards
 * @throws HoldfastError `HF_CONFLICT` unless every migration in doubt is marked; `HF_LOCK_BUSY` during a run
 */
export async function resolveMigrations(
  client: Client,
  source: MigrationSource,
  options: Resolution,
): Promise<readonly MigrationState[]> {
  checkOptions(options, ['applied', 'pending', 'partial']);
  const files = readMigrationFiles(source);
  if (isGatewayClient(client)) return client.migrations.resolve(files, options);
  return resolveHere(client, readMigrations(files), inProcess(files, options));
}

/** The options of {@link compareDeclaration}, which correspond to those of `holdfast migrate new`. */
export interface CompareDeclarationOptions extends Omit<ComparisonOptions, 'keyspaces'> {}

/**
 * Compares the declared keyspaces with the migrations and the cluster, as `holdfast migrate new` and `check` do. It returns the next
 * files, and writes none. The client must be connected to a gateway.
 *
 * @throws HoldfastError as {@link listMigrations}; `HF_BAD_REQUEST`, `HF_SCHEMA_INVALID` or `HF_INDEX_INVALID` for the declaration
 */
export async function compareDeclaration(
  client: Client,
  declaration: Declaration,
  source: MigrationSource,
  options: CompareDeclarationOptions = {},
): Promise<Comparison> {
  if (!isGatewayClient(client)) throw badRequest('a comparison needs a client of a gateway');
  const keyspaces = await toSentKeyspaces(declaration);
  return client.migrations.compare(readMigrationFiles(source), { ...options, keyspaces });
}

/**
 * The files that a gateway needs: the `.sql` and `.json` files of a directory, its `records-keyspace.txt`, and the `.json` files of its
 * subdirectories. Other entries are listed without their text, so that a script which looks like a migration is refused.
 * Hidden entries are left out.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` if a file cannot be read, or is not UTF-8
 */
export function readMigrationFiles(source: MigrationSource): readonly MigrationFile[] {
  const place = source instanceof URL ? fileURLToPath(source) : source;
  if (typeof place !== 'string') return Object.entries(place).map(([name, text]) => ({ name, text }));
  const list = (path: string): string[] =>
    readdirSync(join(place, path))
      .filter((name) => !name.startsWith('.'))
      .sort();
  const read = (name: string): MigrationFile => ({ name, text: readText(join(place, name)) });
  try {
    return list('.').flatMap((name) => {
      if (!statSync(join(place, name)).isDirectory())
        return /\.(?:sql|json)$/.test(name) || name === RECORDS_FILE ? read(name) : { name, text: '' };
      const schemas = list(name).filter((inner) => inner.endsWith('.json'));
      return [{ name, text: '' }, ...schemas.map((inner) => read(`${name}/${inner}`))];
    });
  } catch (error) {
    throw error instanceof EncodingError || (error instanceof Error && 'syscall' in error)
      ? badRequest(error.message)
      : error;
  }
}

function readText(path: string): string {
  return decodeFile(readFileSync(path), path);
}

function isGatewayClient(client: Client): client is GatewayClient {
  return 'migrations' in client;
}

/** An option such as `dryRun` must not be ignored. */
function checkOptions<T extends object>(options: T, known: readonly (keyof T & string)[]): void {
  const unknown = Object.keys(options).find((name) => !known.some((one) => one === name));
  if (unknown !== undefined)
    throw badRequest(`${unknown} is not an option; the options are ${known.join(', ')}`);
}

function inProcess<T extends object>(files: readonly MigrationFile[], options: T) {
  const clock = new SystemClock();
  return {
    ...options,
    keyspace: findRecordsKeyspace(files),
    clock,
    random: new Prng(randomInt(2 ** 32)),
  };
}
