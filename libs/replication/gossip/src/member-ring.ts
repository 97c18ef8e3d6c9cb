import { type NodeId, type Random, randomInteger } from '@holdfast/io';

/** The other members in random order, for probes in turn and for random choices. */
export class MemberRing {
  readonly #random: Random;
  readonly #nodes: NodeId[] = [];
  #at = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /** At a random position, so that members that add it at the same time do not probe it at the same time. */
  add(node: NodeId): void {
    this.#nodes.push(node);
    this.#swap(this.#nodes.length - 1, randomInteger(this.#random, 0, this.#nodes.length - 1));
  }

  remove(node: NodeId): void {
    this.#nodes.splice(this.#nodes.indexOf(node), 1);
  }

  /**
   * The next member for which `suits` returns true. Each one has its turn before any has its second (SWIM, section
   * 4.3), which bounds the time until a failure is noticed.
   */
  next(suits: (node: NodeId) => boolean): NodeId | undefined {
    for (let tries = this.#nodes.length; tries > 0; tries--) {
      if (this.#at >= this.#nodes.length) this.#shuffle();
      const node = this.#nodes[this.#at++];
      if (suits(node)) return node;
    }
    return undefined;
  }

  /** Up to `count` different random members for which `suits` returns true. */
  pick(count: number, suits: (node: NodeId) => boolean): readonly NodeId[] {
    const picked: NodeId[] = [];
    const { length } = this.#nodes;
    const first = length === 0 ? 0 : randomInteger(this.#random, 0, length - 1);
    // Neighbours in random order are as good as random ones, and are found without a copy of the list.
    for (let i = 0; i < length && picked.length < count; i++) {
      const node = this.#nodes[(first + i) % length];
      if (suits(node)) picked.push(node);
    }
    return picked;
  }

  #shuffle(): void {
    this.#at = 0;
    for (let i = this.#nodes.length - 1; i > 0; i--) this.#swap(i, randomInteger(this.#random, 0, i));
  }

  #swap(a: number, b: number): void {
    [this.#nodes[a], this.#nodes[b]] = [this.#nodes[b], this.#nodes[a]];
  }
}
