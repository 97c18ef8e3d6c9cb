import { loadU53, storeU53 } from '@holdfast/io';
import { ascending, type Dot, type DottedValues, mergeSeen } from './dotted-values.ts';

/** Greatest amount of a counter, and of the part of each replica, up or down. */
export const COUNTER_MAX: number = 2 ** 52 - 1;

/**
 * The replica of `revision` adds to its part of a counter. Parts of other replicas stay as they are. Undefined: the counter, or
 * the part of this replica, would leave its range.
 */
export function addToCounter(
  state: DottedValues,
  revision: number,
  delta: number,
  places: number,
): DottedValues | undefined {
  const own = state.dots.find((dot) => dot.revision % places === revision % places);
  const part = (own === undefined ? 0 : readAmount(own)) + delta;
  if (Math.abs(part) > COUNTER_MAX || Math.abs(sumCounter(state) + delta) > COUNTER_MAX) return undefined;
  const others = state.dots.filter((dot) => dot !== own);
  return {
    dots: ascending([...others, { revision, value: encodeAmount(part) }]),
    seen: mergeSeen([...state.seen, revision], places),
  };
}

export function sumCounter({ dots }: DottedValues): number {
  return dots.reduce((sum, dot) => sum + readAmount(dot), 0);
}

/** `u64 amount + COUNTER_MAX` */
function encodeAmount(amount: number): Uint8Array {
  const bytes = new Uint8Array(8);
  storeU53(bytes, 0, amount + COUNTER_MAX);
  return bytes;
}

function readAmount({ value }: Dot): number {
  return loadU53(value, 0) - COUNTER_MAX;
}
