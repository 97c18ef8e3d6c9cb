import type { Client } from '@holdfast/client';
import type { Cluster } from '../rig/cluster.ts';
import type { Worker } from './worker.ts';

/**
 * Operations of the clients of a run, and their check. Workloads can be combined freely, because each has its own keys.
 * Those in this folder use only the client library, so they run on simulated machines and on real processes alike.
 */
export interface Workload {
  readonly name: string;
  readonly workers: readonly Worker[];
  /** It changes members or ranges, so it ends with the faults. */
  readonly changesCluster?: boolean;
  /** Runs on a healthy cluster, before any worker starts. */
  setUp?(client: Client): Promise<void>;
  /** Called after a heal. `isMade` returns whether enough operations have succeeded since then. */
  expectProgress(): { readonly isMade: () => boolean };
  /** Number of operations so far, by outcome. */
  count(outcome: 'ok' | 'fail' | 'info'): number;
  /** The history as JSON lines. */
  lines(): Iterable<string>;
  /**
   * Checks the history after all workers have stopped and the cluster has recovered.
   *
   * @param client for a final strong read
   * @throws Violation; HoldfastError when the final read fails
   */
  check(cluster: Cluster, client: Client): Promise<void>;
}

/** Deadline of each final read in milliseconds. Damaged data must be repaired within it. */
export const FINAL_READ_MS = 30_000;

/** A workload without workers: a script that runs on the healed cluster. */
export function scenario(name: string, run: (client: Client) => Promise<void>): Workload {
  return {
    name,
    workers: [],
    expectProgress: () => ({ isMade: () => true }),
    count: () => 0,
    lines: () => [],
    check: (_, client) => run(client),
  };
}
