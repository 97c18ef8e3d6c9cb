/**
 * In a recovery, the rows and the claims of a unique index can lose different writes. Until it has been rebuilt, it would accept the
 * duplicates of rows without claims, so its keyspace accepts only deletions (ADR 0119).
 */
import { awaitsRecovery, decodeIndexRecord, INDEX_RECORDS } from '@holdfast/catalog';
import type { Tree } from '@holdfast/lsm';
import { hasNext } from '../../base/cursor.ts';
import type { MemberList } from '../../base/member-list.ts';
import { readStoredValue } from '../../base/stored-value.ts';
import { dataKey } from '../../base/tree-keys.ts';
import { SYSTEM_KEYSPACE } from '../../range/bootstrap.ts';

const RECORDS = {
  start: dataKey(SYSTEM_KEYSPACE, INDEX_RECORDS.start),
  end: dataKey(SYSTEM_KEYSPACE, INDEX_RECORDS.end),
};

/** The keyspaces whose unique indexes have not held since a recovery, according to the local replica of `meta`. */
export class RecoveredIndexes {
  readonly #tree: Pick<Tree, 'iterator'>;
  readonly #members: Pick<MemberList, 'rebuildsBefore'>;
  /** `rebuildsBefore` at the last read. */
  #readFor = 0;
  /** Why a keyspace accepts no values, by its id. */
  refusals: ReadonlyMap<number, string> = new Map();

  constructor(tree: Pick<Tree, 'iterator'>, members: Pick<MemberList, 'rebuildsBefore'>) {
    this.#tree = tree;
    this.#members = members;
  }

  /** The record of the members has changed in a way that needs a {@link read}. */
  get isOutdated(): boolean {
    return this.#readFor !== this.#members.rebuildsBefore;
  }

  /** After a change of `meta`. It costs nothing once all indexes hold again. */
  async read(): Promise<void> {
    if (!this.isOutdated && this.refusals.size === 0) return;
    const { rebuildsBefore } = this.#members;
    const refusals = new Map<number, string>();
    const cursor = this.#tree.iterator(RECORDS);
    try {
      while (await hasNext(cursor)) {
        const record = decodeIndexRecord(readStoredValue(cursor.value).value);
        if (record === undefined || !awaitsRecovery(record, cursor.revision, rebuildsBefore)) continue;
        const remedy =
          record.state === 'failed'
            ? 'Its rebuild has failed: delete one of the rows that holdfast index list names and rebuild it, or delete the index'
            : 'A gateway rebuilds it within a minute, and so does holdfast index rebuild';
        refusals.set(
          record.keyspace,
          `after the recovery of the cluster, the keyspace accepts only deletions until its unique index ${record.name} holds again. ${remedy}`,
        );
      }
    } finally {
      cursor.close();
    }
    [this.refusals, this.#readFor] = [refusals, rebuildsBefore];
  }
}
