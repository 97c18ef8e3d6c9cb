import type { Content } from './concurrent-values.ts';
import type { Dot, DottedValues, Retry } from './dotted-values.ts';
import { hashBytes } from './version-hash.ts';

/** A key remembers this many retried values, the latest ones. One change of a set has at most 1,000. */
const RETRIES_MAX = 1024;

/** The record of a value that a retry writes. */
export function readRetry({ revision, value }: Dot, readContent: (value: Uint8Array) => Content): Retry {
  const { bytes, endsAtMs } = readContent(value);
  return {
    revision,
    hash: hashBytes(bytes, 0, bytes.length),
    endsAtMs: Math.min(endsAtMs, Number.MAX_SAFE_INTEGER),
  };
}

/**
 * The state with exactly these retries, and without the values that they supersede: equal ones that were written earlier and
 * expire no later. A retry is remembered after its own value is removed. Otherwise the first attempt, which can be on the disk of
 * one unreachable replica only, would bring the value back.
 *
 * @param retries in any order, also with duplicates
 */
export function withRetries(
  { dots, seen }: DottedValues,
  retries: readonly Retry[],
  readContent: (value: Uint8Array) => Content,
): DottedValues {
  if (retries.length === 0) return { dots, seen };
  const unique = [...new Map(retries.map((retry) => [retry.revision, retry])).values()];
  const byHash = Map.groupBy(unique, ({ hash }) => hash);
  const isKept = (dot: Dot): boolean => {
    const { revision, hash, endsAtMs } = readRetry(dot, readContent);
    return (
      byHash.get(hash)?.some((retry) => retry.revision > revision && retry.endsAtMs >= endsAtMs) !== true
    );
  };
  const latest = unique.sort((a, b) => a.revision - b.revision).slice(-RETRIES_MAX);
  return { dots: dots.filter(isKept), seen, retries: latest };
}
