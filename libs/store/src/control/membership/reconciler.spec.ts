import {
  cancelChange,
  decodeMembership,
  finishChange,
  type Membership,
  type MemberRecord,
  type PlacementOrder,
} from '@holdfast/catalog';
import { EMPTY_BYTES, nodeId, type RangeId, rangeId } from '@holdfast/io';
import {
  changeConfiguration,
  type ConfChange,
  type ConfState,
  createConfState,
  isJoint,
  LEAVE_JOINT,
} from '@holdfast/raft';
import { describe, expect, it } from 'vitest';
import { COMMAND_VERSION_MAX } from '../../base/format-version.ts';
import { encodeAppliedMark } from '../../range/state/applied-mark.ts';
import { readConfRevision } from '../../range/state/conf-revision.ts';
import type { WriteWaiter } from '../../range/proposals.ts';
import type { Replica } from '../../range/replica.ts';
import { RangeScanner } from '../../range/range-scanner.ts';
import { DATA_KEYS_END, dataKey } from '../../base/tree-keys.ts';
import { Reconciler } from './reconciler.ts';
import { testMark } from '../../../testing/test-mark.ts';

const [META, DATA] = [rangeId(1), rangeId(2)];
const [FIRST, BEHIND_META] = [dataKey(0, EMPTY_BYTES), dataKey(1, EMPTY_BYTES)];
/** A mark behind every entry. */
const DURABLE = encodeAppliedMark(testMark({ index: 1_000_000, term: 1, revision: 1 }));
const nodes = (...ids: number[]) => ids.map(nodeId);

/** A range whose changes are applied as soon as they are proposed, and what all its leaders share of it. */
class Range {
  readonly id: RangeId;
  conf: ConfState;
  confRevision = 0;
  /** Since the last message of each member. */
  silentTicks = 0;
  peerState: 'replicate' | 'snapshot' = 'replicate';
  readonly changes: ConfChange[] = [];

  constructor(id: RangeId, ...voters: number[]) {
    this.id = id;
    this.conf = createConfState(nodes(...voters));
  }

  apply(change: ConfChange): void {
    this.changes.push(change);
    this.conf = changeConfiguration(this.conf, change) as ConfState;
    if (isJoint(this.conf)) this.conf = changeConfiguration(this.conf, LEAVE_JOINT) as ConfState;
    this.confRevision = Math.max(this.confRevision, readConfRevision(change.context));
  }
}

/** One node that has read the record at `revision`, and leads `leads`. */
class Member {
  readonly written: Membership[] = [];
  /** Ranges that get ticks, although they slept. */
  readonly awake = new Set<RangeId>();
  readonly #reconciler: Reconciler;
  readonly memberList: { membership: Membership; revision: number };

  constructor(
    ranges: readonly Range[],
    leads: readonly Range[],
    membership: Membership,
    revision: number,
    order?: PlacementOrder,
  ) {
    this.memberList = { membership, revision };
    const replicas = new Map(
      ranges.map((range) => [range.id, this.#replica(range, leads.includes(range))] as const),
    );
    this.#reconciler = new Reconciler(
      { settings: { electionTicks: 2 }, tree: { durableMark: () => DURABLE, flush: async () => undefined } },
      {
        get: (id) => replicas.get(id),
        values: () => replicas.values(),
        rounds: () => new RangeScanner(replicas, new Set(), ranges.length),
        wake: ({ id }) => void this.awake.add(id),
      },
      this.memberList,
      { getDiskId: () => 0, getAddress: () => undefined, isEncrypted: () => false },
      { ordered: [], orderFor: () => order, haveFollowed: () => false },
      { needsNode: () => false },
    );
  }

  poll(): this {
    for (let tick = 0; tick < 40; tick++) this.#reconciler.tick();
    return this;
  }

  #replica(range: Range, isLeader: boolean): Replica {
    return {
      id: range.id,
      isLeader,
      proposals: { version: COMMAND_VERSION_MAX },
      applier: { confIndex: 0 },
      leadTicks: 100,
      rouse: () => undefined,
      get descriptor() {
        const [start, end] = range.id === META ? [FIRST, BEHIND_META] : [BEHIND_META, DATA_KEYS_END];
        return { start, end, conf: range.conf, confRevision: range.confRevision };
      },
      raft: {
        id: nodeId(1),
        status: () => ({
          peers: nodes(1, 2, 3, 4).map((id) => ({
            id,
            silentTicks: range.silentTicks,
            state: range.peerState,
          })),
        }),
        proposeConfChange: (change: ConfChange) => {
          range.apply(change);
          return { ok: true };
        },
      },
      mutation: (waiter: WriteWaiter) => ({
        put: (...fields: readonly unknown[]) => {
          this.written.push(decodeMembership(fields[3] as Uint8Array));
          waiter.applied(0, 0);
        },
      }),
    } as unknown as Replica;
  }
}

