import { compareBytes, type KeyInterval } from '@holdfast/io';

interface Node<T extends KeyInterval> {
  readonly item: T;
  /** Distinguishes items with the same start. */
  readonly number: number;
  /** Random. Not higher in any child, which keeps the tree balanced. */
  readonly priority: number;
  /** The largest end in this subtree. */
  endMax: Uint8Array;
  left: Node<T> | undefined;
  right: Node<T> | undefined;
}

/**
 * Finds the intervals that contain a key in logarithmic time: a search tree over the starts, in which each node also
 * has the largest end of its subtree (interval tree; Cormen et al., 14.3), balanced as a treap (Seidel and Aragon,
 * 1996). This matters because clients choose the number of intervals and the length of their common prefixes.
 */
export class IntervalIndex<T extends KeyInterval> {
  readonly #numbers = new Map<T, number>();
  #root: Node<T> | undefined;
  #next = 1;
  #random = 1;

  add(item: T): void {
    const number = this.#next++;
    this.#numbers.set(item, number);
    const node = {
      item,
      number,
      priority: this.#draw(),
      endMax: item.end,
      left: undefined,
      right: undefined,
    };
    this.#root = insert(this.#root, node);
  }

  delete(item: T): void {
    const number = this.#numbers.get(item);
    if (number === undefined) return;
    this.#numbers.delete(item);
    this.#root = remove(this.#root, item, number);
  }

  /** Calls `visit` for each interval that contains `key`, in the order of starts. */
  stab(key: Uint8Array, visit: (item: T) => void): void {
    search(this.#root, key, visit);
  }

  /** Xorshift (Marsaglia, 2003). Deterministic: equal intervals result in equal trees. */
  #draw(): number {
    let word = this.#random;
    word ^= word << 13;
    word ^= word >>> 17;
    word ^= word << 5;
    this.#random = word;
    return word;
  }
}

function search<T extends KeyInterval>(
  node: Node<T> | undefined,
  key: Uint8Array,
  visit: (item: T) => void,
): void {
  if (node === undefined || compareBytes(node.endMax, key) <= 0) return;
  search(node.left, key, visit);
  const { item, right } = node;
  // All intervals to the right start after the key, too.
  if (compareBytes(item.start, key) > 0) return;
  if (compareBytes(key, item.end) < 0) visit(item);
  search(right, key, visit);
}

/** Whether the item with this number is before that of the node. */
function isBefore<T extends KeyInterval>({ start }: KeyInterval, number: number, node: Node<T>): boolean {
  const order = compareBytes(start, node.item.start);
  return order < 0 || (order === 0 && number < node.number);
}

function insert<T extends KeyInterval>(root: Node<T> | undefined, node: Node<T>): Node<T> {
  if (root === undefined) return node;
  if (node.priority > root.priority) {
    [node.left, node.right] = split(root, node);
    return measured(node);
  }
  if (isBefore(node.item, node.number, root)) root.left = insert(root.left, node);
  else root.right = insert(root.right, node);
  return measured(root);
}

/** The items before `at`, and the others. */
function split<T extends KeyInterval>(
  root: Node<T> | undefined,
  at: Node<T>,
): [Node<T> | undefined, Node<T> | undefined] {
  if (root === undefined) return [undefined, undefined];
  if (isBefore(at.item, at.number, root)) {
    const [before, behind] = split(root.left, at);
    root.left = behind;
    return [before, measured(root)];
  }
  const [before, behind] = split(root.right, at);
  root.right = before;
  return [measured(root), behind];
}

function remove<T extends KeyInterval>(
  root: Node<T> | undefined,
  item: KeyInterval,
  number: number,
): Node<T> | undefined {
  if (root === undefined) return undefined;
  if (root.number === number) return joined(root.left, root.right);
  if (isBefore(item, number, root)) root.left = remove(root.left, item, number);
  else root.right = remove(root.right, item, number);
  return measured(root);
}

/** Joins two trees. All items of the first are before those of the second. */
function joined<T extends KeyInterval>(
  before: Node<T> | undefined,
  behind: Node<T> | undefined,
): Node<T> | undefined {
  if (before === undefined) return behind;
  if (behind === undefined) return before;
  if (before.priority > behind.priority) {
    before.right = joined(before.right, behind);
    return measured(before);
  }
  behind.left = joined(before, behind.left);
  return measured(behind);
}

function measured<T extends KeyInterval>(node: Node<T>): Node<T> {
  const { item, left, right } = node;
  let endMax = item.end;
  if (left !== undefined) endMax = larger(endMax, left.endMax);
  if (right !== undefined) endMax = larger(endMax, right.endMax);
  node.endMax = endMax;
  return node;
}

function larger(a: Uint8Array, b: Uint8Array): Uint8Array {
  return compareBytes(a, b) >= 0 ? a : b;
}
