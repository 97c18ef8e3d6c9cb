import { compareBytes, type KeyInterval, overlaps } from '@holdfast/io';

/** The parts of `spans` outside of all `held`. No range reads them, so they can be dropped. */
export function unclaimed(
  spans: readonly KeyInterval[],
  held: readonly KeyInterval[],
): readonly KeyInterval[] {
  return spans.flatMap((span) => held.reduce<readonly KeyInterval[]>(without, [span]));
}

function without(parts: readonly KeyInterval[], hole: KeyInterval): readonly KeyInterval[] {
  return parts.flatMap((part) => {
    if (!overlaps(part, hole)) return [part];
    const rest: KeyInterval[] = [];
    if (compareBytes(part.start, hole.start) < 0) rest.push({ start: part.start, end: hole.start });
    if (compareBytes(hole.end, part.end) < 0) rest.push({ start: hole.end, end: part.end });
    return rest;
  });
}
