import { createHistogram } from 'node:perf_hooks';
import { setTimeout as delay } from 'node:timers/promises';
import { hostAndPort } from '../harness/load/address.ts';
import { HttpConnection, httpRequest } from '../harness/load/http-connection.ts';
import { numberedKey, randomValue } from '../harness/benchmark-cluster.ts';
import { ROOT_KEY } from '../harness/systems/cluster-id.ts';

const CLIENTS = 64;
/** Pause between two gets of the probed key, in milliseconds. */
const PROBE_MS = 2;
/** A prime. Multiplying by it shuffles the row numbers. */
const STRIDE = 2_654_435_761;
const HEADERS = { Authorization: `Bearer ${ROOT_KEY}` };

export interface GetResult {
  readonly gets: number;
  readonly perSecond: number;
  /** Of a further client that reads one cached key. */
  readonly probeP99Ms: number;
}

/** Numbered rows behind a gateway, used by 64 clients with a connection each. */
export class HttpRows implements Disposable {
  readonly #address: string;
  readonly #valueBytes: number;
  readonly #connections: readonly HttpConnection[];
  readonly #probe: HttpConnection;

  constructor(address: string, valueBytes: number) {
    const { host, port } = hostAndPort(address);
    this.#address = address;
    this.#valueBytes = valueBytes;
    this.#connections = Array.from({ length: CLIENTS }, () => new HttpConnection(host, port));
    this.#probe = new HttpConnection(host, port);
  }

  /**
   * Writes the rows below `count` once, in a shuffled order, and repeats a request that the cluster has refused.
   *
   * @param batchRows rows per request; above 1, they are sent as batches
   */
  async load(count: number, batchRows = 1): Promise<void> {
    let next = 0;
    const takeRow = (): number => (next++ * (STRIDE % count)) % count;
    const write = async (connection: HttpConnection): Promise<void> => {
      while (next < count) {
        const rows = Array.from({ length: Math.min(batchRows, count - next) }, takeRow);
        const request = batchRows === 1 ? this.#put(rows[0]) : this.#putAll(rows);
        for (let { status } = await send(connection, request); status >= 207 || status === 0;) {
          if (![207, 429].includes(status) && status < 503)
            throw new Error(`row ${rows[0]}: status ${status}`);
          await delay(50);
          ({ status } = await send(connection, request));
        }
      }
    };
    await Promise.all(this.#connections.map(write));
  }

  /** Reads random rows below `count`, as fast as possible or at a limited rate. */
  async get(count: number, seconds: number, perSecondMax = Infinity): Promise<GetResult> {
    const startMs = performance.now();
    const isOver = (): boolean => performance.now() - startMs >= seconds * 1000;
    let gets = 0;
    const read = async (connection: HttpConnection): Promise<void> => {
      while (!isOver()) {
        const earlyMs = startMs + (gets++ * 1000) / perSecondMax - performance.now();
        if (earlyMs > 0) await delay(earlyMs);
        await this.#get(connection, Math.floor(Math.random() * count));
      }
    };
    const latencies = createHistogram();
    const probe = async (): Promise<void> => {
      while (!isOver()) {
        const sinceMs = performance.now();
        await this.#get(this.#probe, 0);
        latencies.record(Math.ceil((performance.now() - sinceMs) * 1000));
        await delay(PROBE_MS);
      }
    };
    await Promise.all([...this.#connections.map(read), probe()]);
    const perSecond = (gets * 1000) / (performance.now() - startMs);
    return { gets, perSecond, probeP99Ms: latencies.percentile(99) / 1000 };
  }

  [Symbol.dispose](): void {
    for (const connection of [...this.#connections, this.#probe]) connection.close();
  }

  #put(row: number): Uint8Array {
    const headers = { ...HEADERS, 'Content-Type': 'application/octet-stream' };
    return httpRequest('PUT', this.#address, rowPath(row), headers, randomValue(this.#valueBytes));
  }

  #putAll(rows: readonly number[]): Uint8Array {
    const operations = rows.map((row) => ({
      op: 'put',
      key: numberedKey(row),
      base64: Buffer.from(randomValue(this.#valueBytes)).toString('base64'),
    }));
    const headers = { ...HEADERS, 'Content-Type': 'application/json' };
    return httpRequest(
      'POST',
      this.#address,
      '/v1/batch',
      headers,
      Buffer.from(JSON.stringify({ operations })),
    );
  }

  async #get(connection: HttpConnection, row: number): Promise<void> {
    const request = httpRequest('GET', this.#address, rowPath(row), HEADERS, new Uint8Array(0));
    const { status, bytes } = await send(connection, request);
    if (status !== 200 || bytes !== this.#valueBytes)
      throw new Error(`GET ${rowPath(row)}: status ${status} with ${bytes} bytes`);
  }
}

function rowPath(row: number): string {
  return `/v1/keyspaces/default/keys/${numberedKey(row)}`;
}

function send(
  connection: HttpConnection,
  request: Uint8Array,
): Promise<Readonly<Record<'status' | 'bytes', number>>> {
  return new Promise((resolve) =>
    connection.send(request, (status, body) => resolve({ status, bytes: body.length })),
  );
}
