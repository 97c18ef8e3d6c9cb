import { EMPTY_BYTES, type KeyInterval, type NodeId } from '@holdfast/io';
import { HoldfastError, LeaderlessKind } from '@holdfast/wire';
import type { NodeContext } from '../../base/node-context.ts';
import { DATA_KEYS_END } from '../../base/tree-keys.ts';
import type { AntiEntropy } from './anti-entropy.ts';
import { type LeaderlessKeyspace, otherReplicas } from './keyspace-replicas.ts';
import type { LeaderlessTree } from './leaderless-tree.ts';
import type { OpenKeyspaces } from './open-keyspaces.ts';
import type { ReplicaRequests } from './replica-requests.ts';
import type { RevisionStamps } from './revision-stamps.ts';

/** Between two attempts, in milliseconds. */
const RETRY_MS = 250;
/** The keys and values of keyspaces, and the records of this node. */
const DATA: KeyInterval = { start: EMPTY_BYTES, end: DATA_KEYS_END };
const RECORDS: KeyInterval = { start: DATA_KEYS_END, end: Uint8Array.of(0xff) };
const EVERYTHING: KeyInterval = { start: DATA.start, end: RECORDS.end };

interface Parts {
  readonly tree: Pick<LeaderlessTree, 'isDamaged' | 'isolateDamaged' | 'removeDamaged' | 'write'>;
  readonly keyspaces: Pick<OpenKeyspaces, 'areAllOpen' | 'values'>;
  readonly requests: Pick<ReplicaRequests, 'canReach' | 'send'>;
  readonly comparisons: Pick<AntiEntropy, 'forget'>;
  readonly stamps: Pick<RevisionStamps, 'renew'>;
  /** False for a node that was removed from the cluster, and has no successor yet. */
  readonly isMember: (node: NodeId) => boolean;
}

/**
 * Replaces damaged tables by what the other replicas have: this one removes the keys of these tables, and is then like a new
 * replica, which gets what it lacks by comparisons.
 *
 * It waits until all others can be reached, and one of them has everything. That one first gets what is left here and is not
 * known to be at every replica. Keyspaces without keys in these tables are not affected.
 */
export class DamageRepair {
  readonly #context: Pick<NodeContext, 'self' | 'clock'>;
  readonly #parts: Parts;
  #isBusy = false;
  #dueMs = 0;

  constructor(context: Pick<NodeContext, 'self' | 'clock'>, parts: Parts) {
    this.#context = context;
    this.#parts = parts;
  }

  tick(): void {
    const { clock } = this.#context;
    if (this.#isBusy || !this.#parts.tree.isDamaged(EVERYTHING)) return;
    if (clock.monotonicMs() < this.#dueMs || !this.#isSafe) return;
    this.#isBusy = true;
    this.#repair()
      // Another damaged table, a full disk, or a replica that went away: tried again.
      .catch(() => undefined)
      .finally(() => {
        this.#isBusy = false;
        this.#dueMs = clock.monotonicMs() + RETRY_MS;
      });
  }

  get #isSafe(): boolean {
    const { keyspaces, requests, tree } = this.#parts;
    const isOpen = [...keyspaces.values()].length > 0 && keyspaces.areAllOpen;
    // One that is opened later could take the removed keys for deleted ones.
    if (!isOpen) return false;
    return this.#affected().every((keyspace) => {
      const others = this.#otherReplicas(keyspace);
      const isLastCopy = others.length === 0 && tree.isDamaged(keyspace.versions.span);
      return !isLastCopy && others.every((node) => requests.canReach(node));
    });
  }

  /** Keyspaces that can have lost keys, or the record of what they have. */
  #affected(): readonly LeaderlessKeyspace[] {
    const { tree, keyspaces } = this.#parts;
    const open = [...keyspaces.values()];
    return tree.isDamaged(RECORDS) ? open : open.filter(({ versions }) => tree.isDamaged(versions.span));
  }

  async #repair(): Promise<void> {
    const { tree, comparisons, stamps } = this.#parts;
    const affected = this.#affected();
    const copied = affected.filter((keyspace) => this.#otherReplicas(keyspace).length > 0);
    for (const keyspace of copied) await this.#wholeReplica(keyspace);
    await tree.isolateDamaged();
    // Another table was damaged, or a keyspace was opened: nothing of it is removed yet.
    const check = (): void => {
      const isKnown = ({ id }: LeaderlessKeyspace): boolean => affected.some((known) => known.id === id);
      if (!this.#parts.keyspaces.areAllOpen || !this.#affected().every(isKnown))
        throw new HoldfastError('HF_REPLICA_BEHIND');
    };
    check();
    // On disk before anything is removed: this replica answers no reads by itself.
    await this.#lose(affected);
    // The records of this node come first. While they are written again, the keys are still marked as damaged.
    await tree.removeDamaged(RECORDS);
    await this.#lose(affected);
    await stamps.renew(tree);
    await tree.removeDamaged(DATA, async (spans) => {
      check();
      await this.#rescue(copied, spans);
    });
    // Comparisons that have failed because of the damage are due at once.
    for (const keyspace of affected) comparisons.forget(keyspace);
  }

  async #rescue(keyspaces: readonly LeaderlessKeyspace[], spans: readonly KeyInterval[]): Promise<void> {
    for (const keyspace of keyspaces) {
      const node = await this.#wholeReplica(keyspace);
      const send = (rows: Uint8Array): Promise<void> =>
        this.#sendRequest(keyspace, node, LeaderlessKind.write, rows);
      await keyspace.versions.rescue(spans, send);
    }
  }

  async #lose(keyspaces: readonly LeaderlessKeyspace[]): Promise<void> {
    const { comparisons } = this.#parts;
    for (const keyspace of keyspaces) {
      // A comparison that is in progress must not complete this replica.
      comparisons.forget(keyspace);
      await keyspace.versions.lose();
    }
  }

  /** @throws HoldfastError when every other replica is damaged, or lacks something: the keys here can be the last copy */
  async #wholeReplica(keyspace: LeaderlessKeyspace): Promise<NodeId> {
    for (const node of this.#otherReplicas(keyspace)) {
      try {
        await this.#sendRequest(keyspace, node, LeaderlessKind.whole, EMPTY_BYTES);
        return node;
      } catch {
        // The next one can be.
      }
    }
    throw new HoldfastError('HF_REPLICA_BEHIND');
  }

  /** @throws HoldfastError when the replica has not done it */
  #sendRequest(
    { id }: LeaderlessKeyspace,
    node: NodeId,
    kind: LeaderlessKind,
    content: Uint8Array,
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#parts.requests.send(node, kind, id, content, (answer) => {
        if (answer === undefined) reject(new HoldfastError('HF_REPLICA_BEHIND'));
        else resolve();
      });
    });
  }

  #otherReplicas(keyspace: LeaderlessKeyspace): readonly NodeId[] {
    return otherReplicas(keyspace, this.#context.self.nodeId).filter(this.#parts.isMember);
  }
}
