/**
 * Divides a number of places among principals. A principal can have as many places as remain free, so one gets half of
 * them, two get a third each, and some are always left for the next one.
 */
export class FairShares {
  readonly #taken = new Map<string, number>();
  #free: number;

  constructor(places: number) {
    this.#free = places;
  }

  /** Takes one place. Returns false, and takes nothing, when the principal already has its share. */
  take(principal: string): boolean {
    const taken = this.#taken.get(principal) ?? 0;
    if (taken + 1 >= this.#free) return false;
    this.#taken.set(principal, taken + 1);
    this.#free--;
    return true;
  }

  /** Returns a place that the principal has taken. */
  release(principal: string): void {
    const left = (this.#taken.get(principal) ?? 0) - 1;
    if (left > 0) this.#taken.set(principal, left);
    else this.#taken.delete(principal);
    this.#free++;
  }
}
