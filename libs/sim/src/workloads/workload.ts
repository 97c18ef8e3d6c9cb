import type { Client } from '@holdfast/client';
import type { Worker, WorkerWorld } from './worker.ts';

/**
 * Operations of the clients of a run, and their check. Workloads can be combined freely, because each has its own keys.
 */
export interface Workload {
  readonly name: string;
  /** Creates a worker, which begins when it is started. */
  worker(world: WorkerWorld): Worker;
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
  judge(client: Client): Promise<void>;
}

/** Deadline of each final read in milliseconds. Damaged data must be repaired within it. */
export const FINAL_READ_MS = 30_000;
