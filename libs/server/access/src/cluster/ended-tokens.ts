/** Most ids in one set. */
const IDS_MAX = 100_000;

/**
 * Tokens whose end this process has seen, by id, so that an outdated replica cannot bring them back. The oldest is forgotten first.
 */
export class EndedTokens<T> {
  readonly #ends = new Map<string, T>();

  get(id: string): T | undefined {
    return this.#ends.get(id);
  }

  set(id: string, end: T): void {
    this.#ends.set(id, end);
    if (this.#ends.size <= IDS_MAX) return;
    const [oldest] = this.#ends.keys();
    this.#ends.delete(oldest);
  }
}
