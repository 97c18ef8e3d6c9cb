import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeId } from '@holdfast/io';
import { META_RANGE, type Node } from '@holdfast/store';
import type { Logger } from '@holdfast/telemetry';
import type { Membership } from './membership.ts';
import { type MemberView, nextScaleDownStep } from './next-scale-down-step.ts';
import type { PodPlaces } from './pod-places.ts';
import type { WantedReplicas } from './wanted-replicas.ts';

const POLL_INTERVAL_MS = 5000;
const LEAVING_POLL_INTERVAL_MS = 250;
/** After this time without a connection, a node that was about to join is given up. */
const ABANDONED_MS = 120_000;

export interface ScaleDownParts {
  readonly ordinal: number;
  readonly places: PodPlaces;
  readonly node: Pick<Node, 'status'>;
  readonly replicas: Pick<WantedReplicas, 'read'>;
  readonly membership: Membership;
  readonly log: Logger;
}

/**
 * Removes the nodes of pods that are no longer wanted, one by one. The leader of `meta` does it for all. Also notices
 * that this node itself was removed while it was away.
 */
export class ScaleDownReconciler {
  readonly #parts: ScaleDownParts;
  /** When a connection to each node was last seen. */
  readonly #seenMs = new Map<NodeId, number>();
  #reason = '';

  constructor(parts: ScaleDownParts) {
    this.#parts = parts;
  }

  /** Polls until `signal` ends it. Resolves with true when the cluster has removed this node. */
  async run(signal: AbortSignal): Promise<boolean> {
    for (;;) {
      await sleep(POLL_INTERVAL_MS, undefined, { signal }).catch(() => undefined);
      if (signal.aborted) return false;
      if (!this.#isConcerned()) continue;
      if (!(await this.#isMemberAfterStep())) return true;
    }
  }

  /**
   * After a scale-down: continues to serve until the cluster has removed this node, and does its part. Returns at once
   * when the pod is only restarted, when the whole cluster is stopped, or when Kubernetes does not respond. Resolves with
   * true when the node is no longer a member.
   */
  async leave(timeoutMs: number, signal: AbortSignal): Promise<boolean> {
    const { ordinal, replicas, log, node } = this.#parts;
    const endMs = performance.now() + timeoutMs;
    for (let polls = 0; performance.now() < endMs && !signal.aborted; polls++) {
      const wanted = await replicas.read().catch((error: unknown) => this.#reportWait(errorMessage(error)));
      const isLeaving = wanted !== undefined && wanted > 0 && ordinal >= wanted;
      if (!isLeaving) return false;
      if (polls === 0) log.info({ node: node.status().id, wanted }, 'pod: this node leaves the cluster');
      if (!(await this.#isMemberAfterStep())) return true;
      await sleep(LEAVING_POLL_INTERVAL_MS, undefined, { signal }).catch(() => undefined);
    }
    if (!signal.aborted) log.warn('pod: stops before it has left; the other nodes remove it');
    return signal.aborted;
  }

  async #isMemberAfterStep(): Promise<boolean> {
    try {
      return await this.#step();
    } catch (error) {
      this.#reportWait(errorMessage(error));
      return true;
    }
  }

  /** One step of the cluster. Returns whether this node is a member. */
  async #step(): Promise<boolean> {
    const { replicas, membership, log, node } = this.#parts;
    const wanted = await replicas.read();
    const { members, removed } = await membership.record();
    const { id: self, connected } = node.status();
    if (removed.includes(self)) return false;
    const views = members.map((member) =>
      this.#view(member, member.id === self || connected.includes(member.id)),
    );
    const step = nextScaleDownStep(views, wanted);
    if (step.kind === 'remove' || step.kind === 'cancel')
      log.info({ ...step, wanted }, 'pod: changes the members');
    if (step.kind === 'remove') await membership.change({ remove: [step.node] });
    if (step.kind === 'cancel') await membership.cancelChange();
    if (step.kind === 'wait') this.#reportWait(step.reason);
    return true;
  }

  #view(
    { id, state, address }: Awaited<ReturnType<Membership['record']>>['members'][number],
    isConnected: boolean,
  ): MemberView {
    const nowMs = performance.now();
    const seenMs = isConnected ? nowMs : (this.#seenMs.get(id) ?? nowMs);
    this.#seenMs.set(id, seenMs);
    const ordinal = this.#parts.places.parseOrdinal(address);
    return { id, state, ordinal, isConnected, isAbandoned: nowMs - seenMs > ABANDONED_MS };
  }

  /** Of all nodes, one has to act: the leader of `meta`. Peers have rejected an expelled node as removed. */
  #isConcerned(): boolean {
    const { ranges, state } = this.#parts.node.status();
    return state === 'expelled' || ranges.some(({ id, role }) => id === META_RANGE && role === 'leader');
  }

  #reportWait(reason: string): undefined {
    if (reason !== this.#reason) this.#parts.log.info({ reason }, 'pod: the members stay as they are');
    this.#reason = reason;
  }
}

function errorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
