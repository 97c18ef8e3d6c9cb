import type { MembershipChange } from '@holdfast/catalog';
import { awaitSettled, type Cluster, type ClusterMember, type ClusterStatus } from '@holdfast/control';
import type { Address, Clock, NodeId } from '@holdfast/io';
import type { AdminRoutes } from './admin-routes.ts';
import { notOverHttp, unsupported } from './rest-request.ts';

const PATH = '/v1/cluster';
/** Each response has the status, for which a gateway waits some seconds while a range has no leader. */
const STEPS = 3;

/** The members of the cluster through a gateway, which does not expose ranges. */
export class RestCluster implements Cluster {
  readonly record = unsupported('the ids of former members');
  readonly getPlacement = unsupported('ranges');
  readonly split = unsupported('ranges');
  readonly merge = unsupported('ranges');
  readonly move = unsupported('ranges');
  readonly #clock: Clock;
  readonly #routes: AdminRoutes;

  constructor(clock: Clock, routes: AdminRoutes) {
    this.#clock = clock;
    this.#routes = routes;
  }

  ranges(): never {
    throw notOverHttp('ranges');
  }

  fetchRanges(): Promise<never> {
    return Promise.reject(notOverHttp('fetchRanges'));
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
    const { members } = await this.status();
    return members.map(({ id, address, state, drained }) => ({
      id,
      address,
      state,
      ...(drained && { drained }),
    }));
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
