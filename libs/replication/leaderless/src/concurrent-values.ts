import { equalBytes } from '@holdfast/io';
import { ascending, type Dot, type DottedValues, mergeSeen } from './dotted-values.ts';

/** Most values that a replica lets clients put under one key. Merged replicas can have more together. */
export const CONCURRENT_VALUES_MAX = 16;
/** Most bytes of all these values, with their content types. */
export const CONCURRENT_BYTES_MAX: number = 256 * 1024;

/**
 * A write that replaces what its client has seen, and nothing else.
 *
 * @param context the latest revision of each replica that the client has seen; empty: the write is concurrent to all others
 * @param value undefined: a deletion
 */
export function writeConcurrent(
  state: DottedValues,
  context: readonly number[],
  revision: number,
  value: Uint8Array | undefined,
  places: number,
): DottedValues {
  const isSeen = (other: number): boolean =>
    context.some((seen) => seen % places === other % places && other <= seen);
  const dots = state.dots.filter((dot) => !isSeen(dot.revision));
  return {
    dots: value === undefined ? dots : ascending([...dots, { revision, value }]),
    seen: mergeSeen([...state.seen, ...context, revision], places),
  };
}

/** Whether a client may leave a key like this. */
export function isWithinLimits({ dots }: DottedValues): boolean {
  const bytes = dots.reduce((sum, { value }) => sum + value.length, 0);
  return dots.length <= CONCURRENT_VALUES_MAX && bytes <= CONCURRENT_BYTES_MAX;
}

/** What two writes of the same value have in common, and when each ends. */
export interface Content {
  readonly bytes: Uint8Array;
  /** Milliseconds since 1970; infinite: never. */
  readonly endsAtMs: number;
}

/**
 * Of equal values, only the one that lasts longest, or else the latest. A client that repeats a write after a lost answer has not
 * written two values.
 */
export function withoutRepeated(
  state: DottedValues,
  readContent: (value: Uint8Array) => Content,
): DottedValues {
  const { dots } = state;
  if (dots.length < 2) return state;
  const contents = dots.map(({ value }) => readContent(value));
  const outlasts = (i: number, j: number): boolean => {
    const [a, b] = [contents[i]!, contents[j]!];
    return a.endsAtMs > b.endsAtMs || (a.endsAtMs === b.endsAtMs && i > j);
  };
  const isLast = (_dot: Dot, i: number): boolean =>
    !contents.some(({ bytes }, other) => outlasts(other, i) && equalBytes(bytes, contents[i]!.bytes));
  return dots.every(isLast) ? state : { ...state, dots: dots.filter(isLast) };
}
