import { assert } from '@holdfast/io';
import type { LogPosition } from '../log/log-recovery.ts';
import { hashKey } from '../table/bloom.ts';
import type { EmptySpans } from '../read/empty-spans.ts';
import type { RangeTombstone } from '../version/range-tombstones.ts';
import type { Arena } from './arena.ts';
import { KeyFilter } from './key-filter.ts';
import { LoadedRecords } from './loaded-records.ts';
import {
  KIND_DELETE_RANGE,
  KIND_MARK,
  KIND_PUT,
  RECORD_HEAD_BYTES,
  recordBytes,
  recordKind,
  recordRevision,
} from './record.ts';
import { type Place, RecordTree } from './record-tree.ts';
import type { WriteBatch } from './write-batch.ts';

const NOWHERE: LogPosition = { segment: 0, offset: 0 };

/** The result of a point read. Each reader reuses one object. */
export class Found {
  revision = 0;
  kind = 0;
  value: Uint8Array = new Uint8Array(0);
  valueStart = 0;
  valueEnd = 0;
  /** Cache frame of the value, or -1. */
  frame = -1;
}

/**
 * The newest writes, sorted, in memory. Records are in an arena in the order of their writing, so the address of a
 * record is its sequence number: a reader that ignores addresses from `top` on sees no later writes.
 */
export class Memtable {
  readonly arena: Arena;
  readonly tree: RecordTree;
  /** Marks set by the batches in this memtable; an empty state removes the mark. */
  readonly marks = new Map<number, Uint8Array>();
  /** In the order of their writing. */
  readonly rangeTombstones: RangeTombstone[] = [];
  loaded: LoadedRecords = new LoadedRecords();
  /** Greatest revision of a put or delete; -1 when there is none. */
  revisionMax = -1;
  /** Increases with every batch. A cursor compares it to detect that its position may have changed. */
  mutations = 0;
  /** Number of views that read it. After the flush, the arena is reused when this is 0. */
  views = 0;
  /** Position in the WAL at or before this memtable's first batch. */
  walFirst: LogPosition = NOWHERE;
  readonly #filter: KeyFilter;
  readonly #place: Place = { leaf: 0, index: 0 };

  constructor(arena: Arena) {
    this.arena = arena;
    this.#filter = new KeyFilter(arena.capacity);
    this.tree = new RecordTree(arena.bytes, arena.words);
  }

  /** Clears everything and keeps the memory. There must be no readers. */
  reset(): void {
    assert(this.views === 0, 'a memtable is recycled after its readers');
    this.arena.reset();
    this.tree.reset(this.arena.bytes, this.arena.words);
    this.#filter.clear();
    this.marks.clear();
    this.rangeTombstones.length = 0;
    this.loaded = new LoadedRecords();
    this.revisionMax = -1;
    this.mutations = 0;
    this.walFirst = NOWHERE;
  }

  /** True when nothing was written, not even a mark. */
  get isEmpty(): boolean {
    return this.mutations === 0;
  }

  /** Bytes of records and tree nodes. The filter always has 1/64 of the arena's size. */
  get bytes(): number {
    return this.arena.top + this.tree.nodeBytes;
  }

  get top(): number {
    return this.arena.top;
  }

  /** Whether the batch fits. Only the arena is checked, because tree nodes are proportional to records. */
  hasSpace(batch: WriteBatch): boolean {
    return batch.byteLength <= this.arena.free;
  }

  /**
   * Adds the whole batch. The caller has checked {@link hasSpace}.
   * @param latestMarks the newest marks of all groups, which are updated.
   * @param emptySpans is notified of every put.
   */
  apply(batch: WriteBatch, latestMarks: Map<number, Uint8Array>, emptySpans?: EmptySpans): void {
    assert(this.hasSpace(batch), 'the batch fits the arena');
    const { words, bytes } = this.arena;
    let address = this.arena.append(batch.encoded());
    const top = this.arena.top;
    if (batch.loaded.count > 0) this.loaded.add(address, batch.loaded);
    while (address < top) {
      const word = address >>> 2;
      const keyLength = words[word]!;
      const valueLength = words[word + 1]!;
      const kind = recordKind(words, word);
      if (kind < KIND_DELETE_RANGE) {
        const revision = recordRevision(words, word);
        if (revision > this.revisionMax) this.revisionMax = revision;
        const start = address + RECORD_HEAD_BYTES;
        this.#filter.add(hashKey(bytes, start, start + keyLength));
        this.tree.insert(address);
        if (kind === KIND_PUT) emptySpans?.put(bytes, start, start + keyLength);
      } else {
        const key = bytes.slice(address + RECORD_HEAD_BYTES, address + RECORD_HEAD_BYTES + keyLength);
        const valueStart = address + RECORD_HEAD_BYTES + keyLength;
        const value = bytes.slice(valueStart, valueStart + valueLength);
        const revision = recordRevision(words, word);
        if (kind === KIND_MARK) this.#mark(revision, value, latestMarks);
        else this.rangeTombstones.push({ start: key, end: value.length === 0 ? undefined : value, revision });
      }
      address += recordBytes(keyLength, valueLength);
    }
    this.mutations++;
  }

  #mark(group: number, state: Uint8Array, latestMarks: Map<number, Uint8Array>): void {
    this.marks.set(group, state);
    if (state.length === 0) latestMarks.delete(group);
    else latestMarks.set(group, state);
  }

  /** False only when no version of the key with this hash (`hashKey`) is here. Cheaper than {@link find}. */
  mayHold(hash: number): boolean {
    return this.#filter.mayHold(hash);
  }

  /**
   * Finds the newest version of `key` at or below `revision` among the records below address `limit`, including
   * tombstones. False when there is none.
   */
  find(key: Uint8Array, revision: number, limit: number, found: Found): boolean {
    const place = this.#place;
    let here = this.tree.seek(place, key, 0, key.length, revision);
    const { words, bytes } = this.arena;
    while (here) {
      const address = this.tree.addressAt(place);
      const word = address >>> 2;
      const keyLength = words[word]!;
      if (keyLength !== key.length) return false;
      const start = address + RECORD_HEAD_BYTES;
      for (let i = keyLength - 1; i >= 0; i--) if (bytes[start + i] !== key[i]) return false;
      if (address < limit) {
        found.revision = recordRevision(words, word);
        found.frame = -1;
        found.kind = recordKind(words, word);
        found.value = bytes;
        found.valueStart = start + keyLength;
        found.valueEnd = start + keyLength + words[word + 1]!;
        return true;
      }
      here = this.tree.next(place);
    }
    return false;
  }
}
