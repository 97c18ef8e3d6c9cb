import { randomUUID } from 'node:crypto';
import { ROOT_KEY } from '../systems/cluster-id.ts';
import { type OpName, SCAN_ROWS, VALUE_BYTES } from '../workloads.ts';
import { hostAndPort } from './address.ts';
import type { Done, Driver } from './driver.ts';
import { HttpConnection, httpRequest } from './http-connection.ts';
import type { Keys } from './keys.ts';

const HEADERS = { Authorization: `Bearer ${ROOT_KEY}` };
const KEYS_PATH = '/v1/keyspaces/default/keys';
/** Has the length of the UUID that replaces it in each request. */
const PLACEHOLDER = '*'.repeat(36);
const NO_BYTES = new Uint8Array(0);

/** Sends prepared requests to our gateway, over a connection for each logical client. The body is the value. */
export class HoldfastHttpDriver implements Driver {
  readonly #address: string;
  /** For each operation, a request for each key. */
  readonly #requests: Readonly<Record<Exclude<OpName, 'scan'>, readonly Uint8Array[]>>;
  readonly #names: readonly string[];
  readonly #hasKeys: boolean;
  readonly #connections: HttpConnection[] = [];

  constructor(address: string, keys: Keys, hasKeys: boolean) {
    const key: Record<string, string> = hasKeys ? { 'Idempotency-Key': PLACEHOLDER } : {};
    const prepare = (method: 'GET' | 'PUT', query = ''): Uint8Array[] =>
      keys.names.map((name, i) => {
        const path = `${KEYS_PATH}/${name}${query}`;
        return method === 'GET'
          ? httpRequest(method, address, path, HEADERS, NO_BYTES)
          : httpRequest(
              method,
              address,
              path,
              { ...HEADERS, ...key, 'Content-Type': 'application/json' },
              keys.values[i],
            );
      });
    this.#address = address;
    this.#names = keys.names;
    this.#hasKeys = hasKeys;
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

  start(client: number, op: OpName, key: number, done: Done, rows = SCAN_ROWS): void {
    this.#connections[client].send(this.#request(op, key, rows), (status, body) => {
      if (status === 0) done('the connection broke');
      else if (status < 200 || status >= 300) done(`status ${status}: ${body.toString('latin1', 0, 200)}`);
      else if (op === 'scan') done(body.length > VALUE_BYTES ? undefined : 'an empty scan');
      else done(op === 'put' || body.length === VALUE_BYTES ? undefined : 'not the value that was written');
    });
  }

  close(): void {
    for (const connection of this.#connections) connection.close();
  }

  #request(op: OpName, key: number, rows: number): Uint8Array {
    if (op === 'scan') {
      const path = `${KEYS_PATH}?start=${this.#names[key]}&limit=${rows}`;
      return httpRequest('GET', this.#address, path, HEADERS, NO_BYTES);
    }
    if (op !== 'put' || !this.#hasKeys) return this.#requests[op][key];
    const request = Buffer.from(this.#requests.put[key]);
    request.write(randomUUID(), request.indexOf(PLACEHOLDER), 'latin1');
    return request;
  }
}
