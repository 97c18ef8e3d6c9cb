import { compareBytes, equalBytes, keyText } from '@holdfast/io';
import { ascending, type DottedValues, mergeSeen } from './dotted-values.ts';

/** Most elements that a replica lets clients put into one set. Merged replicas can have more together. */
export const SET_ELEMENTS_MAX = 4096;
/**
 * Most bytes of such a set as JSON.
 *
 * Seven replicas that were apart have no more together than the largest value.
 */
export const SET_BYTES_MAX: number = 128 * 1024;
/** Quotes and a comma. */
const ELEMENT_JSON_BYTES = 3;

export interface SetChange {
  readonly removed: readonly Uint8Array[];
  readonly added: readonly Uint8Array[];
}

/**
 * Removes elements from a set, then adds others. An element is there as long as one of its additions is. A removal ends the
 * additions that this state has, so one at another replica that it has not seen stays: an observed-remove set without records of
 * removals (Bieniusa et al. 2012, "An Optimized Conflict-free Replicated Set").
 *
 * @param revisions one for each added element, ascending; at least one. Each belongs to no other write
 */
export function changeSet(
  state: DottedValues,
  { removed, added }: SetChange,
  revisions: readonly number[],
  places: number,
): DottedValues {
  const changed = new Set([...removed, ...added].map(keyText));
  // An addition can arrive between the moment at which the change gets its revisions and the one at which it is applied.
  const others = state.dots.filter(
    ({ revision, value }) => revision > revisions[0]! || !changed.has(keyText(value)),
  );
  const additions = added.map((value, i) => ({ revision: revisions[i]!, value }));
  return {
    dots: ascending([...others, ...additions]),
    seen: mergeSeen([...state.seen, ...revisions], places),
  };
}

/** The elements in the order of their bytes. */
export function listElements({ dots }: Pick<DottedValues, 'dots'>): readonly Uint8Array[] {
  const sorted = dots.map(({ value }) => value).sort(compareBytes);
  // Replicas that have added the same element apart have an addition each.
  return sorted.filter((element, i) => i === 0 || !equalBytes(element, sorted[i - 1]!));
}

/** Whether a client may leave a set like this. */
export function isSetWithinLimits({ dots }: DottedValues): boolean {
  const bytes = dots.reduce((sum, { value }) => sum + countJsonBytes(value), 0);
  return dots.length <= SET_ELEMENTS_MAX && bytes <= SET_BYTES_MAX;
}

/** An upper bound. */
function countJsonBytes(element: Uint8Array): number {
  let bytes = element.length + ELEMENT_JSON_BYTES;
  for (const byte of element) {
    if (byte < 0x20) bytes += 5;
    else if (byte === 0x22 || byte === 0x5c) bytes++;
  }
  return bytes;
}
