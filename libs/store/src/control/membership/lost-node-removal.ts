import {
  CLUSTER_IDENTITY_KEY,
  CREDENTIAL_SUSPENSION_KEY,
  encodeMembership,
  encodePlacementRecord,
  INDEX_COUNTER_KEY,
  KEYSPACE_COUNTER_KEY,
  type MemberRecord,
  MEMBERSHIP_KEY,
  PLACEMENT_ORDERS_KEY,
  RANGE_CHANGES_KEY,
  rangeRecordKey,
} from '@holdfast/catalog';
import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import type { CommandBuilder } from '../../log/commands/command-builder.ts';
import { ConditionKind } from '../../log/commands/command.ts';
import { META_RANGE, SYSTEM_KEYSPACE } from '../../range/bootstrap.ts';
import type { AppliedRecovery } from '../../base/identity.ts';
import { MEMBERSHIP_TYPE, type MemberList } from '../../base/member-list.ts';
import type { Service } from '../../base/service.ts';
import type { PlacementRecords } from '../placement/placement-records.ts';
import type { WriteWaiter } from '../../range/proposals.ts';
import type { Ranges } from '../../range/ranges.ts';
import { RANGE_COUNTER_KEY } from '../split/range-ids.ts';

/** How many ids of keyspaces and indexes are skipped, because lost entries of `meta` may have assigned them. */
const SKIPPED_IDS = 1000;

interface Parts {
  readonly memberList: Pick<MemberList, 'membership' | 'revision' | 'isRecoveryPending'>;
  readonly ranges: Pick<Ranges, 'get' | 'wake'>;
  readonly records: Pick<PlacementRecords, 'ranges' | 'isAt'>;
}

/**
 * After an unsafe recovery, the leader of `meta` begins the removal of the lost nodes. From then on it is an ordinary change of
 * members, at whose end every range has its replicas again (ADR 0021).
 */
export class LostNodeRemoval implements Service {
  readonly #recovery: AppliedRecovery | undefined;
  readonly #parts: Parts;
  /** The revision of the membership record that the last proposal replaces. */
  #replaced = 0;

  constructor(recovery: AppliedRecovery | undefined, parts: Parts) {
    this.#recovery = recovery;
    this.#parts = parts;
  }

  tick(): void {
    if (this.#recovery === undefined) return;
    const { lostNodes, rangeIdMax, revision: recoveredAt } = this.#recovery;
    const { memberList, ranges, records } = this.#parts;
    const { membership, revision } = memberList;
    const meta = ranges.get(META_RANGE);
    if (meta?.isLeader !== true || membership === undefined || revision === this.#replaced) return;
    if (!memberList.isRecoveryPending) return;
    if (meta.applied.index < meta.raft.last || !records.isAt(meta.applied.index)) return;
    this.#replaced = revision;
    const waiter: WriteWaiter = {
      applied: () => undefined,
      settled: () => undefined,
      failed: () => {
        this.#replaced = 0;
      },
    };
    let op = 0;
    const next = (): CommandBuilder => meta.mutation(waiter, op++);
    next().increment(SYSTEM_KEYSPACE, RANGE_COUNTER_KEY, rangeIdMax);
    for (const key of [KEYSPACE_COUNTER_KEY, INDEX_COUNTER_KEY])
      next().increment(SYSTEM_KEYSPACE, key, SKIPPED_IDS);
    // Earlier backups can have writes that are lost here, so no increment may continue them.
    next().delete(SYSTEM_KEYSPACE, CLUSTER_IDENTITY_KEY);
    next().put(SYSTEM_KEYSPACE, utf8(CREDENTIAL_SUSPENSION_KEY), MEMBERSHIP_TYPE, utf8('true'), 0);
    // These records can describe states that no surviving replica has reached. The leaders report their ranges again.
    for (const range of records.ranges.keys()) next().delete(SYSTEM_KEYSPACE, rangeRecordKey(range));
    next().put(SYSTEM_KEYSPACE, RANGE_CHANGES_KEY, MEMBERSHIP_TYPE, EMPTY_BYTES, 0);
    next().put(SYSTEM_KEYSPACE, PLACEMENT_ORDERS_KEY, MEMBERSHIP_TYPE, encodePlacementRecord([]), 0);
    // A survivor that was about to leave may have the last copy of a range.
    const nodes = membership.nodes.map((node): MemberRecord => {
      if (lostNodes.includes(node.id)) return { ...node, state: 'leaving' };
      return node.state === 'leaving' ? { ...node, state: 'voter' } : node;
    });
    const record = encodeMembership({ ...membership, nodes, recoveredAt });
    next().put(
      SYSTEM_KEYSPACE,
      MEMBERSHIP_KEY,
      MEMBERSHIP_TYPE,
      record,
      0,
      ConditionKind.revisionEquals,
      revision,
    );
    ranges.wake(meta);
  }
}
