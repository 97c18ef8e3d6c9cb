/** Migrations from code. Applications import this module as `@holdfast/client/migrate`. */
import { randomInt } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Client } from '@holdfast/client';
import { Prng } from '@holdfast/io';
import { SystemClock } from '@holdfast/io-node';
import { badRequest } from '@holdfast/wire';
import {
  listMigrations as listStates,
  migrate as apply,
  type MigrateOptions as RunOptions,
  MIGRATIONS_KEYSPACE,
} from '../migrate.ts';
import { type Migration, readMigrations } from '../migration-files.ts';
import type { MigrationState } from '../plan.ts';

export type { MigrationState };

/** The path or the file URL of a directory, or the texts of its files by their names. */
export type MigrationSource = string | URL | Readonly<Record<string, string>>;

/** The options of {@link migrate}, which correspond to those of `holdfast migrate`. */
export interface MigrateOptions extends Omit<RunOptions, 'sleep' | 'wallMs' | 'random' | 'keyspace'> {
  /** The keyspace of the records and the lock. It is created if needed. Default: `migrations`. */
  readonly keyspace?: string | undefined;
}

const OPTIONS: readonly string[] = [
  'keyspace',
  'to',
  'waitMs',
  'acceptsEdit',
  'ifReplaced',
  'reapply',
  'markApplied',
  'lastRestore',
  'onEvent',
] satisfies (keyof MigrateOptions)[];

/**
 * Applies the pending migrations, each once and in order, as `holdfast migrate` does. Concurrent calls wait for each other, so every
 * instance of a service can call it at its start.
 *
 * @returns the number of migrations that this call has completed
 * @throws HoldfastError as {@link loadMigrations}; `HF_CONFLICT` if a restore has undone a part of a migration; or that of a failed
 *   statement, with its file and line. The statements before it stay applied.
 */
export async function migrate(
  client: Client,
  source: MigrationSource,
  options: MigrateOptions = {},
): Promise<number> {
  // An option such as `dryRun` must not be ignored.
  const unknown = Object.keys(options).find((name) => !OPTIONS.includes(name));
  if (unknown !== undefined)
    throw badRequest(`${unknown} is not an option; the options are ${OPTIONS.join(', ')}`);
  const { to, keyspace = MIGRATIONS_KEYSPACE } = options;
  const migrations = loadMigrations(source);
  if (to !== undefined && !migrations.some(({ version }) => version === to))
    throw badRequest(`there is no migration ${to}`);
  const clock = new SystemClock();
  return apply(client, migrations, {
    ...options,
    keyspace,
    sleep: (delayMs) => sleep(delayMs),
    wallMs: () => clock.wallMs(),
    random: new Prng(randomInt(2 ** 32)),
  });
}

/** The state of each migration, by their numbers. It changes nothing. @throws HoldfastError, also if an applied file has changed */
export async function listMigrations(
  client: Client,
  source: MigrationSource,
  { keyspace = MIGRATIONS_KEYSPACE, acceptsEdit }: Pick<MigrateOptions, 'keyspace' | 'acceptsEdit'> = {},
): Promise<readonly MigrationState[]> {
  return listStates(client, loadMigrations(source), { keyspace, acceptsEdit });
}

/**
 * Reads and parses migrations, without a cluster.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` if there are none, or a file is unreadable or misnamed; `HF_QUERY_INVALID` for a statement
 */
export function loadMigrations(source: MigrationSource): readonly Migration[] {
  const place = source instanceof URL ? fileURLToPath(source) : source;
  const migrations = typeof place === 'string' ? readDirectory(place) : readTexts(place);
  if (migrations.length > 0) return migrations;
  throw badRequest(
    `${typeof place === 'string' ? place : 'the object'} has no file such as 0001_create_users.sql`,
  );
}

function readTexts(texts: Readonly<Record<string, string>>): readonly Migration[] {
  const read = (path: string): string => {
    if (typeof texts[path] !== 'string') throw badRequest(`the text of ${path} is missing`);
    return texts[path];
  };
  return readMigrations({ names: Object.keys(texts), read });
}

function readDirectory(directory: string): readonly Migration[] {
  const text = new TextDecoder('utf-8', { fatal: true });
  const read = (path: string): string => {
    const bytes = readFileSync(resolve(directory, path));
    try {
      return text.decode(bytes);
    } catch {
      throw badRequest(`${path} is not UTF-8`);
    }
  };
  try {
    return readMigrations({ names: readdirSync(directory), read });
  } catch (error) {
    throw error instanceof Error && 'syscall' in error ? badRequest(error.message) : error;
  }
}
