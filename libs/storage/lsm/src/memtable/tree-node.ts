import { recordRevision } from './record.ts';

/**
 * The layout of the nodes of a `RecordTree`, in 32-bit words:
 *
 * ```
 * leaf:   count | skip | next | previous | parent | summary | heads[FANOUT] | addresses[FANOUT] | states[FANOUT]
 * inner:  count | skip |    0 |        0 | parent | summary | heads[FANOUT] | addresses[FANOUT] | children[FANOUT + 1]
 * ```
 *
 * `addresses[i]` of an inner node separates `children[i]` (earlier records) from `children[i + 1]` (this record and later ones).
 * Node 0 of each array is unused: 0 means none.
 *
 * The *state* of a record is its kind plus the address of its *successor*: the record that was the first to supersede it, or 0.
 * A successor never changes, so a reader that ignores later addresses always classifies a record in the same way.
 */
export const FANOUT = 32;
export const COUNT = 0;
export const SKIP = 1;
export const NEXT = 2;
export const PREVIOUS = 3;
export const PARENT = 4;
/** The summary begins with the number of records without a successor, in one word for each kind. */
export const NEWEST = 5;
/** The greatest address of a successor, and the halves of the greatest revision of one. */
const SUCCESSOR_MAX = 7;
const REVISION_LOW = 8;
const REVISION_HIGH = 9;
export const HEADS = 10;
export const ADDRESSES: number = HEADS + FANOUT;
export const CHILDREN: number = ADDRESSES + FANOUT;
export const STATES: number = CHILDREN;
export const LEAF_WORDS: number = STATES + FANOUT;
export const INNER_WORDS: number = CHILDREN + FANOUT + 1;
/** Addresses are multiples of four, which leaves this bit of a state for the kind. */
export const KIND_MASK = 1;

/** Selects records, as if those from the address `limit` on had not been written. */
export interface RecordFilter {
  readonly limit: number;
  /** The newest record of a key is selected if it has this kind. */
  readonly kind: number;
  /** Any other record is selected if its successor has a greater revision. */
  readonly revision: number;
}

/** The revision from which all superseded records below the node are invisible. */
export function supersededAt(nodes: Uint32Array, node: number): number {
  return nodes[node + REVISION_HIGH]! * 2 ** 32 + nodes[node + REVISION_LOW]!;
}

/** False only if the filter selects no record below the node. If it is true for an inner node, it is true for one of its children. */
export function maySelect(
  nodes: Uint32Array,
  node: number,
  { limit, kind, revision }: RecordFilter,
): boolean {
  return (
    nodes[node + NEWEST + kind]! > 0 ||
    nodes[node + SUCCESSOR_MAX]! >= limit ||
    supersededAt(nodes, node) > revision
  );
}

/** Adds the successor of a record below the node to its summary. */
export function addSuccessor(nodes: Uint32Array, node: number, address: number, revision: number): void {
  if (address > nodes[node + SUCCESSOR_MAX]!) nodes[node + SUCCESSOR_MAX] = address;
  if (revision <= supersededAt(nodes, node)) return;
  nodes[node + REVISION_LOW] = revision;
  nodes[node + REVISION_HIGH] = revision / 2 ** 32;
}

/** Computes the summary of a leaf. @param words the arena */
export function summarizeLeaf(leaves: Uint32Array, leaf: number, words: Uint32Array): void {
  leaves.fill(0, leaf + NEWEST, leaf + HEADS);
  for (let i = 0; i < leaves[leaf + COUNT]!; i++) {
    const state = leaves[leaf + STATES + i]!;
    if (state <= KIND_MASK) leaves[leaf + NEWEST + state]++;
    else addSuccessor(leaves, leaf, state - (state & KIND_MASK), recordRevision(words, state >>> 2));
  }
}

/** Computes the summary of an inner node, and makes it the parent of its children. */
export function adoptChildren(inners: Uint32Array, node: number, children: Uint32Array): void {
  inners.fill(0, node + NEWEST, node + HEADS);
  for (let i = 0; i <= inners[node + COUNT]!; i++) {
    const child = inners[node + CHILDREN + i]!;
    children[child + PARENT] = node;
    for (let kind = 0; kind <= KIND_MASK; kind++)
      inners[node + NEWEST + kind] += children[child + NEWEST + kind]!;
    addSuccessor(inners, node, children[child + SUCCESSOR_MAX]!, supersededAt(children, child));
  }
}
