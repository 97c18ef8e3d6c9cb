import type { Address } from '@holdfast/io';

const ORDINAL = '{ordinal}';

/** `holdfast-{ordinal}.holdfast-nodes.default.svc:7711`. */
export function isAddressPattern(text: string): boolean {
  return /^[^\s:{}]*\{ordinal\}[^\s:{}]*:\d{1,5}$/.test(text);
}

/** The addresses of the pods of a StatefulSet. A pod keeps its ordinal and its address, whatever node it is. */
export class PodPlaces {
  readonly #before: string;
  readonly #after: string;

  /** @param pattern see {@link isAddressPattern} */
  constructor(pattern: string) {
    const [before = '', after = ''] = pattern.split(ORDINAL);
    this.#before = before;
    this.#after = after;
  }

  getAddress(ordinal: number): Address {
    return `${this.#before}${ordinal}${this.#after}`;
  }

  /** Undefined for nodes that are not pods of this set. */
  parseOrdinal(address: Address): number | undefined {
    if (!address.startsWith(this.#before) || !address.endsWith(this.#after)) return undefined;
    const text = address.slice(this.#before.length, address.length - this.#after.length);
    return /^(0|[1-9]\d{0,2})$/.test(text) ? Number(text) : undefined;
  }
}

/** The ordinal at the end of the name of a pod. */
export function ordinalOfPod(name: string): number {
  return Number(/\d+$/.exec(name)?.[0]);
}
