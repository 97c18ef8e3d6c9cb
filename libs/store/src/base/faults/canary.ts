import type { LogCanary, TreeCanary } from '@holdfast/lsm';
import type { RaftCanary } from '@holdfast/raft';

/**
 * Deliberate bugs that prove the simulator can find them; never set in production. Each is read only at the line that
 * it breaks.
 *
 * - `forget-sync`: the node log writes and does not sync.
 * - `truncate-on-middle-damage`: recovery cuts the log at a bad record in the middle.
 * - `directory-not-synced`: files get their names without a sync of the directory.
 * - `hard-state-copy-unread`: recovery reads terms and votes only from the log.
 * - `segment-dropped-early`: a segment of the log is dropped while a group that continues after it is being written.
 * - `replaced-suffix-recovered`: recovery leaves entries in the log that a shorter suffix has replaced.
 * - `stored-commit-trusted`: after a restart, the stored commit index is used although its entries may have been lost.
 * - `snapshot-keeps-records`: a snapshot replaces the keys of a range, but not its internal records.
 * - `apply-past-gap`: the first of several committed entries is skipped.
 * - `snapshot-over-newer-state`: a snapshot is installed even if a newer state is applied.
 * - `duplicate-apply`: a repeated write with the same idempotency key is applied again.
 * - `record-on-leader-only`: only the node that proposed a write remembers its idempotency key.
 * - `expiry-by-wall-clock`: the local wall clock decides what has expired.
 * - `expiry-unrecorded`: a read hides values that have expired only by the time of this node, which a later leader may
 *   not have reached.
 * - `installed-expiry-unseen`: a replica ignores the keys with an expiry in an installed snapshot.
 * - `newer-value-swept`: a sweep removes a key even if it has a newer value.
 * - `checks-ignored`: a transaction is applied although its checks fail.
 * - `own-delete-unseen`: a step of a transaction sees a key that an earlier step has deleted.
 * - `closed-keyspace-taken`: writes to a deleted keyspace are accepted.
 * - `entry-outlives-overwrite`, `entry-outlives-expiry`, `entry-outlives-removal`: index entries stay when their row is
 *   overwritten, expires, or is removed with a range.
 * - `build-misses-writes`: writes to rows that an index build has already read do not change the index.
 * - `index-change-late`: writes use the indexes as they were before the last change.
 * - `closed-over-locks`: a revision counts as complete although a transaction has locked keys below it.
 * - `locks-unseen`: strong reads do not wait for the locks of transactions.
 * - `part-not-prepared`: a transaction is decided before every range has locked its keys.
 * - `lock-dropped`: a range ends the locks of a transaction that is still running.
 * - `decision-forgotten`: the deciding range forgets a decision before the others have carried it out.
 * - `moved-key-taken`: a range accepts writes to keys that a split has given to another one.
 * - `lock-lost-on-split`: the right half of a split does not have the locks of its keys.
 * - `record-lost-on-split`: the right half lacks the idempotency keys of its writes.
 * - `copy-not-maintained`: writes during the preparation of a split change only the index entries of the left half.
 * - `merged-before-its-end`: a range takes over its neighbour on a node that has not applied all of that one's log.
 * - `merge-forgets-records`: a range takes over the rows of its neighbour, but not its idempotency records, expiry times
 *   and index entries.
 * - `merged-range-revived`: a node that restarts has a range again that another one has taken over.
 * - `frozen-range-written`: a range accepts writes after its neighbour may have taken it over.
 * - `claim-removed-unasked`: the claim of a value that a row has left is removed although the row may have the value again.
 * - `claim-taken-over`: the claim of a value counts as void although its row may have the value.
 *
 * - `replica-removed-early`: a replica is removed before its successor has a vote.
 * - `replica-deleted-unasked`: a node deletes a replica without a leader for some seconds, without the consent of the
 *   others.
 *
 * - `shared-place`: the replicas of a leaderless keyspace assign revisions as if they had the same place.
 * - `level-ignored`: one replica is enough for every level.
 * - `settled-without-absent`: deletions are removed although a replica that is away has not had them.
 * - `hint-lost`: nothing is remembered of what a replica has missed.
 * - `context-ignored`: a write replaces nothing, whatever its client has seen.
 * - `removal-clears-set`: with an element, all others are removed, too.
 *
 * Those of the engine: see `TreeCanary`.
 */
export type StoreCanary =
  | PlacementCanary
  | LeaderlessCanary
  | RaftCanary
  | NodeLogCanary
  | ReplicaCanary
  | ClockCanary
  | TreeCanary;

