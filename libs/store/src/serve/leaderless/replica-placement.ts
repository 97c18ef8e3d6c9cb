import {
  decodeKeyspaceRecord,
  encodeKeyspaceRecord,
  KEYSPACE_CHANGES_KEY,
  keyspaceRecordKey,
  type LeaderlessReplication,
  type Membership,
  releaseReplicas,
  replaceReplicas,
  servingReplicas,
  stayingReplicas,
} from '@holdfast/catalog';
import { EMPTY_BYTES, type KeyspaceId, type NodeId, utf8 } from '@holdfast/io';
import { LeaderlessKind } from '@holdfast/wire';
import { ConditionKind } from '../../log/commands/command.ts';
import { readStoredValue } from '../../base/stored-value.ts';
import { META_RANGE, SYSTEM_KEYSPACE } from '../../range/bootstrap.ts';
import { type Catalog, keyspaceKey } from '../../control/membership/catalog.ts';
import type { MemberList } from '../../base/member-list.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { WriteWaiter } from '../../range/proposals.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { ReplicaDecommission } from './replica-decommission.ts';
import type { OpenKeyspaces } from './open-keyspaces.ts';
import type { ReplicaRequests } from './replica-requests.ts';

/** How often the members are checked, in milliseconds. */
const POLL_INTERVAL_MS = 250;
/** A leaving node that has not responded for this long is removed without a handover. Milliseconds. */
const GIVE_UP_MS = 15_000;
const JSON_TYPE = utf8('application/json');

type PlacementContext = Pick<NodeContext, 'clock' | 'tree' | 'self'>;

interface Parts {
  readonly ranges: Pick<Ranges, 'get' | 'wake'>;
  readonly memberList: Pick<MemberList, 'membership'>;
  readonly catalog: Pick<Catalog, 'leaderless' | 'keyspaceName'>;
  readonly requests: Pick<ReplicaRequests, 'send' | 'canReach'>;
  readonly keyspaces: Pick<OpenKeyspaces, 'get'>;
  readonly handovers: Pick<ReplicaDecommission, 'poll'>;
}

/**
 * Moves leaderless keyspaces off nodes that leave the cluster, and gives them more nodes where the factor requires them. The
 * leader of `meta` does this, and the removal of a node waits for it. A node that is only away keeps its place: it may have taken
 * writes that no other one has.
 */
export class ReplicaPlacement {
  readonly #context: PlacementContext;
  readonly #parts: Parts;
  /** Since when each leaving node has not answered this leader, in monotonic milliseconds. */
  readonly #silentSinceMs = new Map<NodeId, number>();
  #pollMs = 0;
  #isBusy = false;

  constructor(context: PlacementContext, parts: Parts) {
    this.#context = context;
    this.#parts = parts;
  }

