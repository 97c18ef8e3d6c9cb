import type { AbortSignalLike } from '@holdfast/client';
import { DamagedObjectError } from '../objects/damaged-object-error.ts';
import type { Manifest } from '../format/manifest.ts';
import { revisionToMs } from '../format/moment.ts';
import { findManifest, type ManifestSource } from '../format/read-manifests.ts';
import { LOG, parseSegment, type Segment, segmentsPrefix } from '../format/segment-id.ts';
import type { ObjectStore } from '../objects/object-store.ts';
import { listNames } from '../objects/whole-objects.ts';

/** Segments are merged per minute, per quarter of an hour and per four hours, so a restore reads few of them. */
const WINDOWS_MS = [60_000, 15 * 60_000, 4 * 60 * 60_000];
const MERGED_MAX = 64;

/** The segments of a cluster by their start; of those with the same start, the longest comes first. */
export async function listSegments(
  objects: ObjectStore,
  identity: string,
  signal: AbortSignalLike | undefined,
): Promise<readonly Segment[]> {
  return (await listNames(objects, LOG + segmentsPrefix(identity), signal))
    .flatMap((name) => parseSegment(name.slice(LOG.length)) ?? [])
    .sort((a, b) => a.after - b.after || b.revision - a.revision);
}

/** Needs no key. Undefined when the manifest is damaged, or the segment has been merged into another one. */
export async function findSegmentManifest(
  { objects, codec }: Pick<ManifestSource, 'objects' | 'codec'>,
  { id }: Segment,
  signal: AbortSignalLike | undefined,
): Promise<Manifest | undefined> {
  try {
    return await findManifest({ objects, codec }, id, signal);
  } catch (error) {
    if (error instanceof DamagedObjectError) return undefined;
    throw error;
  }
}

/** Leaves out the segments that lie within another one. In the result, both bounds increase. */
export function withoutCovered(segments: readonly Segment[]): readonly Segment[] {
  const needed: Segment[] = [];
  for (const segment of segments) if (segment.revision > (needed.at(-1)?.revision ?? 0)) needed.push(segment);
  return needed;
}

/** The segments that continue the state at `from` without a gap, until one reaches `to`. They may overlap. */
export function continuation(
  segments: readonly Segment[],
  from: number,
  to = Number.POSITIVE_INFINITY,
): readonly Segment[] {
  const chain: Segment[] = [];
  let reached = from;
  for (const segment of withoutCovered(segments)) {
    if (reached >= to || segment.after > reached) break;
    if (segment.revision <= reached) continue;
    chain.push(segment);
    reached = segment.revision;
  }
  return chain;
}

/** The highest revision that the log leads to from the state at `from`. */
export function reach(segments: readonly Segment[], from: number): number {
  return continuation(segments, from).at(-1)?.revision ?? from;
}

/** Adjacent segments that end in the same window of time, which is over. Undefined when there is nothing to merge. */
export function pickMerge(segments: readonly Segment[]): readonly Segment[] | undefined {
  const needed = withoutCovered(segments);
  for (const windowMs of WINDOWS_MS) {
    const findWindow = ({ revision }: Segment): number => Math.floor(revisionToMs(revision) / windowMs);
    const runs: Segment[][] = [];
    for (const segment of needed) {
      const run = runs.at(-1) ?? [];
      const last = run.at(-1);
      const isNext = last?.revision === segment.after && findWindow(last) === findWindow(segment);
      if (isNext && run.length < MERGED_MAX) run.push(segment);
      else runs.push([segment]);
    }
    // The newest first, so that a damaged segment does not hold up the later ones.
    const due = runs.findLast(
      (run) => run.length > 1 && findWindow(run[0]) < findWindow(needed[needed.length - 1]),
    );
    if (due !== undefined) return due;
  }
  return undefined;
}
