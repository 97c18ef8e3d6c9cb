import { compareBytes, intersection, type KeyInterval } from '@holdfast/io';

/** The parts of spans between two keys. */
export function partsBetween(spans: readonly KeyInterval[], bounds: KeyInterval): readonly KeyInterval[] {
  const parts = spans.map((span) => intersection(span, bounds));
  return parts.filter((part) => compareBytes(part.start, part.end) < 0);
}
