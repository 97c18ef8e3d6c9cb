import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { freeClusterPorts, LocalCluster } from '@holdfast/launcher';
import { request as send } from 'undici';
import { START_MS } from '../framework/server-processes.ts';
import { KEYSPACE, type Request } from './cases.ts';
import type { Reading } from './probe.ts';
import { DynamoDbSigner } from '../../tools/dynamodb-signer.ts';

/** What one request has cost the process that it affected most. */
export interface Cost extends Reading {
  readonly request: Request;
  /** 0: no response in time. */
  readonly status: number;
  /** The process with the longest block. */
  readonly process: string;
}

/** A process whose event loop does not answer its probe for this long counts as blocked for ever. */
const HANG_MS = 20_000;
/** Long work that yields is legitimate, so the fuzzer does not wait for its end. */
const DEADLINE_MS = 2_000;
const POLL_MS = 50;
const DEAD: Reading = { blockMs: Infinity, cpuMs: Infinity, grownBytes: 0 };

/** Three data nodes and a gateway with default settings, each with a probe. */
export class ProbedCluster implements AsyncDisposable {
  readonly #cluster: LocalCluster;
  readonly #names: readonly string[];
  #signer: DynamoDbSigner | undefined;

  /** @param root the checkout whose build the processes run */
  static async start(root: string): Promise<ProbedCluster> {
    const dataDirectory = mkdtempSync(join(tmpdir(), 'holdfast-cost-'));
    const probe = pathToFileURL(join(import.meta.dirname, 'probe.ts')).href;
    const settings = {
      NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} --import ${probe}`,
      COST_PROBE_DIRECTORY: dataDirectory,
    };
    const ports = await freeClusterPorts();
    const options = { root, dataDirectory, ports, gatewaySettings: settings, nodeSettings: settings };
    const probed = new ProbedCluster(new LocalCluster({ ...options, onLine: () => undefined }));
    try {
      for (const name of probed.#names) probed.#cluster.spawn(name);
      await probed.#cluster.ready(START_MS, probed.#names);
    } catch (error) {
      await probed[Symbol.asyncDispose]();
      throw error;
    }
    return probed;
  }

  private constructor(cluster: LocalCluster) {
    this.#cluster = cluster;
    this.#names = cluster.names.filter((name) => name !== 'admin');
  }

  /** Sends the requests one after the other, and deletes their keyspace. Ends early when a process hangs or has ended. */
  async run(requests: readonly Request[]): Promise<readonly Cost[]> {
    const costs: Cost[] = [];
    await this.#read();
    for (const request of [
      ...requests,
      { method: 'DELETE', path: `/v1/keyspaces/${KEYSPACE}?confirm=${KEYSPACE}` },
    ]) {
      const status = await this.#send(request);
      const cost = { request, status, ...(await this.#read()) };
      costs.push(cost);
      if (cost.blockMs === Infinity) break;
    }
    return costs;
  }

  async #send({ method, path, headers, body, repeatWhile }: Request): Promise<number> {
    const { gatewayUrl, rootKey } = this.#cluster;
    const own =
      path === '/dynamodb'
        ? await this.#sign(headers, body)
        : { authorization: `Bearer ${rootKey}`, 'holdfast-deadline-ms': String(DEADLINE_MS) };
    const signal = AbortSignal.timeout(HANG_MS);
    try {
      for (; ; await sleep(POLL_MS)) {
        const options = { method, headers: { ...own, ...headers }, body: body ?? null, signal };
        const response = await send(gatewayUrl + path, options);
        // A watch has no end.
        const isStream = path.includes('/watch') && response.statusCode === 200;
        if (isStream) response.body.on('error', () => undefined).destroy();
        const text = isStream ? '' : await response.body.text();
        if (repeatWhile?.test(text) !== true) return response.statusCode;
      }
    } catch {
      // A gateway may close the connection of a request that it refuses. The probes tell whether it has survived.
      return 0;
    }
  }

  async #sign(headers: Request['headers'], body: Request['body']): Promise<Record<string, string>> {
    const { gatewayUrl, rootKey } = this.#cluster;
    this.#signer ??= await DynamoDbSigner.create(gatewayUrl, rootKey);
    return this.#signer.sign(headers ?? {}, body ?? '');
  }

  async #read(): Promise<Reading & { readonly process: string }> {
    const readings = await Promise.all(
      this.#names.map(async (name) => {
        const path = join(this.#cluster.dataDirectory, `${this.#cluster.getPid(name)}.sock`);
        const socket = connect({ path, signal: AbortSignal.timeout(HANG_MS) });
        return { process: name, ...((await json(socket).catch(() => DEAD)) as Reading) };
      }),
    );
    const [worst] = readings.toSorted((x, y) => y.blockMs - x.blockMs || 0);
    const most = (name: keyof Reading): number => Math.max(...readings.map((reading) => reading[name]));
    return { ...worst, cpuMs: most('cpuMs'), grownBytes: most('grownBytes') };
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#cluster.kill();
    rmSync(this.#cluster.dataDirectory, { recursive: true, force: true, maxRetries: 10 });
    return Promise.resolve();
  }
}
