/** A restore of one keyspace, which has undone its changes with revisions in `(after, until]` (ADR 0159). */
export interface KeyspaceRestore {
  /** The revision of the restored state; 0 if that is of another keyspace. */
  readonly after: number;
  /** The revision at which the restore took effect. */
  readonly until: number;
  /** True: it has undone all of them, including settings, indexes and the schema. False: only those of some rows. */
  readonly whole: boolean;
  /** The state is from another cluster, and not from the past of this one. */
  readonly foreign?: boolean | undefined;
}

/** A keyspace remembers so many whole restores, and as many others. */
const RESTORES_MAX = 16;

/**
 * Appends a restore to those of a keyspace. Beyond the limit, the oldest whole one is dropped, or the two others that are closest in
 * time are merged: a script that restores many prefixes must not push a rollback out.
 */
export function addRestore(
  restores: readonly KeyspaceRestore[],
  added: KeyspaceRestore,
): readonly KeyspaceRestore[] {
  const all = [...restores, added];
  const alike = all.filter(({ whole }) => whole === added.whole);
  if (alike.length <= RESTORES_MAX) return all;
  if (added.whole) return all.filter((one) => one !== alike[0]);
  const gaps = alike.slice(1).map(({ until }, i) => until - alike[i].until);
  const [first, second] = alike.slice(gaps.indexOf(Math.min(...gaps)));
  return all
    .with(all.indexOf(second), { ...second, after: Math.min(first.after, second.after) })
    .filter((one) => one !== first);
}
