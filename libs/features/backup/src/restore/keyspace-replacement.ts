import type { KeyspaceInfo } from '@holdfast/client';
import { EMPTY_BYTES, equalBytes, type KeyspaceId, PeriodicTask } from '@holdfast/io';
import { encodeRestoredRowsHeader, HoldfastError, OpKind, StoredRowsReader } from '@holdfast/wire';
import { exported } from '../cluster/exported.ts';
import { RetentionHold } from '../cluster/retention-hold.ts';
import { execute, RETRY_TIMEOUT_MS } from '../cluster/retry.ts';
import { RestoredRows, uniqueName } from '../cluster/restored-rows.ts';
import { InFlightWrites } from '../cluster/in-flight-writes.ts';
import { VersionStream } from '../format/row-stream.ts';
import type { BackupWorld, TaskOptions } from '../task.ts';
import { type BackedUpRows, selectedRows } from './backed-up-rows.ts';
import { InheritedRecords } from './inherited-records.ts';
import type { RestoreMode } from './restore-request.ts';
import { buildIndexes, currentIndexes, hasClaims } from './restored-indexes.ts';
import { checkRestoredRows, currentSchema, restoreSchema } from './restored-schemas.ts';
import { copySettings } from './staging.ts';

/** Interval between renewals of the lease of the restore, in milliseconds. */
const RENEW_MS = 5000;
/** Passes over the changes behind the fence. Normally the second one finds none. */
const PASSES_MAX = 10;

/**
 * Replaces a strong keyspace by a staging keyspace that has all its rows of the backup, and keeps its idempotency keys. Unless it is
 * rolled back, it also keeps its other rows, its settings, its schema and its indexes, so no acknowledged write is lost. An error before
 * the switch leaves the keyspace unchanged.
 *
 * What stays is copied while writes continue. Then a fence refuses writes, the copy catches up, and the unique and global indexes are
 * built, which cannot take blocks of rows. The fence holds until the staging keyspace has got the name or is deleted, so the caller
 * must delete it after an error.
 */
export class KeyspaceReplacement {
  readonly #world: BackupWorld;
  readonly #selection: BackedUpRows;
  readonly #mode: RestoreMode;
  readonly #target: KeyspaceInfo;
  readonly #staging: KeyspaceInfo;
  readonly #options: Pick<TaskOptions, 'signal' | 'onWarning'>;
  /** The staging keyspace has the kept rows as of this revision. */
  #copiedAt = 0;
  #renewals: PeriodicTask | undefined;

  constructor(
    world: BackupWorld,
    selection: BackedUpRows,
    mode: RestoreMode,
    { target, staging }: Readonly<Record<'target' | 'staging', KeyspaceInfo>>,
    options: Pick<TaskOptions, 'signal' | 'onWarning'>,
  ) {
    this.#world = world;
    this.#selection = selection;
    this.#mode = mode;
    this.#target = target;
    this.#staging = staging;
    this.#options = options;
  }

