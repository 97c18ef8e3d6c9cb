/**
 * In a recovery, the rows and the claims of a unique index can lose different writes. Until it has been rebuilt, it would accept the
 * duplicates of rows without claims, so its keyspace accepts only deletions (ADR 0119). The same holds until all ranges have its schema again.
 */
import {
  awaitsRecovery,
  decodeIndexRecord,
  decodeSchemaRecord,
  INDEX_RECORDS,
  SCHEMA_RECORDS,
  schemaAwaitsRecovery,
} from '@holdfast/catalog';
import type { KeyInterval } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import { hasNext } from '../../base/cursor.ts';
import type { MemberList } from '../../base/member-list.ts';
import { readStoredValue } from '../../base/stored-value.ts';
import { dataKey } from '../../base/tree-keys.ts';
import { SYSTEM_KEYSPACE } from '../../range/bootstrap.ts';

const REFUSAL = 'after the recovery of the cluster, the keyspace accepts only deletions until';

/** The keyspaces whose unique indexes or schemas have not held since a recovery, according to the local replica of `meta`. */
export class RecoveringKeyspaces {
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

  /** After a change of `meta`. It costs nothing once all of them hold again. */
  async read(): Promise<void> {
    if (!this.isOutdated && this.refusals.size === 0) return;
    const { rebuildsBefore } = this.#members;
    const refusals = new Map<number, string>();
    await this.#visit(SCHEMA_RECORDS, (value, revision) => {
      const record = decodeSchemaRecord(value);
      if (record === undefined || !schemaAwaitsRecovery(record, revision, rebuildsBefore)) return;
      const remedy = 'A gateway sends it within a minute, and so does setting it again';
      refusals.set(record.keyspace, `${REFUSAL} all ranges have its schema. ${remedy}`);
    });
    await this.#visit(INDEX_RECORDS, (value, revision) => {
      const record = decodeIndexRecord(value);
      if (record === undefined || !awaitsRecovery(record, revision, rebuildsBefore)) return;
      const remedy =
        record.state === 'failed'
          ? 'Its rebuild has failed: delete one of the rows that holdfast index list names and rebuild it, or delete the index'
          : 'A gateway rebuilds it within a minute, and so does holdfast index rebuild';
      refusals.set(record.keyspace, `${REFUSAL} its unique index ${record.name} holds again. ${remedy}`);
    });
    [this.refusals, this.#readFor] = [refusals, rebuildsBefore];
  }

  async #visit(
    { start, end }: KeyInterval,
    visit: (value: Uint8Array, revision: number) => void,
  ): Promise<void> {
    const cursor = this.#tree.iterator({
      start: dataKey(SYSTEM_KEYSPACE, start),
      end: dataKey(SYSTEM_KEYSPACE, end),
    });
    try {
      while (await hasNext(cursor)) visit(readStoredValue(cursor.value).value, cursor.revision);
    } finally {
      cursor.close();
    }
  }
}
