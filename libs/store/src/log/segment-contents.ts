import type { RangeId } from '@holdfast/io';

interface Content {
  /** The highest index of each group. */
  readonly lastIndexes: Map<RangeId, number>;
  savedBytes: number;
}

/** What the segments of a node log contain, so that the log can determine which ones it needs. */
export class SegmentContents {
  readonly #segments = new Map<number, Content>();

  /** Bytes that compression has saved in all segments. */
  get savedBytes(): number {
    let bytes = 0;
    for (const { savedBytes } of this.#segments.values()) bytes += savedBytes;
    return bytes;
  }

  /** The groups with entries in a segment, each with its highest index there. */
  lastIndexes(segment: number): Iterable<readonly [group: RangeId, index: number]> {
    return this.#segments.get(segment)?.lastIndexes ?? [];
  }

  addEntry(segment: number, group: RangeId, index: number): void {
    const { lastIndexes } = this.#of(segment);
    lastIndexes.set(group, Math.max(index, lastIndexes.get(group) ?? 0));
  }

  /** Returns the sum for the segment. */
  addSavedBytes(segment: number, bytes: number): number {
    return (this.#of(segment).savedBytes += bytes);
  }

  /** @param before only in the segments before this one */
  forgetGroup(group: RangeId, before = Number.POSITIVE_INFINITY): void {
    for (const [segment, { lastIndexes }] of this.#segments) if (segment < before) lastIndexes.delete(group);
  }

  forgetSegment(segment: number): void {
    this.#segments.delete(segment);
  }

  #of(segment: number): Content {
    let content = this.#segments.get(segment);
    if (content === undefined) {
      content = { lastIndexes: new Map(), savedBytes: 0 };
      this.#segments.set(segment, content);
    }
    return content;
  }
}
