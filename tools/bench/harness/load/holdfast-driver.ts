import { DirectClient } from '@holdfast/client/direct';
import { Prng } from '@holdfast/io';
import { nodeKernels, SystemClock, systemRandomSeed, TcpNetwork } from '@holdfast/io-node';
import { bytes, type Keyspace } from '@holdfast/client';
import { type OpName, SCAN_ROWS, VALUE_BYTES } from '../workloads.ts';
import type { Done, Driver } from './driver.ts';
import type { Keys } from './keys.ts';
import type { LoadTarget } from './protocol.ts';

/** Our own client library as an application uses it: promises of the typed keyspace, one connection per node. */
export class HoldfastDriver implements Driver {
  readonly #client: DirectClient;
  readonly #keyspace: Keyspace<Uint8Array>;
  readonly #keys: Keys;
  readonly #isLeaderless: boolean;

  constructor(
    { addresses, isLeaderless = false, exactlyOnce = true }: Extract<LoadTarget, { kind: 'holdfast' }>,
    keys: Keys,
  ) {
    this.#keys = keys;
    this.#isLeaderless = isLeaderless;
    this.#client = new DirectClient({
      network: new TcpNetwork(),
      clock: new SystemClock(),
      random: new Prng(systemRandomSeed()),
      kernels: nodeKernels,
      seeds: addresses,
      exactlyOnce,
    });
    this.#keyspace = this.#client.keyspace(isLeaderless ? LEADERLESS : 'default', bytes);
  }

  async connect(): Promise<void> {
    await this.#client.ready();
    if (this.#isLeaderless) await this.#createKeyspace();
  }

  start(_client: number, op: OpName, index: number, done: Done, rows = SCAN_ROWS): void {
    this.#run(op, index, rows).then(done, (error: unknown) => done(String(error)));
  }

  close(): void {
    void this.#client.close();
  }

  async #createKeyspace(): Promise<void> {
    for (let tries = 1; ; tries++) {
      try {
        await this.#client.keyspaces.create(LEADERLESS, { replication: { mode: 'leaderless' } });
        return;
      } catch (error) {
        // A new cluster may not be ready yet.
        if (tries === CREATION_TRIES) throw error;
        await new Promise((resolve) => setTimeout(resolve, 500));
      }
    }
  }

  async #run(op: OpName, index: number, rows: number): Promise<string | undefined> {
    const key = this.#keys.bytes[index];
    switch (op) {
      case 'put':
        await this.#keyspace.set(key, this.#keys.values[index]);
        return undefined;
      case 'get':
        return checked(await this.#keyspace.get(key));
      case 'staleGet':
        return checked(await this.#keyspace.get(key, EVENTUAL));
      case 'scan':
        return this.#scan(key, rows);
      default:
        return `${op} is only measured over HTTP`;
    }
  }

  async #scan(start: Uint8Array, limit: number): Promise<string | undefined> {
    let rows = 0;
    for await (const row of this.#keyspace.scan({ start, limit, pageSize: limit })) {
      if (row.value.length === VALUE_BYTES) rows++;
    }
    return rows > 0 ? undefined : 'an empty scan';
  }
}

const LEADERLESS = 'leaderless';
const CREATION_TRIES = 30;
const EVENTUAL = { consistency: 'eventual' } as const;

function checked(item: { readonly value: Uint8Array } | undefined): string | undefined {
  return item?.value.length === VALUE_BYTES ? undefined : 'not the value that was written';
}
