import { TransientMap } from './transient-map.ts';

/** A `Set` for elements that come and go with requests: see {@link TransientMap}. */
export class TransientSet<T extends {}> {
  readonly #elements = new TransientMap<T, T>();

  get size(): number {
    return this.#elements.size;
  }

  has(element: T): boolean {
    return this.#elements.has(element);
  }

  add(element: T): void {
    this.#elements.set(element, element);
  }

  /** False when it was not in the set. */
  delete(element: T): boolean {
    return this.#elements.delete(element);
  }

  clear(): void {
    this.#elements.clear();
  }

  /** Skips what is deleted meanwhile, and can miss what is added meanwhile. */
  *[Symbol.iterator](): Generator<T, undefined> {
    for (const [element] of this.#elements) yield element;
  }
}
