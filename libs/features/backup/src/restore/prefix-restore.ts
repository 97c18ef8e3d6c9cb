import type { KeyspaceInfo } from '@holdfast/client';
import { keyText, type KeyspaceId } from '@holdfast/io';
import { HoldfastError, RESTORED_STEP_VERSION } from '@holdfast/wire';
import { retrying } from '../cluster/retry.ts';
import type { BackupWorld, TaskOptions } from '../task.ts';
import type { BackedUpRows } from './backed-up-rows.ts';
import { ChangeWriter } from './change-writer.ts';
import type { RestoreMode } from './restore-request.ts';
import { checkRestoredRows, currentSchema } from './restored-schemas.ts';
import { isSameValue, listRowChanges, type RowChange } from './row-changes.ts';
import { createStaging, removeStaging, stagingName } from './staging.ts';
import type { TouchedKeys } from './touched-keys.ts';
import { UniqueChanges } from './unique-changes.ts';
import { writeRows } from './write-rows.ts';

/**
 * Returns the rows of one prefix of a strong keyspace in use to their state in a backup, with ordinary transactions (ADR 0081). Every
 * attempt compares the backup with the keyspace as it was when the first one began.
 */
export class PrefixRestore {
  readonly #world: BackupWorld;
  readonly #selection: BackedUpRows;
  readonly #mode: RestoreMode;
  readonly #target: KeyspaceInfo;
  readonly #touched: TouchedKeys;
  readonly #options: Pick<TaskOptions, 'signal' | 'onWarning'>;
  /** The rows that have a unique value which another row has in the backup. */
  readonly #displaced = new Set<string>();
  /** The revisions of the transactions in which the attempts have deleted them. */
  readonly #ownDeletions: number[] = [];
  /** In the last listing, the rows that keep what clients have made of them. */
  #keptRows = 0;

  constructor(
    world: BackupWorld,
    selection: BackedUpRows,
    mode: RestoreMode,
    { target, touched }: { readonly target: KeyspaceInfo; readonly touched: TouchedKeys },
    options: Pick<TaskOptions, 'signal' | 'onWarning'>,
  ) {
    this.#world = world;
    this.#selection = selection;
    this.#mode = mode;
    this.#target = target;
    this.#touched = touched;
    this.#options = options;
  }

  /**
   * Refuses what the keyspace would refuse later. It changes nothing, and must precede {@link write}.
   *
   * @param isResumed the first attempt has passed these checks, and the rows have changed since
   * @throws HoldfastError `HF_NOT_UNIQUE`, `HF_VALUE_NOT_INDEXABLE`, `HF_SCHEMA_VIOLATION`; `HF_UNSUPPORTED` during an upgrade
   */
  async check(isResumed: boolean): Promise<void> {
    const [world, signal] = [this.#world, this.#options.signal];
    const { formats } = await retrying(world, signal, () => world.client.cluster.status());
    if (formats < RESTORED_STEP_VERSION) {
      const detail =
        'this restore of a prefix needs the new formats: run holdfast cluster finalize first, or restore into another keyspace';
      throw new HoldfastError('HF_UNSUPPORTED', { detail });
    }
    if (!isResumed) await this.#checkSchema();
    for (const index of await UniqueChanges.list(world, this.#target.id as KeyspaceId, signal))
      for (const key of await index.check(() => this.#listChanges(), !isResumed)) this.#displaced.add(key);
  }

  /** The nodes check the rows, in a staging keyspace that has only those of the prefix. */
  async #checkSchema(): Promise<void> {
    const [world, signal] = [this.#world, this.#options.signal];
    const { id, name, table, owner } = this.#target;
    const schema = (await currentSchema(world, id, signal))?.source;
    if (schema === undefined && table === undefined) return;
    const staging = await createStaging(
      world,
      stagingName('restore', name),
      'restore',
      { table, owner },
      signal,
    );
    try {
      await writeRows(world, this.#selection, staging, { signal, onBlock: () => undefined });
      await checkRestoredRows(world, staging.id, schema ?? 'true', signal);
    } finally {
      // If this fails, the next restore into the keyspace removes it.
      await removeStaging(world, staging).catch(() => undefined);
    }
  }

  /**
   * Writes the changes in one transaction if they fit. Otherwise the deletions come first, and free all unique values that move.
   *
   * @param restore its id, which all attempts share
   * @returns the revision of the last write; 0 if there was none
   */
  async write(restore: string, isResumed: boolean): Promise<number> {
    const { id, name } = this.#target;
    const { signal, onWarning } = this.#options;
    const writer = new ChangeWriter(this.#world, id as KeyspaceId, this.#mode === 'add', signal);
    // The idempotency keys of the deletions tell a later attempt which ones were not those of clients.
    const toKey = (): string => `${restore}/${this.#ownDeletions.length}`;
    try {
      while (isResumed && this.#displaced.size > 0) {
        const earlier = await this.#world.client.operation(toKey(), { signal });
        if (earlier === undefined) break;
        this.#ownDeletions.push(earlier.revision);
      }
      if (!(await writer.writeAtOnce(this.#listRemaining()))) {
        const records = { toKey, add: (revision: number) => void this.#ownDeletions.push(revision) };
        await writer.write(this.#listDeletions(), this.#displaced.size > 0 ? records : undefined);
        await writer.write(this.#listPuts());
      }
      if (writer.refusal !== undefined) throw writer.refusal;
    } catch (cause) {
      if (!(cause instanceof HoldfastError)) throw cause;
      if (!isResumed && writer.revision === 0 && cause.outcome === 'not_applied') throw cause;
      const detail = `${name} may have a part of the rows (${cause.detail ?? cause.info.title}): resume the restore`;
      throw new HoldfastError(cause.code, { detail, outcome: 'unknown', retryable: cause.retryable, cause });
    }
    if (this.#keptRows > 0)
      onWarning?.(`${this.#keptRows} rows stay as clients have left them since the restore began.`);
    return writer.revision;
  }

  #listChanges(): AsyncGenerator<RowChange> {
    const target = { keyspace: this.#target.id as KeyspaceId, revision: this.#touched.since };
    return listRowChanges(
      this.#world,
      this.#selection,
      target,
      this.#mode === 'rollback',
      this.#options.signal,
    );
  }

  /** Without the keys that an earlier attempt has restored, or that a client has written or deleted before this one. */
  async *#listRemaining(): AsyncGenerator<RowChange> {
    this.#keptRows = 0;
    for await (const change of this.#listChanges()) {
      const { key, after } = change;
      const latest = await this.#touched.find(key);
      if (latest === undefined) {
        yield change;
      } else if (latest.isValue) {
        if (after === undefined || !isSameValue(latest.value, after)) this.#keptRows++;
      } else if (after !== undefined) {
        const isOwnDeletion = this.#ownDeletions.includes(latest.revision);
        if (isOwnDeletion && this.#displaced.has(keyText(key))) yield { key, before: undefined, after };
        else this.#keptRows++;
      }
    }
  }

  async *#listDeletions(): AsyncGenerator<RowChange> {
    for await (const { key, before, after } of this.#listRemaining())
      if (before !== undefined && (after === undefined || this.#displaced.has(keyText(key))))
        yield { key, before, after: undefined };
  }

  async *#listPuts(): AsyncGenerator<RowChange> {
    for await (const change of this.#listRemaining()) if (change.after !== undefined) yield change;
  }
}
