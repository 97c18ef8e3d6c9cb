import { assert } from '@holdfast/io';
import { keyHead } from '../read/compare.ts';
import { KIND_PUT, RECORD_HEAD_BYTES, recordKind, recordRevision } from './record.ts';
import {
  ADDRESSES,
  addSuccessor,
  adoptChildren,
  CHILDREN,
  COUNT,
  FANOUT,
  HEADS,
  INNER_WORDS,
  KIND_MASK,
  LEAF_WORDS,
  maySelect,
  NEWEST,
  NEXT,
  PARENT,
  PREVIOUS,
  type RecordFilter,
  SKIP,
  STATES,
  summarizeLeaf,
  supersededAt,
} from './tree-node.ts';

const HEIGHT_MAX = 12;

/** A position between records: `leaf` is a word offset, `index` may equal the leaf's count. */
export interface Place {
  leaf: number;
  index: number;
}

/**
 * An ordered index of the records of an arena: a B+tree in two typed arrays, without heap objects per record.
 *
 * Order: key ascending, revision descending, address descending (later writes first).
 *
 * For each of its records, a node has the arena address and a *head*: four key bytes as a number, taken after the
 * prefix that all keys of the node share ("prefix truncation" and "poor man's normalized keys", Graefe 2011, 3.4 and
 * 3.5). The length of the prefix follows from the separators on both sides of the node, so a search reads the arena
 * only when heads are equal.
 *
 * Each node also has a summary of the records below it, by which a scan skips any number of superseded versions and tombstones in
 * logarithmic time. `tree-node.ts` has the layout.
 */
export class RecordTree {
  #bytes: Uint8Array;
  #words: Uint32Array;
  #leaves: Uint32Array = new Uint32Array(LEAF_WORDS * 40);
  #inners: Uint32Array = new Uint32Array(INNER_WORDS * 16);
  #leavesTop = 0;
  #innersTop = 0;
  #root = 0;
  /** Number of inner levels above the leaves. */
  #height = 0;
  #firstLeaf = 0;
  #lastLeaf = 0;
  #count = 0;
  readonly #neighbor: Place = { leaf: 0, index: 0 };
  /** Of the record that was inserted last. Leaf 0: there is none. */
  readonly #latest: Place = { leaf: 0, index: 0 };

  constructor(bytes: Uint8Array, words: Uint32Array) {
    this.#bytes = bytes;
    this.#words = words;
    this.reset(bytes, words);
  }

  /** Clears the tree and sets its arena. The node memory is kept. */
  reset(bytes: Uint8Array, words: Uint32Array): void {
    this.#bytes = bytes;
    this.#words = words;
    this.#leavesTop = LEAF_WORDS;
    this.#innersTop = INNER_WORDS;
    this.#height = 0;
    this.#count = 0;
    this.#latest.leaf = 0;
    this.#root = this.#newLeaf();
    this.#firstLeaf = this.#root;
    this.#lastLeaf = this.#root;
  }

  get count(): number {
    return this.#count;
  }

  /** Bytes of node memory. */
  get nodeBytes(): number {
    return this.#leaves.byteLength + this.#inners.byteLength;
  }

  /** Adds the record at `address`, which is greater than the address of every record in the tree. */
  insert(address: number): void {
    const word = address >>> 2;
    const start = address + RECORD_HEAD_BYTES;
    const end = start + this.#words[word]!;
    const revision = recordRevision(this.#words, word);
    this.#count++;
    const latest = this.#latest;
    if (this.#leaves[latest.leaf + COUNT]! < FANOUT && this.#followsLatest(start, end, revision)) {
      this.#insertAt(latest.leaf, latest.index + 1, address, start, end);
      return;
    }
    const last = this.#lastLeaf;
    const lastCount = this.#leaves[last + COUNT]!;
    const isLast =
      lastCount > 0 &&
      this.#compare(this.#leaves[last + ADDRESSES + lastCount - 1]!, this.#bytes, start, end, 0, revision) <
        0;
    const leaf = this.#descendToInsert(address, start, end, revision, isLast);
    this.#insertAt(
      leaf,
      this.#lowerBound(this.#leaves, leaf, this.#bytes, start, end, revision),
      address,
      start,
      end,
    );
  }

