import type { GetOperation } from '@holdfast/client';
import { keyspaceId, utf8 } from '@holdfast/io';
import { Consistency, OpKind } from '@holdfast/wire';
import type { ProbedClient } from './store-client.ts';

/** A slower probe counts as "not ready", in milliseconds. */
const PROBE_MS_MAX = 1000;
/** A result is reused for this time, in milliseconds, so that the probes of many load balancers cost as much as one. */
const AGE_MS_MAX = 250;
/**
 * A gateway stays ready for this time after the last successful probe, in milliseconds: the default deadline of requests.
 * While a leader changes, requests wait and succeed. All gateways see the same pause, so a load balancer that trusted one
 * failed probe would have no gateway left.
 */
const TRUST_MS = 5000;

/** The `meta` range and the first range of the default keyspace. */
const PROBES: readonly GetOperation[] = [
  { kind: OpKind.getRevision, keyspace: keyspaceId(0), key: utf8('keyspace/default') },
  { kind: OpKind.getRevision, keyspace: 'default', key: utf8('\0') },
];

export interface Verdict {
  readonly ready: boolean;
  /** Why it is not ready, or only for leaderless keyspaces. */
  readonly reason?: string;
}

/**
 * Whether the gateway can serve requests: the range map is known, and strong reads find a quorum. Where there are leaderless
 * keyspaces, a connection to a replica of one is enough.
 */
export class Readiness {
  readonly #client: ProbedClient;
  readonly #now: () => number;
  #draining = false;
  #verdict: Promise<Verdict> | undefined;
  #requestedAtMs = Number.NEGATIVE_INFINITY;
  #servedAtMs = Number.NEGATIVE_INFINITY;

  constructor(client: ProbedClient, now: () => number = () => performance.now()) {
    this.#client = client;
    this.#now = now;
  }

  /** Makes the gateway "not ready" from now on. */
  drain(): void {
    this.#draining = true;
  }

  get isDraining(): boolean {
    return this.#draining;
  }

  /** @param isStrong leaderless keyspaces do not count */
  verdict(isStrong = false): Promise<Verdict> {
    if (this.#draining) return Promise.resolve({ ready: false, reason: 'draining' });
    const nowMs = this.#now();
    if (this.#verdict === undefined || nowMs - this.#requestedAtMs > AGE_MS_MAX) {
      this.#requestedAtMs = nowMs;
      this.#verdict = this.#probe();
    }
    if (!isStrong && (this.#client.topology?.leaderless.length ?? 0) > 0) {
      if (nowMs - this.#servedAtMs < TRUST_MS) return Promise.resolve({ ready: true });
      return Promise.resolve({ ready: true, reason: 'only leaderless keyspaces are known to work' });
    }
    // At once: load balancers do not wait for a probe that waits for a leader.
    return nowMs - this.#servedAtMs < TRUST_MS ? Promise.resolve({ ready: true }) : this.#verdict;
  }

  async #probe(): Promise<Verdict> {
    try {
      await Promise.all(
        PROBES.map((probe) =>
          this.#client.execute({ ...probe, consistency: Consistency.strong, deadlineMs: PROBE_MS_MAX }),
        ),
      );
      this.#servedAtMs = this.#now();
      return { ready: true };
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      if (this.#client.topology?.connected.length !== 0) return { ready: false, reason };
      return {
        ready: false,
        reason: `no data node is connected: check HOLDFAST_SEEDS and the nodes; ${reason}`,
      };
    }
  }
}
