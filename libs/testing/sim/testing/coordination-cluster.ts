import { DirectClient } from '@holdfast/client/direct';
import { sleep } from '@holdfast/io';
import { SCALED_NODES } from '@holdfast/io/test-scale';
import { CLUSTER_ID, type StoreClusterOptions } from '../src/cluster/store-cluster.ts';
import { SimulatedCluster } from '../src/cluster/simulated-cluster.ts';

/** A cluster for tests of leases, locks and queues, which run as one function in virtual time. */
export class CoordinationCluster extends SimulatedCluster {
  readonly #clock = this.addClientMachine(0).clock;

  /** A client as `connect` returns it, on a machine of its own. */
  open(): { readonly db: DirectClient; readonly host: string } {
    const environment = this.addClientMachine(this.clientHosts.length);
    const db = new DirectClient({
      ...environment,
      seeds: this.addresses,
      clusterId: CLUSTER_ID,
      exactlyOnce: true,
    });
    return { db, host: environment.process.host };
  }

  get nowMs(): number {
    return this.scheduler.nowMs;
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.#clock, ms);
  }
}

/**
 * Runs `test` with a client of a new cluster, for at most an hour of virtual time. Below the full scale, it has one node.
 *
 * @param different options that differ from the defaults
 */
export async function inCluster(
  test: (db: DirectClient, world: CoordinationCluster) => Promise<void>,
  different: Partial<StoreClusterOptions> = {},
): Promise<void> {
  const world = new CoordinationCluster({ nodes: SCALED_NODES, ...different }).startAll();
  const { db } = world.open();
  await world.settle(
    db.ready().then(() => test(db, world)),
    3_600_000,
  );
}
