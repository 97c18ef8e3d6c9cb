import { companionName, type KeyspaceRecord } from '@holdfast/catalog';
import type { KeyspaceInfo } from '@holdfast/client';
import {
  type BackedUpCompanion,
  isDeduplicationRow,
  RESTORED_DEDUPLICATION_FORMAT,
} from '@holdfast/coordination';
import { decodeUtf8, utf8 } from '@holdfast/io';
import { HoldfastError, StoredRowsReader } from '@holdfast/wire';
import { continueInCopy } from '../cluster/feed-continuation.ts';
import { readIdentity } from '../cluster/identity.ts';
import { readRestoreRecord } from '../cluster/restore-record.ts';
import { retrying } from '../cluster/retry.ts';
import { readStoredValue } from '../format/stored-value.ts';
import type { SystemRows } from '../format/system-rows.ts';
import type { BackupWorld, TaskOptions } from '../task.ts';
import { type BackedUpRows, selectedRows, startsWith } from './backed-up-rows.ts';
import { InheritedRecords } from './inherited-records.ts';

/** The queues, schedules and feeds that a keyspace has in a backup. */
export class RestoredCompanion {
  readonly #world: BackupWorld;
  readonly #selection: BackedUpRows;
  /** The rows of the keyspace that are restored. */
  readonly #owner: BackedUpRows;
  readonly #keyspaces: readonly KeyspaceRecord[];
  readonly #signal: TaskOptions['signal'];

  private constructor(
    world: BackupWorld,
    owner: BackedUpRows,
    companion: KeyspaceRecord,
    keyspaces: readonly KeyspaceRecord[],
    signal: TaskOptions['signal'],
  ) {
    this.#world = world;
    this.#selection = { ...owner, keyspace: companion };
    this.#owner = owner;
    this.#keyspaces = keyspaces;
    this.#signal = signal;
  }

  /** @param owner the rows of the keyspace @returns undefined if it has none of these */
  static async find(
    world: BackupWorld,
    owner: BackedUpRows,
    { keyspaces }: SystemRows,
    signal: TaskOptions['signal'],
  ): Promise<RestoredCompanion | undefined> {
    const keyspace = keyspaces.find(({ name }) => name === companionName(owner.keyspace));
    if (keyspace === undefined) return undefined;
    const companion = new RestoredCompanion(world, owner, keyspace, keyspaces, signal);
    for (const prefix of ['p', 'q']) for await (const _ of companion.#rows(prefix)) return companion;
    return undefined;
  }

  /** Whether a keyspace in use lacks them. @throws as `CompanionRestore.isMissing` */
  async isMissingIn(target: KeyspaceInfo): Promise<boolean> {
    // A cluster that was restored as a whole has another identity, and the ids of its original.
    const isSameCluster =
      (await readIdentity(this.#world, this.#signal)) === this.#selection.chain[0].identity ||
      (await readRestoreRecord(this.#world, this.#signal)) !== undefined;
    const { companionRestore } = this.#world.client;
    return retrying(this.#world, this.#signal, (options) =>
      companionRestore.isMissing(this.#describe(target), isSameCluster, options),
    );
  }

  /** @throws HoldfastError `HF_UNSUPPORTED` if a process of the previous release could still meet rows that it would misread */
  async checkFormat(): Promise<void> {
    const { formats } = await retrying(this.#world, this.#signal, () => this.#world.client.cluster.status());
    if (formats >= RESTORED_DEDUPLICATION_FORMAT) return;
    for await (const row of this.#rows('q')) {
      if (!isDeduplicationRow(row)) continue;
      const detail =
        'the queues of the backup have deduplication ids, which need the new formats: run holdfast cluster finalize first, or restore only the rows, into another keyspace';
      throw new HoldfastError('HF_UNSUPPORTED', { detail });
    }
  }

  /**
   * Adds them to a keyspace that has the restored rows. It can be repeated. A staging keyspace also gets the idempotency keys of those
   * rows, and a feed continues only there, with all its rows.
   *
   * @returns the number of messages
   */
  async restoreInto(target: KeyspaceInfo): Promise<number> {
    const { keyspaceAdmin, companionRestore } = this.#world.client;
    const id = await retrying(this.#world, this.#signal, (options) =>
      keyspaceAdmin.openRestoredCompanion(target, options),
    );
    const heirs = new Map<number, number>([[this.#selection.keyspace.id, id]]);
    if (target.staging !== undefined && target.replication === 'raft')
      heirs.set(this.#owner.keyspace.id, target.id);
    // These come first, so that no enqueue is applied again once its message is back.
    await InheritedRecords.copyFromBackup(this.#world, this.#selection, heirs, this.#signal);
    return retrying(this.#world, this.#signal, (options) =>
      companionRestore.restore(this.#describe(target), options),
    );
  }

  #describe(target: KeyspaceInfo): BackedUpCompanion {
    const { chain, revision, keyspace } = this.#selection;
    const state = { chain, revision, keyspaces: this.#keyspaces };
    return {
      source: keyspace.name,
      target: companionName(target),
      revision,
      rows: (prefix) => this.#rows(prefix),
      continueFeed: async (feed) =>
        target.staging === undefined || !startsWith(utf8(feed.definition.prefix), this.#owner.prefix)
          ? undefined
          : continueInCopy(this.#world, feed, state, target, this.#signal),
    };
  }

  async *#rows(prefix: string): ReturnType<BackedUpCompanion['rows']> {
    const selection = { ...this.#selection, prefix: utf8(prefix) };
    for await (const block of selectedRows(this.#world, selection, this.#signal)) {
      for (const row = new StoredRowsReader(block, true); row.next();) {
        const { value, expiresAtMs } = readStoredValue(row.value);
        const ttlMs = expiresAtMs === 0 ? undefined : Math.max(1, expiresAtMs - this.#world.clock.wallMs());
        yield { key: decodeUtf8(row.key) ?? '', value, revision: row.revision, ttlMs };
      }
    }
  }
}
