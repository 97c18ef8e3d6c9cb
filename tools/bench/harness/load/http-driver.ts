import { ROOT_KEY } from '../systems/cluster-id.ts';
import { type OpName, VALUE_BYTES } from '../workloads.ts';
import { hostAndPort } from './address.ts';
import type { Done, Driver } from './driver.ts';
import { HttpConnection, httpRequest } from './http-connection.ts';
import type { Keys } from './keys.ts';

const HEADERS = { Authorization: `Bearer ${ROOT_KEY}` };
const NO_BYTES = new Uint8Array(0);

/** Sends prepared requests to our gateway, over a connection for each logical client. The body is the value. */
export class HoldfastHttpDriver implements Driver {
  readonly #address: string;
  /** For each operation, a request for each key. */
  readonly #requests: Readonly<Partial<Record<OpName, readonly Uint8Array[]>>>;
  readonly #connections: HttpConnection[] = [];

  constructor(address: string, keys: Keys) {
    const prepare = (method: 'GET' | 'PUT', query = ''): Uint8Array[] =>
      keys.names.map((name, i) => {
        const path = `/v1/keyspaces/default/keys/${name}${query}`;
        return method === 'GET'
          ? httpRequest(method, address, path, HEADERS, NO_BYTES)
          : httpRequest(
              method,
              address,
              path,
              { ...HEADERS, 'Content-Type': 'application/json' },
              keys.values[i],
            );
      });
    this.#address = address;
    this.#requests = {
      put: prepare('PUT'),
      get: prepare('GET'),
      staleGet: prepare('GET', '?consistency=eventual'),
    };
  }

  connect(clients: number): Promise<void> {
    const { host, port } = hostAndPort(this.#address);
    while (this.#connections.length < clients) this.#connections.push(new HttpConnection(host, port));
    return Promise.resolve();
  }

  start(client: number, op: OpName, key: number, done: Done): void {
    const requests = this.#requests[op];
    if (requests === undefined) throw new Error(`no ${op} over HTTP`);
    this.#connections[client].send(requests[key], (status, body) => {
      if (status === 0) done('the connection broke');
      else if (status < 200 || status >= 300) done(`status ${status}: ${body.toString('latin1', 0, 200)}`);
      else done(op === 'put' || body.length === VALUE_BYTES ? undefined : 'not the value that was written');
    });
  }

  close(): void {
    for (const connection of this.#connections) connection.close();
  }
}
