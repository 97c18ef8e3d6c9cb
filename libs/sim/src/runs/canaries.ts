import type { WorldName } from './worlds.ts';

/** A planted bug, the world whose seeds must find it, and the most seeds that this may take. */
export interface Canary {
  readonly name: string;
  readonly world: WorldName;
  readonly seedsMax: number;
}

/** A seed of the core alone takes a hundredth of the time of a whole cluster. */
const SEEDS_MAX: Readonly<Record<WorldName, number>> = {
  model: 100,
  cluster: 200,
  leaderless: 200,
  raft: 1_000,
};

const canary = (name: string, world: WorldName): Canary => ({ name, world, seedsMax: SEEDS_MAX[world] });

export const CANARIES: readonly Canary[] = [
  canary('forget-sync', 'cluster'),
  canary('vote-not-persisted', 'cluster'),
  canary('read-without-quorum', 'cluster'),
  canary('truncate-on-middle-damage', 'cluster'),
  canary('directory-not-synced', 'cluster'),
  canary('hard-state-copy-unread', 'cluster'),
  canary('apply-past-gap', 'cluster'),
  canary('snapshot-over-newer-state', 'cluster'),
  canary('duplicate-apply', 'cluster'),
  canary('record-on-leader-only', 'cluster'),
  canary('expiry-by-wall-clock', 'cluster'),
  canary('expiry-unrecorded', 'cluster'),
  canary('installed-expiry-unseen', 'cluster'),
  canary('newer-value-swept', 'cluster'),
  canary('checks-ignored', 'cluster'),
  canary('replaced-entries-vouched', 'cluster'),
  canary('vote-by-term-alone', 'cluster'),
  canary('segment-dropped-early', 'cluster'),
  canary('replaced-suffix-recovered', 'cluster'),
  // It needs a write that is torn between two particular records.
  { ...canary('stored-commit-trusted', 'cluster'), seedsMax: 1_000 },
  canary('snapshot-keeps-records', 'cluster'),
  canary('own-delete-unseen', 'cluster'),
  canary('tombstone-dropped-early', 'cluster'),
  canary('empty-span-kept', 'cluster'),
  canary('closed-keyspace-taken', 'cluster'),
  canary('entry-outlives-overwrite', 'cluster'),
  canary('entry-outlives-expiry', 'cluster'),
  canary('entry-outlives-removal', 'cluster'),
  canary('build-misses-writes', 'cluster'),
  canary('index-change-late', 'cluster'),
  canary('closed-over-locks', 'cluster'),
  canary('locks-unseen', 'cluster'),
  canary('part-not-prepared', 'cluster'),
  canary('lock-dropped', 'cluster'),
  canary('replica-removed-early', 'cluster'),
  canary('replica-deleted-unasked', 'cluster'),
  canary('decision-forgotten', 'cluster'),
  canary('merge-forgets-records', 'cluster'),
  canary('moved-key-taken', 'cluster'),
  canary('lock-lost-on-split', 'cluster'),
  canary('record-lost-on-split', 'cluster'),
  canary('copy-not-maintained', 'cluster'),
  canary('merged-range-revived', 'cluster'),
  canary('merged-before-its-end', 'cluster'),
  canary('frozen-range-written', 'cluster'),
  canary('claim-removed-unasked', 'cluster'),
  canary('claim-taken-over', 'cluster'),
  canary('shared-place', 'leaderless'),
  canary('level-ignored', 'leaderless'),
  canary('settled-without-absent', 'leaderless'),
  canary('hint-lost', 'leaderless'),
  canary('context-ignored', 'leaderless'),
  canary('removal-clears-set', 'leaderless'),
  canary('vote-not-persisted', 'raft'),
  canary('term-not-persisted', 'raft'),
  canary('read-without-quorum', 'raft'),
  canary('late-read-index', 'raft'),
  canary('old-term-commit', 'raft'),
  canary('conf-change-without-own-term-commit', 'raft'),
  canary('learner-in-quorum', 'raft'),
  canary('lease-over-clock-jump', 'raft'),
  canary('removed-node-votes', 'raft'),
  canary('replaced-entries-vouched', 'raft'),
];