  /** Moves `place` to the first record at or after (key, revision); false when there is none. */
  seek(place: Place, key: Uint8Array, start: number, end: number, revision: number): boolean {
    const leaf = this.#descend(key, start, end, revision);
    place.leaf = leaf;
    place.index = this.#lowerBound(this.#leaves, leaf, key, start, end, revision);
    if (place.index < this.#leaves[leaf + COUNT]!) return true;
    place.leaf = this.#leaves[leaf + NEXT]!;
    place.index = 0;
    return place.leaf !== 0;
  }

  seekFirst(place: Place): boolean {
    place.leaf = this.#firstLeaf;
    place.index = 0;
    return this.#count > 0;
  }

  seekLast(place: Place): boolean {
    place.leaf = this.#lastLeaf;
    place.index = this.#leaves[this.#lastLeaf + COUNT]! - 1;
    return this.#count > 0;
  }

  next(place: Place): boolean {
    if (++place.index < this.#leaves[place.leaf + COUNT]!) return true;
    place.leaf = this.#leaves[place.leaf + NEXT]!;
    place.index = 0;
    return place.leaf !== 0;
  }

  previous(place: Place): boolean {
    if (--place.index >= 0) return true;
    place.leaf = this.#leaves[place.leaf + PREVIOUS]!;
    if (place.leaf === 0) return false;
    place.index = this.#leaves[place.leaf + COUNT]! - 1;
    return true;
  }

  /** Moves `place` from its record to the nearest selected one in the direction of `step`, which can be the same. False when there is none. */
  select(place: Place, step: 1 | -1, filter: RecordFilter): boolean {
    const nodes = this.#leaves;
    const { limit, kind, revision } = filter;
    for (let { leaf, index } = place; leaf !== 0;) {
      const count = nodes[leaf + COUNT]!;
      const hasHistory = supersededAt(nodes, leaf) > revision;
      for (; index >= 0 && index < count; index += step) {
        const state = nodes[leaf + STATES + index]!;
        const isNewest = state <= KIND_MASK || state >= limit;
        const isSelected = isNewest
          ? (state & KIND_MASK) === kind
          : hasHistory && recordRevision(this.#words, state >>> 2) > revision;
        if (!isSelected || nodes[leaf + ADDRESSES + index]! >= limit) continue;
        place.leaf = leaf;
        place.index = index;
        return true;
      }
      leaf = this.#selectLeaf(leaf, step, filter);
      index = step === 1 ? 0 : nodes[leaf + COUNT]! - 1;
    }
    return false;
  }

  /** False only if the filter selects no record. */
  maySelect(filter: RecordFilter): boolean {
    return maySelect(this.#nodesAt(this.#height), this.#root, filter);
  }

  /** The addresses of all records in order, leaf by leaf, as views. No record may be inserted meanwhile. */
  *leaves(): Generator<Uint32Array, void, void> {
    for (let leaf = this.#firstLeaf; leaf !== 0; leaf = this.#leaves[leaf + NEXT]!) {
      const start = leaf + ADDRESSES;
      yield this.#leaves.subarray(start, start + this.#leaves[leaf + COUNT]!);
    }
  }

  /** For each leaf in order: the address of its first record, the number of its records, and that of its puts without a successor. */
  *summarizeLeaves(): Generator<
    { readonly first: number; readonly entries: number; readonly values: number },
    void,
    void
  > {
    const nodes = this.#leaves;
    for (let leaf = this.#firstLeaf; leaf !== 0 && this.#count > 0; leaf = nodes[leaf + NEXT]!)
      yield {
        first: nodes[leaf + ADDRESSES]!,
        entries: nodes[leaf + COUNT]!,
        values: nodes[leaf + NEWEST + KIND_PUT]!,
      };
  }

  addressAt(place: Place): number {
    return this.#leaves[place.leaf + ADDRESSES + place.index]!;
  }

  /**
   * Whether the key belongs directly behind the latest record, as in a sorted batch. That is a place in the same leaf, because each leaf
   * begins with its separator.
   */
  #followsLatest(start: number, end: number, revision: number): boolean {
    const place = this.#neighbor;
    place.leaf = this.#latest.leaf;
    place.index = this.#latest.index;
    if (place.leaf === 0 || this.#compare(this.addressAt(place), this.#bytes, start, end, 0, revision) >= 0)
      return false;
    return (
      !this.next(place) || this.#compare(this.addressAt(place), this.#bytes, start, end, 0, revision) >= 0
    );
  }

  /** The array with the nodes of a level. Leaves have level 0. */
  #nodesAt(level: number): Uint32Array {
    return level === 0 ? this.#leaves : this.#inners;
  }

  /** The nearest other leaf in the direction of `step` that may have a selected record, or 0. */
  #selectLeaf(leaf: number, step: 1 | -1, filter: RecordFilter): number {
    const inners = this.#inners;
    for (let node = leaf, level = 1; level <= this.#height; level++) {
      const parent = this.#nodesAt(level - 1)[node + PARENT]!;
      let index = 0;
      while (inners[parent + CHILDREN + index] !== node) index++;
      const found = this.#selectBelow(parent, level, index + step, step, filter);
      if (found !== 0) return found;
      node = parent;
    }
    return 0;
  }

  /** Like {@link #selectLeaf}, below the children of an inner node from the index `from` on. */
  #selectBelow(node: number, level: number, from: number, step: 1 | -1, filter: RecordFilter): number {
    const inners = this.#inners;
    for (let i = from; i >= 0 && i <= inners[node + COUNT]!; i += step) {
      const child = inners[node + CHILDREN + i]!;
      if (!maySelect(this.#nodesAt(level - 1), child, filter)) continue;
      return level === 1
        ? child
        : this.#selectBelow(child, level - 1, step === 1 ? 0 : inners[child + COUNT]!, step, filter);
    }
    return 0;
  }

  /** The leaf for (key, revision). */
  #descend(key: Uint8Array, start: number, end: number, revision: number): number {
    let node = this.#root;
    for (let level = this.#height; level > 0; level--) {
      node = this.#inners[node + CHILDREN + this.#lowerBound(this.#inners, node, key, start, end, revision)]!;
    }
    return node;
  }

  /**
   * The leaf for the record, with room for it. Every full node on the path is split before it is entered, so its parent
   * has room for the separator. `isLast`: the record follows all others, and full nodes stay full, so that sequential
   * loads fill nodes completely.
   */
  #descendToInsert(address: number, start: number, end: number, revision: number, isLast: boolean): number {
    if (this.#isFull(this.#root, this.#height === 0)) this.#growRoot();
    let node = this.#root;
    let low = 0;
    let high = 0;
    for (let level = this.#height; level > 0; level--) {
      let child = this.#lowerBound(this.#inners, node, this.#bytes, start, end, revision);
      if (this.#isFull(this.#inners[node + CHILDREN + child]!, level === 1)) {
        this.#splitChild(node, child, level - 1, low, high, isLast ? address : 0);
        const separator = this.#inners[node + ADDRESSES + child]!;
        if (separator === address || this.#compare(separator, this.#bytes, start, end, 0, revision) < 0)
          child++;
      }
      const nodes = this.#inners;
      if (child > 0) low = nodes[node + ADDRESSES + child - 1]!;
      if (child < nodes[node + COUNT]!) high = nodes[node + ADDRESSES + child]!;
      node = nodes[node + CHILDREN + child]!;
    }
    return node;
  }

  #isFull(node: number, isLeaf: boolean): boolean {
    return (isLeaf ? this.#leaves : this.#inners)[node + COUNT] === FANOUT;
  }

  /** Number of records of the node before (key, revision). */
  #lowerBound(
    nodes: Uint32Array,
    node: number,
    key: Uint8Array,
    start: number,
    end: number,
    revision: number,
  ): number {
    const skip = nodes[node + SKIP]!;
    const head = keyHead(key, start + skip, end);
    let low = 0;
    let high = nodes[node + COUNT]!;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const other = nodes[node + HEADS + middle]!;
      if (
        other < head ||
        (other === head &&
          this.#compare(nodes[node + ADDRESSES + middle]!, key, start, end, skip, revision) < 0)
      ) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  /** Compares a record with (key, revision): negative when the record comes first. The first `skip` bytes are equal. */
  #compare(
    address: number,
    key: Uint8Array,
    start: number,
    end: number,
    skip: number,
    revision: number,
  ): number {
    const bytes = this.#bytes;
    const word = address >>> 2;
    const mine = this.#words[word]!;
    const theirs = end - start;
    const length = mine < theirs ? mine : theirs;
    const base = address + RECORD_HEAD_BYTES;
    for (let i = skip; i < length; i++) {
      const difference = bytes[base + i]! - key[start + i]!;
      if (difference !== 0) return difference;
    }
    if (mine !== theirs) return mine - theirs;
    const own = recordRevision(this.#words, word);
    return own === revision ? 0 : own > revision ? -1 : 1;
  }

  #insertAt(leaf: number, index: number, address: number, start: number, end: number): void {
    const nodes = this.#leaves;
    const count = nodes[leaf + COUNT]!;
    const heads = leaf + HEADS;
    const addresses = leaf + ADDRESSES;
    for (let i = count; i > index; i--) {
      nodes[heads + i] = nodes[heads + i - 1]!;
      nodes[addresses + i] = nodes[addresses + i - 1]!;
      nodes[leaf + STATES + i] = nodes[leaf + STATES + i - 1]!;
    }
    this.#setEntry(nodes, leaf, index, address, start, end);
    nodes[leaf + COUNT] = count + 1;
    this.#latest.leaf = leaf;
    this.#latest.index = index;
    const kind = recordKind(this.#words, address >>> 2);
    nodes[leaf + STATES + index] = kind;
    nodes[leaf + NEWEST + kind]++;
    const inners = this.#inners;
    for (let node = nodes[leaf + PARENT]!; node !== 0; node = inners[node + PARENT]!)
      inners[node + NEWEST + kind]++;
    const neighbor = this.#neighbor;
    if (this.#findVersion(leaf, index, -1)) this.#supersede(leaf, index, this.addressAt(neighbor));
    else if (this.#findVersion(leaf, index, 1)) this.#supersede(neighbor.leaf, neighbor.index, address);
  }

  /** Whether the record beside this one has the same key. Its place is then in {@link #neighbor}. */
  #findVersion(leaf: number, index: number, step: 1 | -1): boolean {
    const nodes = this.#leaves;
    const place = this.#neighbor;
    place.leaf = leaf;
    place.index = index;
    if (!(step === 1 ? this.next(place) : this.previous(place))) return false;
    if (place.leaf === leaf && nodes[leaf + HEADS + index] !== nodes[leaf + HEADS + place.index])
      return false;
    const own = nodes[leaf + ADDRESSES + index]!;
    const other = this.addressAt(place);
    const length = this.#words[own >>> 2]!;
    return length === this.#words[other >>> 2] && length === this.#sharedPrefix(own, other);
  }

  /** Gives a record that has had no successor this one. */
  #supersede(leaf: number, index: number, successor: number): void {
    const kind = this.#leaves[leaf + STATES + index]!;
    assert(kind <= KIND_MASK, 'a record has one successor');
    this.#leaves[leaf + STATES + index] = successor + kind;
    const revision = recordRevision(this.#words, successor >>> 2);
    for (
      let nodes = this.#leaves, node = leaf;
      node !== 0;
      node = nodes[node + PARENT]!, nodes = this.#inners
    ) {
      nodes[node + NEWEST + kind]--;
      addSuccessor(nodes, node, successor, revision);
    }
  }

  #setEntry(
    nodes: Uint32Array,
    node: number,
    index: number,
    address: number,
    start: number,
    end: number,
  ): void {
    nodes[node + HEADS + index] = keyHead(this.#bytes, start + nodes[node + SKIP]!, end);
    nodes[node + ADDRESSES + index] = address;
  }

  /**
   * Splits the full node of `level` at `index` of `parent`, which has room. `low` and `high` are the separators around the parent
   * (0: none). `last` is the address of a record that follows all others, or 0.
   */
  #splitChild(parent: number, index: number, level: number, low: number, high: number, last: number): void {
    const isLeaf = level === 0;
    const left = this.#inners[parent + CHILDREN + index]!;
    const right = isLeaf ? this.#newLeaf() : this.#newInner();
    const separator = isLeaf ? this.#splitLeaf(left, right, last) : this.#splitInner(left, right, last);
    const nodes = this.#inners;
    const count = nodes[parent + COUNT]!;
    const lowest = index > 0 ? nodes[parent + ADDRESSES + index - 1]! : low;
    const highest = index < count ? nodes[parent + ADDRESSES + index]! : high;
    for (let i = count; i > index; i--) {
      nodes[parent + HEADS + i] = nodes[parent + HEADS + i - 1]!;
      nodes[parent + ADDRESSES + i] = nodes[parent + ADDRESSES + i - 1]!;
      nodes[parent + CHILDREN + i + 1] = nodes[parent + CHILDREN + i]!;
    }
    const start = separator + RECORD_HEAD_BYTES;
    this.#setEntry(nodes, parent, index, separator, start, start + this.#words[separator >>> 2]!);
    nodes[parent + CHILDREN + index + 1] = right;
    nodes[parent + COUNT] = count + 1;
    const children = this.#nodesAt(level);
    children[right + PARENT] = parent;
    for (const half of [left, right]) {
      if (isLeaf) summarizeLeaf(children, half, this.#words);
      else adoptChildren(children, half, this.#nodesAt(level - 1));
    }
    this.#fence(children, left, lowest, separator);
    this.#fence(children, right, separator, highest);
  }

  /** Moves the upper half to `right`, or nothing when the split makes room at the end. Returns the separator. */
  #splitLeaf(left: number, right: number, last: number): number {
    const nodes = this.#leaves;
    const keep = last === 0 ? FANOUT / 2 : FANOUT;
    for (let i = keep; i < FANOUT; i++) {
      nodes[right + ADDRESSES + i - keep] = nodes[left + ADDRESSES + i]!;
      nodes[right + STATES + i - keep] = nodes[left + STATES + i]!;
    }
    nodes[right + COUNT] = FANOUT - keep;
    nodes[left + COUNT] = keep;
    const next = nodes[left + NEXT]!;
    nodes[right + PREVIOUS] = left;
    nodes[right + NEXT] = next;
    nodes[left + NEXT] = right;
    if (next === 0) this.#lastLeaf = right;
    else nodes[next + PREVIOUS] = right;
    return last === 0 ? nodes[right + ADDRESSES]! : last;
  }

  /** Splits an inner node. The separator in the middle moves up. */
  #splitInner(left: number, right: number, last: number): number {
    const nodes = this.#inners;
    const keep = last === 0 ? FANOUT / 2 : FANOUT - 1;
    for (let i = keep + 1; i < FANOUT; i++) {
      nodes[right + ADDRESSES + i - keep - 1] = nodes[left + ADDRESSES + i]!;
    }
    for (let i = keep + 1; i <= FANOUT; i++) {
      nodes[right + CHILDREN + i - keep - 1] = nodes[left + CHILDREN + i]!;
    }
    nodes[right + COUNT] = FANOUT - keep - 1;
    nodes[left + COUNT] = keep;
    return nodes[left + ADDRESSES + keep]!;
  }

  /** Adds an empty inner node above the root. The caller then splits the old root. */
  #growRoot(): void {
    assert(this.#height < HEIGHT_MAX, 'a tree of 2^32 records is lower than this');
    const root = this.#newInner();
    this.#inners[root + CHILDREN] = this.#root;
    adoptChildren(this.#inners, root, this.#nodesAt(this.#height));
    this.#root = root;
    this.#height++;
  }

  /** Recomputes the shared prefix and the heads of a node between two separators. */
  #fence(nodes: Uint32Array, node: number, low: number, high: number): void {
    const skip = low === 0 || high === 0 ? 0 : this.#sharedPrefix(low, high);
    nodes[node + SKIP] = skip;
    const count = nodes[node + COUNT]!;
    for (let i = 0; i < count; i++) {
      const address = nodes[node + ADDRESSES + i]!;
      const start = address + RECORD_HEAD_BYTES;
      nodes[node + HEADS + i] = keyHead(this.#bytes, start + skip, start + this.#words[address >>> 2]!);
    }
  }

  #sharedPrefix(a: number, b: number): number {
    const bytes = this.#bytes;
    const length = Math.min(this.#words[a >>> 2]!, this.#words[b >>> 2]!);
    let shared = 0;
    while (
      shared < length &&
      bytes[a + RECORD_HEAD_BYTES + shared] === bytes[b + RECORD_HEAD_BYTES + shared]
    ) {
      shared++;
    }
    return shared;
  }

  #newLeaf(): number {
    const leaf = this.#leavesTop;
    this.#leavesTop += LEAF_WORDS;
    if (this.#leavesTop > this.#leaves.length) this.#leaves = grown(this.#leaves);
    this.#leaves.fill(0, leaf, leaf + HEADS);
    return leaf;
  }

  #newInner(): number {
    const node = this.#innersTop;
    this.#innersTop += INNER_WORDS;
    if (this.#innersTop > this.#inners.length) this.#inners = grown(this.#inners);
    this.#inners.fill(0, node, node + HEADS);
    return node;
  }
}

function grown(nodes: Uint32Array): Uint32Array {
  const twice = new Uint32Array(nodes.length * 2);
  twice.set(nodes);
  return twice;
}
