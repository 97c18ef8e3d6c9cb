import type { KeyspaceInfo } from '@holdfast/client';
import { formatCount, keyText, type KeyspaceId } from '@holdfast/io';
import { HoldfastError, RESTORED_STEP_VERSION } from '@holdfast/wire';
import { retrying } from '../cluster/retry.ts';
import type { BackupWorld, TaskOptions } from '../task.ts';
import type { BackedUpRows } from './backed-up-rows.ts';
import { ChangeWriter } from './change-writer.ts';
import type { RestoreMode } from './restore-request.ts';
import { checkRestoredRows } from './restored-schemas.ts';
import { isSameValue, listRowChanges, type RowChange } from './row-changes.ts';
import type { TouchedKeys } from './touched-keys.ts';
import { type Handover, listExchanging, UniqueChanges } from './unique-changes.ts';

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
  /** The {@link keyText} of the rows that pass unique values to each other, and must therefore change together. */
  #exchanging: ReadonlySet<string> = new Set();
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
    if (!isResumed) await checkRestoredRows(world, this.#selection, this.#target, signal);
    const handovers: (readonly Handover[])[] = [];
    for (const index of await UniqueChanges.list(world, this.#target.id as KeyspaceId, signal))
      handovers.push(await index.check(() => this.#listChanges(), !isResumed));
    this.#exchanging = listExchanging(handovers.flat());
  }

  /**
   * Writes the changes in one transaction if they fit. Otherwise, the rows that exchange unique values come first, in one transaction.
   * The deletions then free all other values that move. So each row changes once, and is never missing in between.
   *
   * @returns the revision of the last write; 0 if there was none
   * @throws HoldfastError `HF_BATCH_TOO_LARGE` if the exchange does not fit into a transaction
   */
  async write(isResumed: boolean): Promise<number> {
    const { id, name } = this.#target;
    const { signal, onWarning } = this.#options;
    const writer = new ChangeWriter(this.#world, id as KeyspaceId, this.#mode === 'add', signal);
    const isExchanging = ({ key }: RowChange): boolean => this.#exchanging.has(keyText(key));
    try {
      if (!(await writer.writeAtOnce(this.#listRemaining(() => true)))) {
        if (this.#exchanging.size > 0 && !(await writer.writeAtOnce(this.#listRemaining(isExchanging)))) {
          const detail = `${this.#exchanging.size} rows exchange values of unique indexes, which one transaction cannot do: restore the whole keyspace, or delete the indexes and create them again afterwards`;
          throw new HoldfastError('HF_BATCH_TOO_LARGE', { detail });
        }
        await writer.write(this.#listRemaining((one) => one.after === undefined && !isExchanging(one)));
        await writer.write(this.#listRemaining((one) => one.after !== undefined && !isExchanging(one)));
      }
      if (writer.refusal !== undefined) throw writer.refusal;
    } catch (cause) {
      if (!(cause instanceof HoldfastError)) throw cause;
      if (!isResumed && writer.revision === 0 && cause.outcome === 'not_applied') throw cause;
      const detail = `${name} may have a part of the rows (${cause.detail ?? cause.info.title}): resume the restore`;
      throw new HoldfastError(cause.code, { detail, outcome: 'unknown', retryable: cause.retryable, cause });
    }
    if (this.#keptRows > 0)
      onWarning?.(
        `Not restored: ${formatCount(this.#keptRows, 'row')} that clients have changed since the restore began.`,
      );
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
  async *#listRemaining(isWanted: (change: RowChange) => boolean): AsyncGenerator<RowChange> {
    this.#keptRows = 0;
    for await (const change of this.#listChanges()) {
      const { key, after } = change;
      const latest = await this.#touched.find(key);
      if (latest === undefined) {
        if (isWanted(change)) yield change;
      } else if (
        after === undefined ? latest.isValue : !latest.isValue || !isSameValue(latest.value, after)
      ) {
        this.#keptRows++;
      }
    }
  }
}
