import type { NodeId } from '@holdfast/io';
import { RaftInvariants } from '../src/checkers/raft-invariants.ts';
import type { StoreClusterOptions } from '../src/cluster/store-cluster.ts';
import { CoordinationCluster } from './coordination-cluster.ts';

/** What all nodes have done together. */
export interface Work {
  /** Raft messages. */
  readonly messages: number;
  /** Applied log entries, counted once per replica. */
  readonly entries: number;
  /** Installed snapshots. */
  readonly snapshots: number;
  /** Bytes on the network, including those of clients. */
  readonly bytes: number;
}

/** A calm cluster that counts the work of its nodes. */
export class CountingCluster extends CoordinationCluster {
  readonly #counts = { messages: 0, entries: 0, snapshots: 0 };

  constructor(different: Partial<StoreClusterOptions> = {}) {
    super(different);
    const { invariants } = this;
    const counts = this.#counts;
    invariants.of = (node: NodeId) => {
      const observer = RaftInvariants.prototype.of.call(invariants, node);
      return {
        ...observer,
        sent: (message) => {
          counts.messages++;
          observer.sent(message);
        },
        applied: (range, entry) => {
          counts.entries++;
          observer.applied(range, entry);
        },
        installed: (range, snapshot) => {
          counts.snapshots++;
          observer.installed(range, snapshot);
        },
      };
    };
  }

  /** The work of the cluster during `action`, including what it does in the background. */
  async count(action: () => Promise<unknown>): Promise<Work> {
    const { counters } = this.network;
    const before = { ...this.#counts, bytes: counters.bytes };
    await action();
    const { messages, entries, snapshots } = this.#counts;
    return {
      messages: messages - before.messages,
      entries: entries - before.entries,
      snapshots: snapshots - before.snapshots,
      bytes: counters.bytes - before.bytes,
    };
  }

  /** Runs a test for at most an hour of virtual time. */
  run(test: () => Promise<void>): Promise<void> {
    return this.startAll().settle(test(), 3_600_000);
  }

  /** Polls in virtual time. @returns the milliseconds that have passed */
  async until(holds: () => boolean | Promise<boolean>): Promise<number> {
    const beganMs = this.nowMs;
    while (!(await holds())) await this.sleep(50);
    return this.nowMs - beganMs;
  }
}

/** The key at which the range with this number begins, for `settings.splits`. */
export function rangeKey(i: number): string {
  return `k${String(i).padStart(5, '0')}`;
}

export function listRangeKeys(count: number): string[] {
  return Array.from({ length: count }, (_, i) => rangeKey(i));
}
