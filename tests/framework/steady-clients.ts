import { pause } from '@holdfast/launcher';
import type { Answer, Http } from './http.ts';

/** Keys of each client. */
const KEYS = 200;
const THINK_MS = 20;

/** Clients that write and read their own keys of a leaderless keyspace, one request after the other, until they are stopped. */
export class SteadyClients {
  /** What was answered with anything but a success. */
  readonly failures: string[] = [];
  /** The last acknowledged value of each key. */
  readonly written = new Map<string, string>();
  done = 0;
  slowestMs = 0;
  readonly #http: Http;
  readonly #path: string;
  readonly #running: readonly Promise<void>[];
  #isStopped = false;

  constructor(http: Http, keyspace: string, count: number) {
    this.#http = http;
    this.#path = `/v1/keyspaces/${keyspace}/keys/`;
    this.#running = Array.from({ length: count }, (_, client) => this.#run(client));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }

  async #run(client: number): Promise<void> {
    // Its writes reach different replicas: the later one has to have the later revision.
    let seen = '0';
    for (let i = 0; !this.#isStopped; i++) {
      const key = `steady-${client}-${i % KEYS}`;
      const value = `${client}-${i}`;
      const written = await this.#call('PUT', key, value, { 'holdfast-min-revision': seen });
      if (written !== undefined) {
        seen = String(written.headers['etag']).replaceAll('"', '');
        this.written.set(key, value);
      }
      const read = await this.#call('GET', key);
      if (read !== undefined && !read.body.toString().startsWith(`${client}-`))
        this.failures.push(`${key} has ${read.body.toString()}`);
      await pause(THINK_MS);
    }
  }

  /** Undefined: it failed. */
  async #call(
    method: 'GET' | 'PUT',
    key: string,
    body?: string,
    headers?: Readonly<Record<string, string>>,
  ): Promise<Answer | undefined> {
    const sentMs = performance.now();
    let failure: string;
    try {
      const answer = await this.#http.request(method, `${this.#path}${key}`, {
        ...(body !== undefined && { body }),
        ...(headers !== undefined && { headers }),
      });
      if (answer.status === 200) return answer;
      // A read can reach a replica before the first write of the key does.
      if (method === 'GET' && answer.status === 404) return undefined;
      failure = `${answer.status} ${answer.body.toString()}`;
    } catch (error) {
      failure = String(error);
    } finally {
      this.slowestMs = Math.max(this.slowestMs, performance.now() - sentMs);
      this.done++;
    }
    this.failures.push(`${method} ${key}: ${failure}`);
    return undefined;
  }
}
