import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { decodeQueryRequest, type QueryRequest } from '@holdfast/query';
import { Consistency, encodeReplicaReport } from '@holdfast/wire';
import type { NodeContext } from '../../base/node-context.ts';
import { toQueryRefusal } from '../query/query-executor.ts';
import type { DataCall } from '../../base/peers/data-call.ts';
import { wallMsOfRevision } from '../../base/revision.ts';
import type { AntiEntropy } from './anti-entropy.ts';
import type { Hints } from './hints.ts';
import { type LeaderlessKeyspace, otherReplicas } from './keyspace-replicas.ts';
import type { ReplicaRequests } from './replica-requests.ts';

type MaintenanceContext = Pick<NodeContext, 'clock' | 'time' | 'self'>;

/** Serves maintenance requests for one replica of a leaderless keyspace. */
export class ReplicaMaintenance {
  readonly #context: MaintenanceContext;
  readonly #requests: Pick<ReplicaRequests, 'canReach'>;
  readonly #hints: Pick<Hints, 'sinceMs'>;
  readonly #comparisons: Pick<AntiEntropy, 'compared' | 'repair'>;

  constructor(
    context: MaintenanceContext,
    requests: Pick<ReplicaRequests, 'canReach'>,
    hints: Pick<Hints, 'sinceMs'>,
    comparisons: Pick<AntiEntropy, 'compared' | 'repair'>,
  ) {
    this.#context = context;
    this.#requests = requests;
    this.#hints = hints;
    this.#comparisons = comparisons;
  }

  async answer(call: DataCall, op: number, keyspace: LeaderlessKeyspace): Promise<void> {
    let value: Uint8Array | undefined;
    try {
      value = await this.#valueFor(decodeQueryRequest(call.reader.value(op)), keyspace);
    } catch (error) {
      const refusal = toQueryRefusal(error);
      if (refusal === undefined) throw error;
      call.refuse(op, refusal.code, { detail: refusal.detail });
      return;
    }
    const answer = { value: value ?? EMPTY_BYTES, contentType: EMPTY_BYTES, expiresAtMs: 0 };
    if (value === undefined)
      call.refuse(op, 'HF_UNSUPPORTED', { detail: 'a leaderless keyspace has no queries' });
    else call.found(op, keyspace.versions.horizon, answer, Consistency.one, 0, 0);
  }

  async #valueFor({ kind }: QueryRequest, keyspace: LeaderlessKeyspace): Promise<Uint8Array | undefined> {
    if (kind === 'repair') return utf8(String(await this.#comparisons.repair(keyspace)));
    return kind === 'replica' ? this.#report(keyspace) : undefined;
  }

  async #report(keyspace: LeaderlessKeyspace): Promise<Uint8Array> {
    const { clock, time, self } = this.#context;
    const { versions } = keyspace;
    await versions.refresh();
    const nowMs = clock.monotonicMs();
    const wallMs = time.nowMs();
    const others = otherReplicas(keyspace, self.nodeId).map((node) => {
      const compared = this.#comparisons.compared(keyspace, node);
      const sinceMs = this.#hints.sinceMs(node);
      return {
        node,
        isConnected: this.#requests.canReach(node),
        owedMs: sinceMs === undefined ? undefined : Math.max(0, wallMs - sinceMs),
        compared: compared && {
          agoMs: Math.round(nowMs - compared.atMs),
          differences: compared.differences,
          tookMs: Math.round(compared.atMs - compared.beganMs),
        },
      };
    });
    const { horizon, isComplete, digests } = versions;
    const settledMs = horizon === 0 ? undefined : Math.max(0, wallMs - wallMsOfRevision(horizon));
    return encodeReplicaReport({ isComplete, keys: digests.keys, settledMs, others });
  }
}
