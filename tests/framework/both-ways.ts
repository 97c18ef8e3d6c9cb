import type { Client } from '@holdfast/client';
import { LocalGateway, type WAYS } from './local-gateway.ts';
import { StoreNodes } from './store-nodes.ts';
import { connect } from './patient-client.ts';

/** Three nodes and a gateway, for what works over both ways, and a client beside it. */
export class BothWays {
  readonly cluster: StoreNodes;
  readonly client: Client;
  readonly #gateway: LocalGateway;

  private constructor(cluster: StoreNodes, gateway: LocalGateway, client: Client) {
    this.cluster = cluster;
    this.#gateway = gateway;
    this.client = client;
  }

  static async start(): Promise<BothWays> {
    const cluster = await StoreNodes.start();
    const gateway = await LocalGateway.start(cluster.target);
    return new BothWays(cluster, gateway, await connect(cluster.target));
  }

  /** What `connect` takes. */
  target(way: (typeof WAYS)[number]): string {
    return way === 'http://' ? this.#gateway.url : this.cluster.target;
  }

  async stop(): Promise<void> {
    await this.client.close();
    await this.#gateway.stop();
    await this.cluster.stop();
  }
}