function membershipOf(states: Readonly<Record<number, MemberRecord['state']>>): Membership {
  const records = Object.entries(states).map(([id, state]) => {
    return { id: nodeId(Number(id)), address: `10.0.0.${id}:1`, state, diskId: 7 };
  });
  return { nodes: records, removed: [], ranges: [META, DATA], replicas: 5, formats: COMMAND_VERSION_MAX };
}

const JOINING = membershipOf({ 1: 'voter', 2: 'voter', 3: 'voter', 4: 'joining' });

describe('the reconciler', () => {
  it('removes no vote while the remaining voters wait for snapshots', () => {
    const ranges = [new Range(META, 1, 2, 3, 4), new Range(DATA, 1, 2, 3, 4)];
    const member = new Member(
      ranges,
      [ranges[1]],
      membershipOf({ 1: 'voter', 2: 'voter', 3: 'voter', 4: 'leaving' }),
      5,
    );
    ranges[1].peerState = 'snapshot';
    member.poll();
    expect(ranges[1].conf.voters).toEqual([1, 2, 3, 4]);
    ranges[1].peerState = 'replicate';
    member.poll();
    expect(ranges[1].conf.voters).toEqual([1, 2, 3]);
  });

  it('moves a range by the record, and writes down in the range which one that was', () => {
    const range = new Range(DATA, 1, 2, 3);
    new Member([range], [range], JOINING, 10).poll();
    expect(range.conf).toEqual(createConfState(nodes(1, 2, 3, 4)));
    expect(range.confRevision).toBe(10);
  });

  it('ignores a range that was moved by a later record: it would bring back a removed node', () => {
    for (const id of [META, DATA]) {
      const range = new Range(id, 1, 2, 3);
      const late = new Member([range], [range], JOINING, 10);
      // Another leader knew that the change was taken back, before this one did anything.
      new Member([range], [range], cancelChange(JOINING), 20).poll();
      expect(range.conf).toEqual(createConfState(nodes(1, 2, 3)));
      late.poll();
      expect(range.conf).toEqual(createConfState(nodes(1, 2, 3)));
      // It acts again when it has read the record.
      Object.assign(late.memberList, { membership: JOINING, revision: 30 });
      late.poll();
      expect(range.conf).toEqual(createConfState(nodes(1, 2, 3, 4)));
    }
  });

  it('wakes a range that waits for its members before one of them is removed', () => {
    const range = new Range(DATA, 1, 2, 3, 4);
    range.silentTicks = 100;
    const leaving = membershipOf({ 1: 'voter', 2: 'voter', 3: 'voter', 4: 'leaving' });
    const member = new Member([range], [range], leaving, 10).poll();
    expect(range.changes).toEqual([]);
    expect([...member.awake]).toEqual([DATA]);
    range.silentTicks = 0;
    member.poll();
    expect(range.conf).toEqual(createConfState(nodes(1, 2, 3)));
  });

  it('closes a change when every range has it from its record, also one that need not move', () => {
    const [meta, data] = [new Range(META, 1, 2, 3), new Range(DATA, 1, 2, 3)];
    const cancelled = cancelChange(JOINING);
    const ofMeta = new Member([meta, data], [meta], cancelled, 20).poll();
    // The leader of the other range may still go by the record before, and take 4 in.
    expect(ofMeta.written).toEqual([]);
    new Member([data], [data], JOINING, 10).poll();
    expect(data.conf.voters).toContain(nodeId(4));
    expect(ofMeta.poll().written).toEqual([]);
    new Member([data], [data], cancelled, 20).poll();
    expect([data.conf, data.confRevision]).toEqual([createConfState(nodes(1, 2, 3)), 20]);
    expect(ofMeta.poll().written[0]).toEqual(finishChange(cancelled));
    const before = data.changes.length;
    new Member([data], [data], JOINING, 10).poll();
    expect(data.changes).toHaveLength(before);
  });

  it('confirms a range once, by a change that changes nothing, and only while a change is under way', () => {
    const range = new Range(DATA, 1, 2, 3);
    const member = new Member([range], [range], cancelChange(JOINING), 20).poll().poll();
    expect(range.changes.map(({ steps }) => steps)).toEqual([[{ action: 'add-voter', node: 1 }]]);
    Object.assign(member.memberList, { membership: finishChange(cancelChange(JOINING)), revision: 30 });
    member.poll();
    expect(range.changes).toHaveLength(1);
  });

  it('gives a new node `meta`, although an order from before the last change of members names other voters', () => {
    const meta = new Range(META, 1, 2, 3);
    meta.confRevision = 20;
    const order = { range: META, voters: nodes(1, 2, 5), reason: 'balance', revision: 10 };
    new Member([meta], [meta], { ...JOINING, replicas: 3 }, 30, order).poll();
    expect(meta.conf).toEqual({ ...createConfState(nodes(1, 2, 3)), learners: nodes(4) });
  });
});
