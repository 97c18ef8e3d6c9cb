import { DirectClient } from '@holdfast/client/direct';
import { sleep } from '@holdfast/io';
import { CLUSTER_ID, type StoreClusterOptions } from '../src/cluster/store-cluster.ts';
import { CalmCluster } from './calm-cluster.ts';

/** A calm cluster for tests of leases, locks and queues, which run as one function in virtual time. */
export class CoordinationCluster extends CalmCluster {
  readonly #clock = this.cluster.client(0).clock;

  /** A client as `connect` returns it, on a machine of its own. */
  open(): { readonly db: DirectClient; readonly host: string } {
    const environment = this.cluster.client(this.cluster.clientHosts.length);
    const db = new DirectClient({
      ...environment,
      seeds: this.cluster.addresses,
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
 * Runs `test` with a client of a new cluster, for at most an hour of virtual time.
 *
 * @param different options that differ from a calm cluster
 */
export async function inCluster(
  test: (db: DirectClient, world: CoordinationCluster) => Promise<void>,
  different: Partial<StoreClusterOptions> = {},
): Promise<void> {
  const world = new CoordinationCluster(different).start();
  const { db } = world.open();
  await world.within(
    db.ready().then(() => test(db, world)),
    3_600_000,
  );
}
