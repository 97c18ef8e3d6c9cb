import type { Listener } from '@holdfast/io';
import { TcpNetwork } from '@holdfast/io-node';
import type { FakeCluster } from './fake-cluster.ts';

/** The nodes of a fake cluster on ports of this machine, for clients with real sockets. */
export class TcpNodes {
  readonly #network = new TcpNetwork();
  readonly #listeners: Listener[] = [];

  static async serve(cluster: FakeCluster): Promise<TcpNodes> {
    const nodes = new TcpNodes();
    for (const node of cluster.nodes.values()) {
      const listener = await nodes.#network.listen('127.0.0.1:0', (connection) => node.serve(connection));
      node.address = listener.address;
      nodes.#listeners.push(listener);
    }
    return nodes;
  }

  /** Accepts no more connections. */
  async close(): Promise<void> {
    await Promise.all(this.#listeners.map((listener) => listener.close()));
  }

  async stop(): Promise<void> {
    await this.close();
    this.#network.destroyAll();
  }
}
