/** The label value of everything that has no series of its own. */
export const OTHER_NAMES = 'other';

/**
 * Limits the values of a label that users choose, such as tenants. The first names get series of their own and keep
 * them until the process ends, because a counter must not move between series. All others share one.
 */
export class BoundedNames {
  readonly #max: number;
  readonly #names = new Set<string>();

  /** @param max most names with a series of their own */
  constructor(max: number) {
    this.#max = max;
  }

  /** The value of the label for this name. Call it for the most important names first. */
  getLabel(name: string): string {
    if (this.#names.has(name)) return name;
    if (this.#names.size >= this.#max) return OTHER_NAMES;
    this.#names.add(name);
    return name;
  }
}
