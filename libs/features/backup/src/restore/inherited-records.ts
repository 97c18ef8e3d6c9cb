import type { AbortSignalLike } from '@holdfast/client';
import {
  compareBytes,
  concatBytes,
  copyBytes,
  keyText,
  type KeyspaceId,
  loadU32,
  storeU32,
} from '@holdfast/io';
import {
  encodeOperationRecord,
  encodeRestoredRowsHeader,
  FINGERPRINT_BYTES,
  hasCode,
  OpKind,
  readOperationRecord,
  RestoreFlag,
  StoredRowsBuilder,
  StoredRowsReader,
} from '@holdfast/wire';
import { each } from '../ahead.ts';
import { exported } from '../cluster/exported.ts';
import { splitJoined } from '../cluster/merged-records.ts';
import { copyTouchedKey } from '../cluster/restored-records.ts';
import { BLOCK_BYTES } from '../cluster/restored-rows.ts';
import { execute, isGone } from '../cluster/retry.ts';
import { listRecordSections } from '../cluster/sections.ts';
import { rowsAt, type StreamedRow } from '../format/row-stream.ts';
import { encodeStoredValue, readStoredValue } from '../format/stored-value.ts';
import type { BackupWorld } from '../task.ts';
import { type BackedUpRows, hasExpired } from './backed-up-rows.ts';

const RANGES_AT_ONCE = 8;

interface InheritedRecord {
  readonly idempotencyKey: Uint8Array;
  /** The key of the heir whose range gets a repetition. */
  readonly place: Uint8Array;
  readonly stored: Uint8Array;
}

/**
 * Gives a strong keyspace the records of the idempotency keys of another one, whose rows it gets. A fingerprint covers the id of its
 * keyspace, so the heir does not replay the response to a repeated write, but refuses it. Copying a record twice changes nothing.
 */
export class InheritedRecords {
  readonly #world: BackupWorld;
  readonly #heir: KeyspaceId;
  readonly #signal: AbortSignalLike | undefined;
  /** The revision up to which the records of a range are copied, by its id and generation. */
  readonly #copiedAt = new Map<string, number>();
  readonly #pending = new Map<string, InheritedRecord>();
  #pendingBytes = 0;

  constructor(world: BackupWorld, heir: number, signal: AbortSignalLike | undefined) {
    this.#world = world;
    this.#heir = heir as KeyspaceId;
    this.#signal = signal;
  }

  /**
   * A backup has the records of all keyspaces together, so one pass serves all heirs.
   *
   * @param heirs by the ids of the keyspaces in the backup
   * @throws HoldfastError `HF_UNSUPPORTED` if there are any, and the upgrade to format 7 is not finalized
   */
  static async copyFromBackup(
    world: BackupWorld,
    { chain, revision, nowMs }: BackedUpRows,
    heirs: ReadonlyMap<number, number>,
    signal: AbortSignalLike | undefined,
  ): Promise<void> {
    const copies = [...heirs].map(
      ([from, heir]) => [from, new InheritedRecords(world, heir, signal)] as const,
    );
    const use = async (row: StreamedRow): Promise<void> => {
      if (!hasExpired(row.value, nowMs)) for (const [from, copy] of copies) await copy.#add(row, from);
    };
    await rowsAt(world, chain, undefined, revision, use, signal);
    for (const [, copy] of copies) await copy.#flush();
  }