export type NodeLogCanary =
  | LogCanary
  | 'hard-state-copy-unread'
  | 'segment-dropped-early'
  | 'replaced-suffix-recovered';

type PlacementCanary = 'replica-removed-early' | 'replica-deleted-unasked';

type LeaderlessCanary =
  | 'shared-place'
  | 'level-ignored'
  | 'settled-without-absent'
  | 'hint-lost'
  | 'context-ignored'
  | 'removal-clears-set';

export type ClockCanary = 'expiry-by-wall-clock';

export type ReplicaCanary =
  | 'stored-commit-trusted'
  | 'snapshot-keeps-records'
  | 'apply-past-gap'
  | 'snapshot-over-newer-state'
  | 'duplicate-apply'
  | 'record-on-leader-only'
  | 'checks-ignored'
  | 'expiry-unrecorded'
  | 'installed-expiry-unseen'
  | 'newer-value-swept'
  | 'own-delete-unseen'
  | 'closed-keyspace-taken'
  | 'entry-outlives-overwrite'
  | 'entry-outlives-expiry'
  | 'entry-outlives-removal'
  | 'build-misses-writes'
  | 'index-change-late'
  | 'closed-over-locks'
  | 'locks-unseen'
  | 'part-not-prepared'
  | 'lock-dropped'
  | 'decision-forgotten'
  | 'moved-key-taken'
  | 'lock-lost-on-split'
  | 'record-lost-on-split'
  | 'copy-not-maintained'
  | 'merged-before-its-end'
  | 'merge-forgets-records'
  | 'merged-range-revived'
  | 'frozen-range-written'
  | 'claim-removed-unasked'
  | 'claim-taken-over';

const LOG_CANARIES: readonly string[] = [
  'forget-sync',
  'truncate-on-middle-damage',
  'directory-not-synced',
  'hard-state-copy-unread',
  'segment-dropped-early',
  'replaced-suffix-recovered',
] satisfies readonly NodeLogCanary[];
const REPLICA_CANARIES: readonly string[] = [
  'stored-commit-trusted',
  'snapshot-keeps-records',
  'apply-past-gap',
  'snapshot-over-newer-state',
  'duplicate-apply',
  'record-on-leader-only',
  'checks-ignored',
  'expiry-unrecorded',
  'installed-expiry-unseen',
  'newer-value-swept',
  'own-delete-unseen',
  'closed-keyspace-taken',
  'entry-outlives-overwrite',
  'entry-outlives-expiry',
  'entry-outlives-removal',
  'build-misses-writes',
  'index-change-late',
  'closed-over-locks',
  'locks-unseen',
  'part-not-prepared',
  'lock-dropped',
  'decision-forgotten',
  'moved-key-taken',
  'lock-lost-on-split',
  'record-lost-on-split',
  'copy-not-maintained',
  'merged-before-its-end',
  'merge-forgets-records',
  'merged-range-revived',
  'frozen-range-written',
  'claim-removed-unasked',
  'claim-taken-over',
] satisfies readonly ReplicaCanary[];

const LEADERLESS_CANARIES: readonly string[] = [
  'shared-place',
  'level-ignored',
  'settled-without-absent',
  'hint-lost',
  'context-ignored',
  'removal-clears-set',
] satisfies readonly LeaderlessCanary[];

const TREE_CANARIES: readonly string[] = [
  'tombstone-dropped-early',
  'empty-span-kept',
] satisfies readonly TreeCanary[];

/** The canary as an option of the component that it belongs to. */
export function canaryOf(canary: StoreCanary | undefined): {
  readonly log: { readonly canary?: NodeLogCanary };
  readonly replica: { readonly canary?: ReplicaCanary };
  readonly raft: { readonly canary?: RaftCanary };
  readonly clock: { readonly canary?: ClockCanary };
  readonly tree: { readonly canary?: TreeCanary };
} {
  const none = { log: {}, replica: {}, raft: {}, clock: {}, tree: {} };
  if (canary === undefined) return none;
  // `placement` and `eventual` read the settings.
  if (LEADERLESS_CANARIES.includes(canary)) return none;
  if (canary === 'replica-removed-early' || canary === 'replica-deleted-unasked') return none;
  if (canary === 'expiry-by-wall-clock') return { ...none, clock: { canary } };
  if (TREE_CANARIES.includes(canary)) return { ...none, tree: { canary: canary as TreeCanary } };
  if (LOG_CANARIES.includes(canary)) return { ...none, log: { canary: canary as NodeLogCanary } };
  if (REPLICA_CANARIES.includes(canary)) {
    return { ...none, replica: { canary: canary as ReplicaCanary } };
  }
  return { ...none, raft: { canary: canary as RaftCanary } };
}