  /** @throws HoldfastError `HF_NOT_UNIQUE` when a restored row and a kept one have the same value; `HF_SCHEMA_VIOLATION`; `HF_CONFLICT` */
  async copyAndSwitch(): Promise<void> {
    const [world, signal] = [this.#world, this.#options.signal];
    const { name, id } = this.#target;

    // Only the rows of the backup must satisfy the schema. Kept rows can be older than it, so it is set after the last of them.
    const schema = (await currentSchema(world, id, signal))?.source;
    const owner = { id: this.#staging.id, name, schema };
    await checkRestoredRows(world, this.#selection, this.#target, signal);
    await this.#holding(async (hold) => {
      await this.#copy(hold, true);
      const indexes = await currentIndexes(world, id as KeyspaceId, signal);
      await buildIndexes(
        world,
        owner,
        indexes.filter((index) => !hasClaims(index)),
        this.#options,
      );
      await this.#fence(hold);
      await buildIndexes(world, owner, indexes.filter(hasClaims), this.#options);
      await this.#checkDefinition(JSON.stringify(indexes), schema);
      await this.#catchUp(hold, !indexes.some(hasClaims));
      await restoreSchema(world, owner.id, schema, signal);
      await world.client.keyspaceAdmin.publish(this.#staging, name, id);
    });
  }

  /** For a rollback, whose staging keyspace is complete apart from the idempotency keys. */
  switch(): Promise<void> {
    return this.#holding(async (hold) => {
      this.#copiedAt = await hold.latest(this.#options.signal);
      await this.#fence(hold);
      await this.#world.client.keyspaceAdmin.publish(this.#staging, this.#target.name, this.#target.id);
    });
  }

  async #holding(work: (hold: RetentionHold) => Promise<void>): Promise<void> {
    const { hold } = await RetentionHold.take(this.#world, uniqueName(this.#world), 0, this.#options.signal);
    try {
      await work(hold);
    } finally {
      this.#renewals?.close();
      await hold.release();
    }
  }

  /** Stops the writes, and brings the staging keyspace up to the last of them. */
  async #fence(hold: RetentionHold): Promise<void> {
    const [world, signal, { id }] = [this.#world, this.#options.signal, this.#target];
    // The copies of rows and records continue from this revision, or from later ones.
    await hold.moveTo(this.#copiedAt, signal);
    const records = new InheritedRecords(world, this.#staging.id, signal);
    const latest = (): Promise<number> => hold.latest(signal);
    await records.copyFromCluster(id, latest);
    await this.#copy(hold, true);
    this.#startRenewals();
    await world.client.keyspaceAdmin.fence(this.#staging, id, { signal, deadlineMs: RETRY_TIMEOUT_MS });
    await this.#catchUp(hold, true);
    await records.copyFromCluster(id, latest);
  }

  /** A pass waits for transactions that had locked rows before the fence, and the next one sees their writes. */
  async #catchUp(hold: RetentionHold, takesRows: boolean): Promise<void> {
    for (let pass = 1; pass <= PASSES_MAX; pass++) {
      const written = await this.#copy(hold, takesRows);
      if (written === 0 && pass > 1) return;
    }
    throw this.#changed();
  }

  /** If renewals fail for long, another process deletes the staging keyspace, and the switch fails. */
  #startRenewals(): void {
    const { clock, client } = this.#world;
    this.#renewals = new PeriodicTask({
      clock,
      intervalMs: RENEW_MS,
      run: () => void client.keyspaceAdmin.fences.renewLease(this.#staging.id).catch(() => undefined),
    }).start();
  }

  /**
   * Copies what has changed since the last pass.
   *
   * @param takesRows false: only deletions can be copied. Rows also expire behind a fence
   * @returns the number of written rows, without deletions
   */
  async #copy(hold: RetentionHold, takesRows: boolean): Promise<number> {
    const [world, signal] = [this.#world, this.#options.signal];
    const versions = { after: this.#copiedAt, revision: await hold.latest(signal) };
    const section = { keyspace: this.#target.id as KeyspaceId, start: EMPTY_BYTES, end: EMPTY_BYTES };
    const keyspace = this.#staging.id as KeyspaceId;
    const rows = new RestoredRows(world, keyspace, encodeRestoredRowsHeader(0), signal);
    const deletions = new InFlightWrites();
    let restored: VersionStream | undefined;
    const isRestored = async (key: Uint8Array, isValue: boolean): Promise<boolean> => {
      if (this.#mode === 'rollback') return true;
      if (this.#mode === 'add') {
        if (isValue) throw this.#changed();
        return true;
      }
      if (restored === undefined) {
        restored = new VersionStream(selectedRows(world, this.#selection, signal));
        await restored.next();
      }
      return (await restored.seek(key)) !== undefined;
    };
    let last: Uint8Array | undefined;
    let written = 0;
    try {
      for await (const block of exported(world, section, versions, undefined, signal)) {
        for (const row = new StoredRowsReader(block.rows); row.next();) {
          const { key, isValue } = row;
          // The latest version of a key is the first.
          if (last !== undefined && equalBytes(key, last)) continue;
          last = key;
          if (await isRestored(key, isValue)) continue;
          if (isValue && !takesRows) throw this.#changed();
          if (isValue) written++;
          const sent = isValue
            ? rows.add(key, row.value, row.revision)
            : deletions.add(execute(world, { kind: OpKind.delete, keyspace, key }, signal).then(() => 0));
          if (sent !== undefined) await sent;
        }
      }
      await rows.finish();
      await deletions.finish();
    } finally {
      restored?.close();
    }
    this.#copiedAt = versions.revision;
    return written;
  }

  /** The staging keyspace has the settings, the indexes and the schema from the beginning, and must not undo a change of them. */
  async #checkDefinition(indexes: string, schema: string | undefined): Promise<void> {
    const { name, id } = this.#target;
    const now = await this.#world.client.keyspaces.describe(name, { signal: this.#options.signal });
    const isSame =
      now?.id === id &&
      (await currentSchema(this.#world, id, this.#options.signal))?.source === schema &&
      JSON.stringify(copySettings(now)) === JSON.stringify(copySettings(this.#staging)) &&
      JSON.stringify(await currentIndexes(this.#world, id as KeyspaceId, this.#options.signal)) === indexes;
    if (!isSame) throw this.#changed();
  }

  #changed(): HoldfastError {
    const detail = `the keyspace ${this.#target.name} was changed during the restore, so nothing was restored: try again`;
    return new HoldfastError('HF_CONFLICT', { detail });
  }
}
