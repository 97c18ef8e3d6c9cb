import { type LeaderlessReplication, stayingReplicas } from '@holdfast/catalog';
import { EMPTY_BYTES, type KeyspaceId, type NodeId } from '@holdfast/io';
import { LeaderlessKind } from '@holdfast/wire';
import type { NodeContext } from '../../base/node-context.ts';
import type { AntiEntropy } from './anti-entropy.ts';
import { type LeaderlessKeyspace, findReplica } from './keyspace-replicas.ts';
import type { OpenKeyspaces } from './open-keyspaces.ts';
import type { ReplicaRequests } from './replica-requests.ts';

interface Parts {
  readonly keyspaces: Pick<OpenKeyspaces, 'get'>;
  readonly requests: Pick<ReplicaRequests, 'send'>;
  readonly comparisons: Pick<AntiEntropy, 'repair' | 'compared'>;
}

/**
 * Hands the leaderless keyspaces of this node over before it leaves the cluster. From the moment that it is `leaving`, every
 * write also needs the replicas that stay. One comparison with each of them therefore gives them everything, including what
 * waits in hints.
 */
export class ReplicaDecommission {
  readonly #context: Pick<NodeContext, 'clock' | 'self'>;
  readonly #parts: Parts;
  readonly #running = new Set<KeyspaceId>();
  /** The record for which each keyspace was handed over. Any change of its replicas requires another handover. */
  readonly #done = new Map<KeyspaceId, string>();

  constructor(context: Pick<NodeContext, 'clock' | 'self'>, parts: Parts) {
    this.#context = context;
    this.#parts = parts;
  }

  /** Whether the keyspace has been handed over. If not, begins to do so. */
  poll(id: KeyspaceId): boolean {
    const keyspace = this.#parts.keyspaces.get(id);
    if (keyspace === undefined || this.#roleIn(keyspace) !== 'leaving') return false;
    if (this.isRetired(keyspace)) return true;
    if (this.#running.has(id)) return false;
    this.#running.add(id);
    this.#handOver(keyspace)
      // The next poll tries again.
      .catch(() => undefined)
      .finally(() => this.#running.delete(id));
    return false;
  }

  /**
   * Whether this replica must not serve clients or count in reads any more. That begins before the record changes, because
   * other replicas can learn of the change first, and then acknowledge writes without this one.
   */
  isRetired(keyspace: LeaderlessKeyspace): boolean {
    const role = this.#roleIn(keyspace);
    return (
      role === 'standby' ||
      (role === 'leaving' && this.#done.get(keyspace.id) === replicationVersion(keyspace.replication))
    );
  }

  /** Forgets handovers that have ended or were cancelled. */
  tick(): void {
    for (const id of this.#done.keys()) {
      const keyspace = this.#parts.keyspaces.get(id);
      if (keyspace === undefined || this.#roleIn(keyspace) !== 'leaving') this.#done.delete(id);
    }
  }

  async #handOver(keyspace: LeaderlessKeyspace): Promise<void> {
    const { comparisons } = this.#parts;
    const staying = stayingReplicas(keyspace.replication).map(({ node }) => node);
    const ready = await Promise.all(staying.map((node) => this.#takesOver(node, keyspace.id)));
    if (ready.length === 0 || ready.includes(false)) return;
    // Changes that were accepted before the handover began have to be on disk before the comparison.
    await keyspace.versions.change([]);
    const sinceMs = this.#context.clock.monotonicMs();
    await comparisons.repair(keyspace);
    const hasAll = (node: NodeId): boolean =>
      (comparisons.compared(keyspace, node)?.beganMs ?? -1) >= sinceMs;
    if (staying.every(hasAll)) this.#done.set(keyspace.id, replicationVersion(keyspace.replication));
  }

  #takesOver(node: NodeId, id: KeyspaceId): Promise<boolean> {
    return new Promise((resolve) => {
      this.#parts.requests.send(node, LeaderlessKind.takeOver, id, EMPTY_BYTES, (answer) =>
        resolve(answer !== undefined),
      );
    });
  }

  #roleIn({ replication }: LeaderlessKeyspace): string | undefined {
    return findReplica(replication, this.#context.self.nodeId)?.role;
  }
}

function replicationVersion({ replicas }: LeaderlessReplication): string {
  return JSON.stringify(replicas);
}
