import {
  decodeKeyspaceRecord,
  encodeKeyspaceRecord,
  KEYSPACE_CHANGES_KEY,
  keyspaceRecordKey,
  type LeaderlessReplication,
  type Membership,
  replaceReplicas,
} from '@holdfast/catalog';
import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { ConditionKind } from '../command/command.ts';
import { readStoredValue } from '../command/stored-value.ts';
import { META_RANGE, SYSTEM_KEYSPACE } from '../membership/bootstrap.ts';
import { type Catalog, keyspaceKey } from '../membership/catalog.ts';
import type { Roster } from '../membership/roster.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { WriteWaiter } from '../range/proposals.ts';
import type { Ranges } from '../range/ranges.ts';

/** Between two looks at the members, in milliseconds. */
const LOOK_MS = 1_000;
const JSON_TYPE = utf8('application/json');

/**
 * Gives leaderless keyspaces other nodes for those that leave the cluster, and more nodes where the factor asks for them. The
 * leader of `meta` does this. A node that is only away keeps its place: it may have taken writes that no other one has.
 */
export class ReplicaPlacement {
  readonly #context: Pick<NodeContext, 'clock' | 'tree'>;
  readonly #ranges: Pick<Ranges, 'get' | 'wake'>;
  readonly #roster: Pick<Roster, 'membership'>;
  readonly #catalog: Pick<Catalog, 'leaderless' | 'keyspaceName'>;
  #lookMs = 0;
  #isBusy = false;

  constructor(
    context: Pick<NodeContext, 'clock' | 'tree'>,
    ranges: Pick<Ranges, 'get' | 'wake'>,
    roster: Pick<Roster, 'membership'>,
    catalog: Pick<Catalog, 'leaderless' | 'keyspaceName'>,
  ) {
    this.#context = context;
    this.#ranges = ranges;
    this.#roster = roster;
    this.#catalog = catalog;
  }

  tick(): void {
    const nowMs = this.#context.clock.monotonicMs();
    const { membership } = this.#roster;
    if (this.#isBusy || nowMs - this.#lookMs < LOOK_MS || membership === undefined) return;
    this.#lookMs = nowMs;
    if (this.#ranges.get(META_RANGE)?.isLeader !== true) return;
    for (const [id, replication] of this.#catalog.leaderless) {
      const name = this.#catalog.keyspaceName(id);
      if (name === undefined || replacedIn(replication, membership) === replication) continue;
      this.#isBusy = true;
      this.#replace(name, membership)
        // What cannot be read now is tried again.
        .catch(() => undefined)
        .finally(() => (this.#isBusy = false));
      return;
    }
  }

  async #replace(name: string, membership: Membership): Promise<void> {
    const read = this.#context.tree.get(keyspaceKey(name));
    // What the tree returns at once is valid until the next read.
    const found = read instanceof Promise ? await read : read;
    const record = found === undefined ? undefined : decodeKeyspaceRecord(readStoredValue(found.value).value);
    const meta = this.#ranges.get(META_RANGE);
    if (found === undefined || record === undefined || record.replication === 'raft') return;
    if (record.state !== 'active' || meta?.isLeader !== true) return;
    const replication = replacedIn(record.replication, membership);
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
    this.#ranges.wake(meta);
    await promise;
  }
}

/** Nodes that leave the cluster keep their places until the end: others may still need what they have. */
function replacedIn(replication: LeaderlessReplication, { nodes }: Membership): LeaderlessReplication {
  const spare = nodes.filter(({ state, drained }) => state === 'voter' && drained !== true);
  return replaceReplicas(
    replication,
    (node) => !nodes.some(({ id }) => id === node),
    spare.map(({ id }) => id),
  );
}
