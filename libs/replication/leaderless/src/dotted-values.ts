import { loadU16, loadU32, loadU53, storeU16, storeU32, storeU53 } from '@holdfast/io';

/** What one write has left under a key. Its revision belongs to no other write, and names the replica: `revision % places`. */
export interface Dot {
  readonly revision: number;
  readonly value: Uint8Array;
}

/**
 * The remaining values of a key, and the writes that are included or replaced: a dotted version vector set (Almeida et al.
 * 2014, "Scalable and Accurate Causality Tracking for Eventually Consistent Stores"). Merging two of them loses nothing that
 * neither has replaced, in whatever order and however often it happens.
 */
export interface DottedValues {
  /** By ascending revision. */
  readonly dots: readonly Dot[];
  /**
   * For each replica that has written: its latest revision that is included. Ascending. Every earlier write of that replica is
   * in `dots`, or was replaced.
   */
  readonly seen: readonly number[];
  /** By ascending revision; absent when there are none. The functions of this file only encode them: see `retried-values.ts`. */
  readonly retries?: readonly Retry[];
}

/** A value that a retry has written. An earlier attempt may have written it at another replica too, with a lower revision. */
export interface Retry {
  readonly revision: number;
  /** Of the value without its expiry; below 2^53. */
  readonly hash: number;
  /** When the value expires, in milliseconds since 1970; `Number.MAX_SAFE_INTEGER`: never. */
  readonly endsAtMs: number;
}

export const NO_VALUES: DottedValues = { dots: [], seen: [] };

/** The latest write that is included; 0: none. */
export function latestRevision({ seen }: Pick<DottedValues, 'seen'>): number {
  return seen.at(-1) ?? 0;
}

/** Whether the write with this revision is included, or replaced. @param places number of places of replicas */
export function includes({ seen }: Pick<DottedValues, 'seen'>, revision: number, places: number): boolean {
  return revision <= highestSeen(seen, revision % places, places);
}

/** @param places number of places of replicas */
export function mergeDotted(a: DottedValues, b: DottedValues, places: number): DottedValues {
  const dots: Dot[] = [];
  const keep = (dot: Dot, other: DottedValues): void => {
    if (!includes(other, dot.revision, places)) dots.push(dot);
  };
  let [i, j] = [0, 0];
  while (i < a.dots.length || j < b.dots.length) {
    const [own, theirs] = [a.dots[i], b.dots[j]];
    if (theirs === undefined || (own !== undefined && own.revision < theirs.revision)) {
      keep(own!, b);
      i++;
    } else if (own === undefined || theirs.revision < own.revision) {
      keep(theirs, a);
      j++;
    } else {
      dots.push(own);
      i++;
      j++;
    }
  }
  return { dots, seen: mergeSeen([...a.seen, ...b.seen], places) };
}

/**
 * What a replica takes from a message that may be old. It has had all writes up to `horizon`, so those of them that it does not
 * have any more were replaced.
 */
export function withoutReplaced(incoming: DottedValues, own: DottedValues, horizon: number): DottedValues {
  if (incoming.dots.every(({ revision }) => revision > horizon)) return incoming;
  const left = new Set(own.dots.map(({ revision }) => revision));
  const isKept = ({ revision }: Dot): boolean => revision > horizon || left.has(revision);
  return incoming.dots.every(isKept) ? incoming : { ...incoming, dots: incoming.dots.filter(isKept) };
}

/** Replaces everything that the replica has from before `revision`. What others write at the same time stays. */
export function clearDotted(state: DottedValues, revision: number, places: number): DottedValues {
  const dots = state.dots.filter((dot) => dot.revision > revision);
  return { dots, seen: mergeSeen([...state.seen, revision], places) };
}

/** The latest revision of each replica. */
export function mergeSeen(revisions: readonly number[], places: number): readonly number[] {
  const seen = new Map<number, number>();
  for (const revision of revisions) {
    const place = revision % places;
    seen.set(place, Math.max(revision, seen.get(place) ?? 0));
  }
  return [...seen.values()].sort((x, y) => x - y);
}

const HEAD_BYTES = 4;
const DOT_BYTES = 12;
const SEEN_BYTES = 8;
const RETRY_BYTES = 24;

