/**
 * Limits what callers without a valid token occupy. When the pool is full, its oldest members are evicted. Refusing new
 * members instead would let an outsider keep everybody else out.
 */
export class EvictingPool<T> {
  readonly #capacity: number;
  readonly #evict: (member: T) => void;
  /** The weight of each member, in the order of their arrival. */
  readonly #weights = new Map<T, number>();
  #total = 0;

  /** @param evict ends a member, which has already left the pool */
  constructor(capacity: number, evict: (member: T) => void) {
    this.#capacity = capacity;
    this.#evict = evict;
  }

  get isFull(): boolean {
    return this.#total >= this.#capacity;
  }

  has(member: T): boolean {
    return this.#weights.has(member);
  }

  /** @param weight in the unit of the capacity */
  add(member: T, weight = 1): void {
    this.#weights.set(member, weight);
    this.#total += weight;
    for (const oldest of this.#weights.keys()) {
      if (this.#total <= this.#capacity) return;
      this.delete(oldest);
      this.#evict(oldest);
    }
  }

  delete(member: T): void {
    this.#total -= this.#weights.get(member) ?? 0;
    this.#weights.delete(member);
  }
}
