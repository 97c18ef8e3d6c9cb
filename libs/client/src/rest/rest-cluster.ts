import type { MembershipChange } from '@holdfast/catalog';
import { Cluster, type ClusterMember, type ClusterStatus, FORMATS_BEFORE_RECORD } from '../api/cluster.ts';
import type { Transport } from '../transport.ts';
import type { AdminRoutes } from './admin-routes.ts';

const PATH = '/v1/cluster';
/** Each response has the status, for which a gateway waits some seconds while a range has no leader. */
const STEPS = 3;

/**
 * The members of the cluster through a gateway. The inherited methods for ranges need the nodes themselves, and fail with
 * `HF_UNSUPPORTED`.
 */
export class RestCluster extends Cluster {
  readonly #routes: AdminRoutes;

  constructor(transport: Transport, routes: AdminRoutes) {
    super(transport, transport.clock);
    this.#routes = routes;
  }

  override async members(): Promise<readonly ClusterMember[]> {
    const { members } = await this.status();
    return members.map(({ id, address, state, drained }) => ({
      id,
      address,
      state,
      ...(drained && { drained }),
    }));
  }

  override async status(): Promise<ClusterStatus> {
    // Gateways of earlier releases do not return the formats.
    type Status = Omit<ClusterStatus, 'formats'> & { readonly formats?: number };
    const status = await this.#routes.ask<Status>({ method: 'GET', target: PATH, steps: STEPS });
    return { ...status, formats: status.formats ?? FORMATS_BEFORE_RECORD };
  }

  override async change(change: MembershipChange): Promise<void> {
    await this.#routes.ask({ method: 'POST', target: `${PATH}/changes`, body: change, steps: STEPS });
  }

  override async cancelChange(): Promise<void> {
    await this.#routes.ask({ method: 'DELETE', target: `${PATH}/changes`, steps: STEPS });
  }
}
