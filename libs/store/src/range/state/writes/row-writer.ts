import { EMPTY_BYTES, type RangeId, Slab } from '@holdfast/io';
import type { Tree, WriteBatch } from '@holdfast/lsm';
import type { Pacing } from '@holdfast/expression';
import { ChangeKind, type StoredRowsReader } from '@holdfast/wire';
import type { CommandOverlay, LiveVersion } from './command-overlay.ts';
import { encodeIdempotencyRecord, writtenKeysIn } from './idempotency-record.ts';
import type { MutationOutcome } from './outcome.ts';
import { readExpiry } from '../../../base/stored-value.ts';
import type { IdempotencyKey, AtomicMutation } from './atomic-mutation.ts';
import { EntryWriter } from '../indexes/entry-writer.ts';
import { LocalKeyCopier } from '../split/local-key-copier.ts';
import {
  briefDataKey,
  decodeKeyspaceId,
  encodeExpiryKey,
  encodeRecordKey,
  encodeSessionKey,
  isDataKey,
} from '../../../base/tree-keys.ts';
import { UniqueRows } from '../unique/unique-rows.ts';
import type { ChangeListener } from '../change-listener.ts';
import type { RangeDescriptor } from '../descriptor.ts';
import { ExpiryBound } from '../expiry-bound.ts';

/**
 * Adds versions of keys to the batch of the current command, together with everything that they owe: entries of
 * indexes, expiry times, and changes for watches.
 */
export class RowWriter {
  readonly batch: WriteBatch;
  readonly entries: EntryWriter;
  /** For the expiry sweep. */
  readonly expiry = new ExpiryBound();
  /** Receives every change while there are watches. */
  listener: ChangeListener | undefined;
  readonly #range: RangeId;
  readonly #pacing: Pacing;
  /** Memory for idempotency records until the command is applied. */
  readonly #records = new Slab();
  /** Set while a split is prepared. */
  #right: LocalKeyCopier | undefined;
  #unique: UniqueRows | undefined;

  constructor(tree: Tree, range: RangeId, batch: WriteBatch, pacing: Pacing) {
    this.#pacing = pacing;
    this.#range = range;
    this.batch = batch;
    this.entries = new EntryWriter(tree, range, pacing);
  }

  get right(): LocalKeyCopier | undefined {
    return this.#right;
  }

  /** Undefined when no index of the range is unique. */
  get unique(): UniqueRows | undefined {
    return this.#unique;
  }

  /** @param before the indexes of the descriptor until now; undefined: there was none */
  follow(descriptor: RangeDescriptor, before: RangeDescriptor['indexes'] | undefined): void {
    const { splitting, indexes, origins } = descriptor;
    if (splitting !== this.#right?.splitting || indexes !== before) {
      this.#right = splitting === undefined ? undefined : new LocalKeyCopier(descriptor, splitting);
      this.entries.right = this.#right;
    }
    if (indexes === before) return;
    this.#unique = UniqueRows.of(indexes, this.#pacing);
    this.entries.unique = this.#unique;
    this.entries.follow(indexes, origins);
  }

  /**
   * Writes a version of a key.
   *
   * @param value undefined: deletes
   * @param replaced what the key has until now, even if that has expired; undefined: not known
   */
  write(
    key: Uint8Array,
    value: Uint8Array | undefined,
    revision: number,
    overlay: CommandOverlay | undefined,
    kind: ChangeKind = value === undefined ? ChangeKind.delete : ChangeKind.put,
    replaced?: LiveVersion,
  ): void {
    overlay?.write(key, revision, value);
    this.entries.changed(key, value, revision, replaced);
    if (this.listener !== undefined && isDataKey(key)) this.listener.changed(kind, key, revision, value);
    if (value === undefined) {
      this.batch.delete(key, revision);
      return;
    }
    this.#put(key, value, revision);
  }

  /** As {@link write}, for the current row of a block. @param prefix the first tree key of its keyspace */
  writeStored(prefix: Uint8Array, row: StoredRowsReader, revision: number, replaced?: LiveVersion): void {
    const keyspace = decodeKeyspaceId(prefix);
    if (this.listener === undefined && row.isValue && !row.expires && !this.entries.isIndexed(keyspace))
      return this.batch.putRow(prefix, row.content, row.keyBytes, revision);
    const value = row.isValue ? row.value : undefined;
    this.write(briefDataKey(keyspace, row.key), value, revision, undefined, undefined, replaced);
  }

  /** Records the outcome of a mutation for repetitions of its request. */
  record(
    unit: AtomicMutation,
    idempotencyKey: IdempotencyKey,
    outcome: MutationOutcome,
    overlay: CommandOverlay,
  ): void {
    const record = encodeIdempotencyRecord(unit, idempotencyKey, outcome, this.#records);
    this.putRecord(idempotencyKey.key, record, unit.revision, overlay);
  }

  /** Replaces what the range has under an idempotency key. */
  putRecord(idempotencyKey: Uint8Array, record: Uint8Array, revision: number, overlay: CommandOverlay): void {
    this.write(encodeRecordKey(this.#range, idempotencyKey), record, revision, overlay);
    this.#right?.recorded(idempotencyKey, writtenKeysIn(record).flat(), record, revision, this.batch);
  }

  /** Writes the record of a client session. */
  recordSession(session: Uint8Array, record: Uint8Array, revision: number, overlay: CommandOverlay): void {
    this.write(encodeSessionKey(this.#range, session), record, revision, overlay);
    this.#right?.sessionChanged(session, record, revision, this.batch);
  }

  #put(key: Uint8Array, value: Uint8Array, revision: number): void {
    this.batch.put(key, revision, value);
    const dueMs = readExpiry(value);
    if (dueMs === 0) return;
    this.batch.put(encodeExpiryKey(this.#range, dueMs, key), revision, EMPTY_BYTES);
    this.expiry.lower(dueMs);
    if (this.#right !== undefined && isDataKey(key)) {
      this.#right.rowExpires(key, dueMs, revision, this.batch);
    }
  }
}
