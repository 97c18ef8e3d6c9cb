import { assert, unreachable } from '@holdfast/io';
import { END, ENTRY, Source, type Status } from '../read/source.ts';
import type { Memtable } from './memtable.ts';
import { KIND_DELETE, KIND_PUT, RECORD_HEAD_BYTES, recordKind, recordRevision } from './record.ts';
import type { Place } from './record-tree.ts';
import { REVISION_MAX } from '../limits.ts';
import type { RecordFilter } from './tree-node.ts';

/** The sources with the records below address `limit` that a reader at `revision` needs: one for tombstones, and one for the rest. */
export function openMemtable(memtable: Memtable, limit: number, revision: number): Source[] {
  return [
    { limit, kind: KIND_DELETE, revision: REVISION_MAX },
    { limit, kind: KIND_PUT, revision },
  ]
    .filter((filter) => memtable.tree.maySelect(filter))
    .map((filter) => new MemtableCursor(memtable, limit, filter));
}

/** Iterates over the records of a memtable below address `limit`, unaffected by concurrent writes. */
export class MemtableCursor extends Source {
  readonly #memtable: Memtable;
  readonly #limit: number;
  readonly #filter: RecordFilter | undefined;
  readonly #place: Place = { leaf: 0, index: 0 };
  #mutations = 0;
  #address = 0;

  /** @param filter default: all versions */
  constructor(memtable: Memtable, limit: number, filter?: RecordFilter) {
    super();
    this.#filter = filter;
    this.isPassive = filter?.kind === KIND_DELETE;
    this.#memtable = memtable;
    this.#limit = limit;
    this.key = memtable.arena.bytes;
    this.value = memtable.arena.bytes;
  }

  override seek(key: Uint8Array, revision: number): Status {
    this.#mutations = this.#memtable.mutations;
    return this.#select(1, this.#memtable.tree.seek(this.#place, key, 0, key.length, revision));
  }

  override seekBefore(key: Uint8Array, revision: number): Status {
    const { tree } = this.#memtable;
    this.#mutations = this.#memtable.mutations;
    const here = tree.seek(this.#place, key, 0, key.length, revision);
    return this.#select(-1, here ? tree.previous(this.#place) : tree.seekLast(this.#place));
  }

  override seekFirst(): Status {
    this.#mutations = this.#memtable.mutations;
    return this.#select(1, this.#memtable.tree.seekFirst(this.#place));
  }

  override seekLast(): Status {
    this.#mutations = this.#memtable.mutations;
    return this.#select(-1, this.#memtable.tree.seekLast(this.#place));
  }

  override next(): Status {
    if (this.#mutations !== this.#memtable.mutations) this.#findAgain();
    return this.#select(1, this.#memtable.tree.next(this.#place));
  }

  override previous(): Status {
    if (this.#mutations !== this.#memtable.mutations) this.#findAgain();
    return this.#select(-1, this.#memtable.tree.previous(this.#place));
  }

  override load(): Promise<void> {
    return unreachable(undefined as never, 'a memtable never blocks');
  }

  override resume(): Status {
    return unreachable(undefined as never, 'a memtable never blocks');
  }

  override close(): void {
    this.#address = 0;
  }

  /** Moves from the current place to the nearest record that the cursor shows. @param here false: there is no record at that place */
  #select(step: 1 | -1, here: boolean): Status {
    const { tree } = this.#memtable;
    const place = this.#place;
    let more = here && (this.#filter === undefined || tree.select(place, step, this.#filter));
    while (more && tree.addressAt(place) >= this.#limit)
      more = step === 1 ? tree.next(place) : tree.previous(place);
    return more ? this.#stand(tree.addressAt(place)) : END;
  }

  #stand(address: number): Status {
    const { words } = this.#memtable.arena;
    const word = address >>> 2;
    this.#address = address;
    this.keyStart = address + RECORD_HEAD_BYTES;
    this.keyEnd = this.keyStart + words[word]!;
    this.revision = recordRevision(words, word);
    this.kind = recordKind(words, word);
    this.valueStart = this.keyEnd;
    this.valueEnd = this.keyEnd + words[word + 1]!;
    return ENTRY;
  }

  /** Records never move in the arena, but their positions in the tree change. */
  #findAgain(): void {
    const { tree, arena } = this.#memtable;
    let here = tree.seek(this.#place, arena.bytes, this.keyStart, this.keyEnd, this.revision);
    while (here && tree.addressAt(this.#place) !== this.#address) here = tree.next(this.#place);
    assert(here, 'a record stays in its memtable');
    this.#mutations = this.#memtable.mutations;
  }
}