/**
 * Equal states have equal bytes.
 *
 * ```
 * u16 dots | u16 seen | per seen: u64 revision | per dot: u64 revision, u32 length of the value | the values
 *          | per retry, to the end: u64 revision, u64 hash, u64 expiry
 * ```
 */
export function encodeDotted({ dots, seen, retries = [] }: DottedValues): Uint8Array {
  let valueAt = HEAD_BYTES + seen.length * SEEN_BYTES + dots.length * DOT_BYTES;
  const valuesEnd = dots.reduce((length, { value }) => length + value.length, valueAt);
  const bytes = new Uint8Array(valuesEnd + retries.length * RETRY_BYTES);
  storeU16(bytes, 0, dots.length);
  storeU16(bytes, 2, seen.length);
  let at = HEAD_BYTES;
  for (const revision of seen) {
    storeU53(bytes, at, revision);
    at += SEEN_BYTES;
  }
  for (const { revision, value } of dots) {
    storeU53(bytes, at, revision);
    storeU32(bytes, at + 8, value.length);
    bytes.set(value, valueAt);
    at += DOT_BYTES;
    valueAt += value.length;
  }
  for (const [i, { revision, hash, endsAtMs }] of retries.entries()) {
    at = valuesEnd + i * RETRY_BYTES;
    storeU53(bytes, at, revision);
    storeU53(bytes, at + 8, hash);
    storeU53(bytes, at + 16, endsAtMs);
  }
  return bytes;
}

/** Undefined for any other bytes. The values are views. */
export function decodeDotted(bytes: Uint8Array): DottedValues | undefined {
  if (bytes.length < HEAD_BYTES) return undefined;
  const [dotCount, seenCount] = [loadU16(bytes, 0), loadU16(bytes, 2)];
  const dotsAt = HEAD_BYTES + seenCount * SEEN_BYTES;
  let valueAt = dotsAt + dotCount * DOT_BYTES;
  if (valueAt > bytes.length) return undefined;
  const seen = Array.from({ length: seenCount }, (_, i) => loadU53(bytes, HEAD_BYTES + i * SEEN_BYTES));
  const dots: Dot[] = [];
  for (let at = dotsAt; dots.length < dotCount; at += DOT_BYTES) {
    const valueEnd = valueAt + loadU32(bytes, at + 8);
    dots.push({ revision: loadU53(bytes, at), value: bytes.subarray(valueAt, valueEnd) });
    valueAt = valueEnd;
  }
  if (valueAt > bytes.length || (bytes.length - valueAt) % RETRY_BYTES !== 0) return undefined;
  if (dots.some(({ revision }) => Number.isNaN(revision)) || seen.some(Number.isNaN)) return undefined;
  if (valueAt === bytes.length) return { dots, seen };
  const retries: Retry[] = [];
  for (let at = valueAt; at < bytes.length; at += RETRY_BYTES) {
    const retry = {
      revision: loadU53(bytes, at),
      hash: loadU53(bytes, at + 8),
      endsAtMs: loadU53(bytes, at + 16),
    };
    if (Object.values(retry).some(Number.isNaN)) return undefined;
    retries.push(retry);
  }
  return { dots, seen, retries };
}

/** What a reader has seen of a key: its next write replaces exactly that. Never empty, also when that is nothing. */
export function encodeContext({ seen }: Pick<DottedValues, 'seen'>): Uint8Array {
  return encodeDotted({ dots: [], seen });
}

/**
 * The latest revision of each replica that the reader has seen, ascending: the last one is the highest that a client names.
 * Undefined for bytes that are no context.
 */
export function decodeContext(bytes: Uint8Array): readonly number[] | undefined {
  const state = decodeDotted(bytes);
  if (state === undefined || state.dots.length > 0 || state.retries !== undefined) return undefined;
  const { seen } = state;
  return seen.every((revision, i) => i === 0 || revision > seen[i - 1]!) ? seen : undefined;
}

export function ascending(dots: readonly Dot[]): readonly Dot[] {
  return dots.toSorted((a, b) => a.revision - b.revision);
}

function highestSeen(seen: readonly number[], place: number, places: number): number {
  return seen.find((revision) => revision % places === place) ?? 0;
}
