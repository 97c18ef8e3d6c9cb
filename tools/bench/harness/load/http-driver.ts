import { randomUUID } from 'node:crypto';
import { ROOT_KEY } from '../systems/cluster-id.ts';
import { type KeyOpName, type OpName, QUERY_ROWS, SCAN_ROWS, type Step, VALUE_BYTES } from '../workloads.ts';
import { hostAndPort } from './address.ts';
import type { Done, Driver } from './driver.ts';
import { HttpConnection, httpRequest } from './http-connection.ts';
import type { Keys } from './keys.ts';

const HEADERS = { Authorization: `Bearer ${ROOT_KEY}` };
const JSON_HEADERS = { ...HEADERS, 'Content-Type': 'application/json' };
const KEYS_PATH = '/v1/keyspaces/default/keys';
/** Has the length of the UUID that replaces it in each request. */
const PLACEHOLDER = '*'.repeat(36);
const NO_BYTES = new Uint8Array(0);
/** The rows of the keyspace with an index are in this many groups. */
const GROUPS = 1000;

/** Sends prepared requests to our gateway, over a connection for each logical client. The body is the value. */
export class HoldfastHttpDriver implements Driver {
  readonly #address: string;
  /** For each operation, a request for each key. */
  readonly #requests: Readonly<Record<Exclude<KeyOpName, 'scan'>, readonly Uint8Array[]>>;
  readonly #keys: Keys;
  readonly #built: Readonly<Record<'transaction' | 'transactionAcross', (Uint8Array | undefined)[]>>;
  readonly #prepared = new Set<Step>();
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
    this.#keys = keys;
    const none = (): undefined[] => Array.from(keys.names, () => undefined);
    this.#built = { transaction: none(), transactionAcross: none() };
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

  async prepare(op: Step): Promise<void> {
    if (this.#prepared.has(op)) return;
    this.#prepared.add(op);
    // A keyspace other than the default one never shares a range with it.
    if (op === 'transactionAcross') await this.#send('POST', '/v1/keyspaces', { name: 'other' });
    if (op !== 'query') return;
    await this.#send('POST', '/v1/keyspaces', { name: 'indexed' });
    await this.#send('POST', '/v1/query', { query: 'CREATE INDEX by_group ON indexed (grp)' });
    const { names, values } = this.#keys;
    for (let first = 0; first < GROUPS * QUERY_ROWS; first += GROUPS) {
      const operations = Array.from({ length: GROUPS }, (_, grp) => {
        const document = JSON.parse(Buffer.from(values[(first + grp) % values.length]).toString()) as object;
        const key = `${names[grp % names.length]}-${first + grp}`;
        return { op: 'put', keyspace: 'indexed', key, value: { ...document, grp } };
      });
      await this.#send('POST', '/v1/batch', { operations });
    }
  }

  start(client: number, op: OpName, key: number, done: Done, rows = SCAN_ROWS): void {
    this.#connections[client].send(this.#request(op, key, rows), (status, body) => {
      if (status === 0) done('the connection broke');
      else if (status < 200 || status >= 300) done(`status ${status}: ${body.toString('latin1', 0, 200)}`);
      else if (op === 'scan') done(body.length > VALUE_BYTES ? undefined : 'an empty scan');
      else if (op === 'query') done(body.length > QUERY_ROWS * VALUE_BYTES ? undefined : 'too few rows');
      else
        done(
          !(op === 'get' || op === 'staleGet') || body.length === VALUE_BYTES
            ? undefined
            : 'not the value that was written',
        );
    });
  }

  close(): void {
    for (const connection of this.#connections) connection.close();
  }

  async #send(method: string, path: string, body: object): Promise<void> {
    const init = { method, headers: JSON_HEADERS, body: JSON.stringify(body) };
    const response = await fetch(`http://${this.#address}${path}`, init);
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${text}`);
  }

  #post(path: string, json: string): Uint8Array {
    return httpRequest('POST', this.#address, path, JSON_HEADERS, Buffer.from(json));
  }

  /** If the key exists, puts it and another one. */
  #transaction(key: number, otherKeyspace: string): Uint8Array {
    const { names, values } = this.#keys;
    const put = (keyspace: string, i: number): string =>
      `{"op":"put","keyspace":"${keyspace}","key":"${names[i]}","value":${Buffer.from(values[i]).toString()}}`;
    const steps = [put('default', key), put(otherKeyspace, this.#keys.partnerOf(key))];
    return this.#post(
      '/v1/transactions',
      `{"checks":[{"key":"${names[key]}","exists":true}],"then":[${steps.join()}]}`,
    );
  }

  #request(op: OpName, key: number, rows: number): Uint8Array {
    if (op === 'transaction' || op === 'transactionAcross') {
      const other = op === 'transaction' ? 'default' : 'other';
      return (this.#built[op][key] ??= this.#transaction(key, other));
    }
    if (op === 'query')
      return this.#post(
        '/v1/query',
        `{"query":"SELECT * FROM indexed WHERE grp = $1","parameters":[${key % GROUPS}]}`,
      );
    if (op === 'scan') {
      const path = `${KEYS_PATH}?start=${this.#keys.names[key]}&limit=${rows}`;
      return httpRequest('GET', this.#address, path, HEADERS, NO_BYTES);
    }
    if (op !== 'put' || !this.#hasKeys) return this.#requests[op][key];
    const request = Buffer.from(this.#requests.put[key]);
    request.write(randomUUID(), request.indexOf(PLACEHOLDER), 'latin1');
    return request;
  }
}