  tick(): void {
    const { memberList, ranges, catalog } = this.#parts;
    const nowMs = this.#context.clock.monotonicMs();
    const { membership } = memberList;
    if (this.#isBusy || nowMs - this.#pollMs < POLL_INTERVAL_MS || membership === undefined) return;
    this.#pollMs = nowMs;
    const isLeader = ranges.get(META_RANGE)?.isLeader === true;
    if (!isLeader || !membership.nodes.some(({ state }) => state === 'leaving')) this.#silentSinceMs.clear();
    if (!isLeader || catalog.leaderless.size === 0) return;
    this.#isBusy = true;
    const steps = Array.from(catalog.leaderless, ([id, replication]) =>
      this.#step(id, replication, membership),
    );
    // What fails now is tried again.
    void Promise.allSettled(steps).then(() => (this.#isBusy = false));
  }

  async #step(id: KeyspaceId, replication: LeaderlessReplication, membership: Membership): Promise<void> {
    let next = this.#replaced(replication, membership);
    if (next === replication) next = await this.#released(id, replication, membership);
    const name = this.#parts.catalog.keyspaceName(id);
    if (next !== replication && name !== undefined) await this.#record(name, id, replication, next);
  }

  #replaced(replication: LeaderlessReplication, { nodes }: Membership): LeaderlessReplication {
    const states = new Map(nodes.map(({ id, state }) => [id, state]));
    const isRemoved = (node: NodeId): boolean => !states.has(node);
    const isLeaving = (node: NodeId): boolean => states.get(node) === 'leaving';
    const isHandover = servingReplicas(replication).some(({ node }) => isLeaving(node));
    const isOrphaned = stayingReplicas(replication).every(({ node }) => isRemoved(node) || isLeaving(node));
    const spare = nodes
      .filter(({ state }) => state === 'voter' || (state === 'joining' && isHandover))
      // Writes depend on a successor at once, so it has to be running.
      .filter(({ id }) => id === this.#context.self.nodeId || this.#parts.requests.canReach(id));
    const undrained = spare.filter(({ drained }) => drained !== true);
    const chosen = undrained.length === 0 && isOrphaned ? spare : undrained;
    return replaceReplicas(replication, { isRemoved, isLeaving, spare: chosen.map(({ id }) => id) });
  }

  /** The record without the leaving replicas, once all of them have handed over; or without those that are given up. */
  async #released(
    id: KeyspaceId,
    replication: LeaderlessReplication,
    { nodes }: Membership,
  ): Promise<LeaderlessReplication> {
    const leaving = replication.replicas.flatMap(({ node, role }) => (role === 'leaving' ? [node] : []));
    if (leaving.length === 0) return replication;
    const answers = await Promise.all(leaving.map((node) => this.#poll(node, id)));
    if (answers.every((answer) => answer === 'done')) return releaseReplicas(replication, leaving);
    const lost = leaving.filter((_, i) => answers[i] === 'lost');
    if (lost.length === 0) return replication;
    const next = releaseReplicas(replication, lost);
    // Nodes that have never connected have no data.
    const isEmpty = lost.every((node) => nodes.some((member) => member.id === node && member.diskId === 0));
    if (isEmpty) return servingReplicas(next).length > 0 ? next : replication;
    // The last complete copy is never given up.
    const others = servingReplicas(replication).filter(({ node }) => !lost.includes(node));
    const copies = await Promise.all(others.map(({ node }) => this.#isComplete(node, id)));
    return copies.includes(true) ? next : replication;
  }

  #isComplete(node: NodeId, id: KeyspaceId): Promise<boolean> {
    const { keyspaces, requests } = this.#parts;
    if (node === this.#context.self.nodeId)
      return Promise.resolve(keyspaces.get(id)?.versions.isComplete === true);
    return new Promise((resolve) => {
      requests.send(node, LeaderlessKind.whole, id, EMPTY_BYTES, (answer) => resolve(answer !== undefined));
    });
  }

  async #poll(node: NodeId, id: KeyspaceId): Promise<'done' | 'pending' | 'lost'> {
    const { clock, self } = this.#context;
    const { handovers, requests } = this.#parts;
    if (node === self.nodeId) return handovers.poll(id) ? 'done' : 'pending';
    const isDone = await new Promise<boolean | undefined>((resolve) => {
      requests.send(node, LeaderlessKind.handOver, id, EMPTY_BYTES, (answer) =>
        resolve(answer && answer[0] === 1),
      );
    });
    if (isDone !== undefined) {
      this.#silentSinceMs.delete(node);
      return isDone ? 'done' : 'pending';
    }
    const sinceMs = this.#silentSinceMs.get(node) ?? clock.monotonicMs();
    this.#silentSinceMs.set(node, sinceMs);
    return clock.monotonicMs() - sinceMs < GIVE_UP_MS ? 'pending' : 'lost';
  }

  /** Does nothing unless the stored replicas are still those of `before`. */
  async #record(
    name: string,
    id: KeyspaceId,
    before: LeaderlessReplication,
    { replicas, placesGiven }: LeaderlessReplication,
  ): Promise<void> {
    const { ranges } = this.#parts;
    const read = this.#context.tree.get(keyspaceKey(name));
    // What the tree returns at once is valid until the next read.
    const found = read instanceof Promise ? await read : read;
    const record = found === undefined ? undefined : decodeKeyspaceRecord(readStoredValue(found.value).value);
    const meta = ranges.get(META_RANGE);
    if (found === undefined || record === undefined || record.replication === 'raft') return;
    if (record.state !== 'active' || meta?.isLeader !== true) return;
    if (record.id !== id || JSON.stringify(record.replication.replicas) !== JSON.stringify(before.replicas))
      return;
    const replication = { ...record.replication, replicas, placesGiven };
    const value = encodeKeyspaceRecord({ ...record, replication });
    const { promise, resolve } = Promise.withResolvers<void>();
    const waiter: WriteWaiter = {
      applied: () => resolve(),
      settled: () => resolve(),
      failed: () => resolve(),
    };
    meta
      .mutation(waiter, 0)
      .put(
        SYSTEM_KEYSPACE,
        keyspaceRecordKey(name),
        JSON_TYPE,
        value,
        0,
        ConditionKind.revisionEquals,
        found.revision,
      );
    // Clients get a new map after each change of this key.
    meta.mutation(waiter, 1).put(SYSTEM_KEYSPACE, KEYSPACE_CHANGES_KEY, EMPTY_BYTES, EMPTY_BYTES, 0);
    ranges.wake(meta);
    await promise;
  }
}
