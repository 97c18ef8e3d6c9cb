import type { MembershipChange } from '@holdfast/catalog';
import {
  awaitSettled,
  type Cluster,
  type ClusterMember,
  type ClusterRange,
  type ClusterRecord,
  type ClusterStatus,
  type PlacementDecision,
} from '@holdfast/control';
import {
  type Address,
  base64Url,
  type Clock,
  fromBase64,
  type KeyspaceId,
  type NodeId,
  type RangeId,
} from '@holdfast/io';
import { type CallOptions, keyBytes } from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';
import type { AdminRoutes } from './admin-routes.ts';

const PATH = '/v1/cluster';
/** Each response has the status, for which a gateway waits some seconds while a range has no leader. */
const STEPS = 3;

const RANGES = `${PATH}/ranges`;

interface BoundJson {
  readonly keyspace: KeyspaceId;
  /** Absent for a caller that may not read all keyspaces. */
  readonly key_base64url?: string;
}

interface RangeJson extends Omit<ClusterRange, 'start' | 'end'> {
  readonly start: BoundJson;
  readonly end?: BoundJson;
  readonly decision?: { readonly reason: string; readonly at: string };
}

/** The members and the ranges of the cluster through a gateway. */
export class RestCluster implements Cluster {
  readonly #clock: Clock;
  readonly #routes: AdminRoutes;

  constructor(clock: Clock, routes: AdminRoutes) {
    this.#clock = clock;
    this.#routes = routes;
  }

  async record(): Promise<ClusterRecord> {
    const { members, removed = [], formats, lacksMajority } = await this.status();
    if (lacksMajority === true) throw new HoldfastError('HF_NO_QUORUM', { outcome: 'not_applied' });
    return { members: members.map(toMember), removed, formats };
  }

  async fetchRanges(): Promise<readonly ClusterRange[]> {
    const ranges = await this.#routes.list<RangeJson>(RANGES, 'ranges', {}, STEPS);
    return ranges.map(({ start, end, ...range }) => ({
      ...range,
      start: parseBound(start),
      end: end && parseBound(end),
    }));
  }

  async explain(range: RangeId): Promise<PlacementDecision | undefined> {
    const { decision } = await this.#routes.ask<RangeJson>({
      method: 'GET',
      target: `${RANGES}/${range}`,
      steps: STEPS,
    });
    return decision && { reason: decision.reason, at: new Date(decision.at) };
  }

  split(keyspace: string, key: string | Uint8Array, options?: CallOptions): Promise<void> {
    return this.#changeBound('splits', keyspace, key, options);
  }

  merge(keyspace: string, key: string | Uint8Array, options?: CallOptions): Promise<void> {
    return this.#changeBound('merges', keyspace, key, options);
  }

  async #changeBound(
    resource: string,
    keyspace: string,
    key: string | Uint8Array,
    options?: CallOptions,
  ): Promise<void> {
    const body = { keyspace, key_base64url: base64Url(keyBytes(key)) };
    await this.#routes.ask({ method: 'POST', target: `${RANGES}/${resource}`, body, isEmpty: true }, options);
  }

  async move(range: RangeId, nodes: readonly NodeId[]): Promise<void> {
    await this.#routes.ask({
      method: 'POST',
      target: `${RANGES}/${range}/moves`,
      body: { nodes },
      steps: STEPS,
      isEmpty: true,
    });
  }

  addNode(id: NodeId, address: Address): Promise<void> {
    return this.change({ add: [{ id, address }] });
  }

  removeNode(id: NodeId): Promise<void> {
    return this.change({ remove: [id] });
  }

  settled(timeoutMs?: number): Promise<void> {
    return awaitSettled(this, this.#clock, timeoutMs);
  }

  async members(): Promise<readonly ClusterMember[]> {
    return (await this.status()).members.map(toMember);
  }

  async status(): Promise<ClusterStatus> {
    return this.#routes.ask<ClusterStatus>({ method: 'GET', target: PATH, steps: STEPS });
  }

  async change(change: MembershipChange): Promise<void> {
    await this.#routes.ask({ method: 'POST', target: `${PATH}/changes`, body: change, steps: STEPS });
  }

  async cancelChange(): Promise<void> {
    await this.#routes.ask({ method: 'DELETE', target: `${PATH}/changes`, steps: STEPS });
  }
}

function toMember({ id, address, state, drained }: ClusterMember): ClusterMember {
  return { id, address, state, ...(drained && { drained }) };
}

function parseBound({ keyspace, key_base64url: key }: BoundJson): ClusterRange['start'] {
  if (key !== undefined) return { keyspace, key: fromBase64(key) };
  const detail = 'the bounds of ranges are keys, which need the role read for all keyspaces';
  throw new HoldfastError('HF_FORBIDDEN', { detail });
}
