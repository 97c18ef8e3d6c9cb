/**
 * Points of the core where a simulator causes rare and legal events (see `Buggify`).
 *
 * - `append-one-entry`: an append message has one entry, however many are due.
 * - `commit-one-entry`: a Ready has one committed entry, however many there are.
 */
export const RAFT_BUGGIFY_POINTS = ['append-one-entry', 'commit-one-entry'] as const;

export type RaftBuggifyPoint = (typeof RAFT_BUGGIFY_POINTS)[number];
