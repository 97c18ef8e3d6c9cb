/**
 * Points of the engine where a simulator causes rare and legal events (see `Buggify`).
 *
 * - `memtable-full`: a memtable counts as full before the next write.
 * - `segment-full`: a log continues in a new segment although the current one has space, even in the middle of a group.
 */
export const LSM_BUGGIFY_POINTS = ['memtable-full', 'segment-full'] as const;

export type LsmBuggifyPoint = (typeof LSM_BUGGIFY_POINTS)[number];
