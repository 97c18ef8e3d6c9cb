import { isKeyspaceName } from '@holdfast/catalog';
import type { AbortSignalLike, CallOptions } from '@holdfast/transport';
import type {
  ApplyMigrationsBody,
  CompareDeclarationBody,
  Comparison as ComparisonShape,
  GetMigrationStatusBody,
  Migration,
  ResolveMigrationsBody,
} from '@holdfast/transport/api';
import { badRequest } from '@holdfast/wire';
import type { CoordinationRoute, CoordinationRoutes } from '../http/coordination-routes.ts';
import type { MigrationStreams } from '../http/migration-streams.ts';
import { keyspacePath } from '../http/rest-request.ts';

/** The file of a directory of migrations that names the keyspace of their records. @internal */
export const RECORDS_FILE = 'records-keyspace.txt';
const DEFAULT_KEYSPACE = 'migrations';

/** An entry of a directory of migrations. */
export type MigrationFile = ApplyMigrationsBody['files'][number];

/** A migration and how far it has come. */
export interface MigrationState extends Migration {}

/** What a run reports while it lasts. */
export type MigrationEvent =
  /** Another run has the lock. The events that follow are those of that run, until this one takes over. */
  | { readonly kind: 'waiting' }
  | { readonly kind: 'progress' | 'applied'; readonly migration: MigrationState };

export interface ApplyMigrationsOptions extends Omit<ApplyMigrationsBody, 'files'> {
  /** Stops the run after its current batch, with `HF_CANCELLED`. */
  readonly signal?: AbortSignalLike | undefined;
  readonly onEvent?: ((event: MigrationEvent) => void) | undefined;
}

/** What an operator has decided about migrations, by their numbers. */
export interface Resolution extends Omit<ResolveMigrationsBody, 'files'> {}

/** The declared keyspaces of an application, and what its developer has decided about drops and renames. */
export interface ComparisonOptions extends Omit<CompareDeclarationBody, 'files'>, CallOptions {}

/** How a declaration, the migrations and the cluster differ, and the next migration files. */
export interface Comparison extends ComparisonShape {}

/**
 * Numbered SQL files, which a gateway applies. `@holdfast/client/migrate` reads them from a directory, and calls these methods. Their
 * records are in the keyspace that the file `records-keyspace.txt` names, or else in `migrations`.
 */
export class Migrations {
  readonly #routes: CoordinationRoutes;
  readonly #streams: MigrationStreams;

  /** @internal */
  constructor(routes: CoordinationRoutes, streams: MigrationStreams) {
    this.#routes = routes;
    this.#streams = streams;
  }

  /**
   * Applies the pending migrations, each once and in order, however long that takes. If the gateway fails, the request is repeated,
   * and continues at the checkpoint.
   *
   * @returns the number of migrations that were completed during this call
   * @throws HoldfastError `HF_BAD_REQUEST` or `HF_QUERY_INVALID` for a file that is refused; `HF_CONFLICT` if migrations are in
   *   doubt; `HF_LOCK_BUSY` after `waitMs`; or that of a failed statement. The statements before it stay applied.
   */
  async apply(
    files: readonly MigrationFile[],
    { signal, onEvent, ...members }: ApplyMigrationsOptions = {},
  ): Promise<number> {
    return this.#streams.follow(
      toPath(findRecordsKeyspace(files)),
      { files, ...members },
      { signal, onEvent },
    );
  }

  /** The migrations that have begun, in the order of their numbers. `keyspace` is that of their records, by default `migrations`. */
  async list({
    keyspace = DEFAULT_KEYSPACE,
    ...options
  }: { readonly keyspace?: string | undefined } & CallOptions = {}): Promise<readonly MigrationState[]> {
    return this.#ask({ method: 'GET', path: toPath(keyspace) }, options);
  }

  /** As {@link list}, with the files that are pending. @throws HoldfastError `HF_BAD_REQUEST` if the files contradict the records */
  async status(
    files: readonly MigrationFile[],
    { acceptEdit, ...options }: Omit<GetMigrationStatusBody, 'files'> & CallOptions = {},
  ): Promise<readonly MigrationState[]> {
    const path = `${toPath(findRecordsKeyspace(files))}/status`;
    return this.#ask({ path, members: { files, acceptEdit }, repetition: 'safe' }, options);
  }

  /**
   * Marks migrations as applied or pending, and returns the state of all. It runs no statement.
   *
   * @throws HoldfastError `HF_CONFLICT` unless every migration in doubt is marked; `HF_LOCK_BUSY` during a run
   */
  async resolve(
    files: readonly MigrationFile[],
    { deadlineMs, signal, ...marks }: Resolution & CallOptions,
  ): Promise<readonly MigrationState[]> {
    const path = `${toPath(findRecordsKeyspace(files))}/resolution`;
    return this.#ask({ path, members: { files, ...marks } }, { deadlineMs, signal });
  }

  /**
   * Compares declared keyspaces with the files and the cluster, and returns the next files. It changes nothing.
   *
   * @throws HoldfastError `HF_SCHEMA_INVALID` or `HF_INDEX_INVALID` for the declaration; `HF_BAD_REQUEST` as {@link status}, or for a
   *   decision that fits no question
   */
  async compare(
    files: readonly MigrationFile[],
    { deadlineMs, signal, ...members }: ComparisonOptions,
  ): Promise<Comparison> {
    const path = `${toPath(findRecordsKeyspace(files))}/comparison`;
    return this.#routes.ask(
      { path, members: { files, ...members }, repetition: 'safe' },
      { deadlineMs, signal },
    );
  }

  async #ask(route: CoordinationRoute, options: CallOptions): Promise<readonly MigrationState[]> {
    return (await this.#routes.ask<{ readonly migrations: readonly MigrationState[] }>(route, options))
      .migrations;
  }
}

/**
 * The keyspace of the records and the lock of a directory. It is no option, because a caller that forgot one would find no records,
 * and apply all files again.
 *
 * @throws HoldfastError `HF_BAD_REQUEST`
 * @internal
 */
export function findRecordsKeyspace(files: readonly MigrationFile[]): string {
  const keyspace = files.find(({ name }) => name === RECORDS_FILE)?.text.trim() ?? DEFAULT_KEYSPACE;
  if (isKeyspaceName(keyspace)) return keyspace;
  throw badRequest(`${RECORDS_FILE} must contain only the name of a keyspace`);
}

function toPath(keyspace: string): string {
  return `${keyspacePath(keyspace)}/migrations`;
}