  /**
   * Copies the records that earlier calls have not seen. A transaction has its record in the range of its greatest key, which can belong
   * to any later keyspace.
   *
   * @param latest gives a revision that includes all acknowledged writes. The versions since the first one must be held
   * @throws as {@link copyFromBackup}
   */
  async copyFromCluster(keyspace: number, latest: () => Promise<number>): Promise<void> {
    const [world, signal] = [this.#world, this.#signal];
    const read = new Set<string>();
    // Splits and merges move records, so the ranges that have changed meanwhile are read too.
    for (;;) {
      const ranges = await world.client.cluster.fetchRanges();
      const ids = new Set(
        ranges.filter(({ end }) => (end?.keyspace ?? keyspace) >= keyspace).map(({ id }) => id),
      );
      const sections = listRecordSections(world)
        .map((section) => ({ section, name: `${section.range}/${section.generation}` }))
        .filter(({ section, name }) => ids.has(section.range) && !read.has(name));
      if (sections.length === 0) return this.#flush();
      const revision = await latest();
      await each(sections, RANGES_AT_ONCE, async ({ section, name }) => {
        read.add(name);
        const versions = { after: this.#copiedAt.get(name) ?? 0, revision };
        try {
          for await (const { rows } of exported(world, section, versions, undefined, signal))
            for (const row = new StoredRowsReader(rows); row.next();) await this.#add(row, keyspace);
        } catch (error) {
          if (!hasCode(error, 'HF_COMPACTED') || !isGone(world.client, section.range)) throw error;
        }
        this.#copiedAt.set(name, revision);
      });
    }
  }

  async #add({ key, value }: Pick<StreamedRow, 'key' | 'value'>, keyspace: number): Promise<void> {
    for (const stored of splitJoined(value)) {
      const record = inheritRecord(stored, keyspace, this.#heir);
      if (record === undefined) continue;
      const name = keyText(key);
      while (this.#pendingBytes >= BLOCK_BYTES || this.#pending.has(name)) await this.#flush();
      this.#pending.set(name, { idempotencyKey: copyBytes(key), ...record });
      this.#pendingBytes += key.length + record.stored.length;
    }
  }

  async #flush(): Promise<void> {
    const records = [...this.#pending.values()].sort((a, b) => compareBytes(a.place, b.place));
    this.#pending.clear();
    this.#pendingBytes = 0;
    const parts = this.#world.client.parts(this.#heir) ?? [];
    const byRange = Map.groupBy(records, ({ place }) =>
      parts.findLastIndex(({ start }) => compareBytes(start, place) <= 0),
    );
    await each([...byRange.values()], RANGES_AT_ONCE, (some) => this.#send(some));
  }

  /** @param records in the order of their places */
  async #send(records: readonly InheritedRecord[]): Promise<void> {
    const rows = new StoredRowsBuilder();
    for (const { idempotencyKey, stored } of records.toSorted((a, b) =>
      compareBytes(a.idempotencyKey, b.idempotencyKey),
    ))
      rows.add(idempotencyKey, stored, 1);
    const value = concatBytes([encodeRestoredRowsHeader(RestoreFlag.records), rows.bytes]);
    const operation = { kind: OpKind.restoreRows, keyspace: this.#heir, key: records[0].place, value };
    try {
      await execute(this.#world, operation, this.#signal);
    } catch (error) {
      // The range has been split.
      if (!hasCode(error, 'HF_BATCH_TOO_LARGE') || records.length === 1) throw error;
      await this.#send(records.slice(0, records.length >> 1));
      await this.#send(records.slice(records.length >> 1));
    }
  }
}

/** The record with `heir` in place of the keyspace `from`, and with its place as the first key. Undefined if it has no key there. */
function inheritRecord(
  stored: Uint8Array,
  from: number,
  heir: KeyspaceId,
): Omit<InheritedRecord, 'idempotencyKey'> | undefined {
  const { value, ...head } = readStoredValue(stored);
  const record = readOperationRecord(value.subarray(FINGERPRINT_BYTES));
  const own = record.keys
    .filter(({ keyspace }) => keyspace === from)
    .map((key) => copyTouchedKey({ ...key, keyspace: heir }))
    .sort((a, b) => compareBytes(b.key, a.key));
  if (own.length === 0) return undefined;
  const keys = [...own, ...record.keys.filter(({ keyspace }) => keyspace !== from)];
  const copy = concatBytes([
    value.subarray(0, FINGERPRINT_BYTES),
    encodeOperationRecord({ ...record, keys }),
  ]);
  // The original can be in the same range, which keeps one record for each fingerprint.
  storeU32(copy, 0, (loadU32(copy, 0) ^ from ^ heir) >>> 0);
  return { place: own[0].key, stored: encodeStoredValue({ ...head, value: copy }) };
}
