import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, HoldfastError } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { type ConnectOptions, open } from '@holdfast/client/node';
import { compareBytes, EMPTY_BYTES, keyspaceId } from '@holdfast/io';
import { until } from '@holdfast/launcher';
import {
  type Cluster,
  Coverage,
  SETTLE_MS_DEFAULT,
  type TestClientOptions,
  type TestClock,
  Violation,
} from '@holdfast/sim';
import { DEFAULT_KEYSPACE } from '@holdfast/store';

const POLL_MS = 10;
const COMPARISON_MS_MAX = 60_000;

/** What a store may answer while its nodes and links fail. Every other refusal is a bug of the store. */
const TOLERATED_CODES: ReadonlySet<string> = new Set([
  'HF_NOT_LEADER',
  'HF_WRONG_RANGE',
  'HF_NO_QUORUM',
  'HF_TIMEOUT',
  'HF_DEADLINE_EXCEEDED',
  'HF_OVERLOADED',
  'HF_UNAVAILABLE',
  'HF_CONNECTION_LOST',
]);

const REAL_CLOCK: TestClock = {
  nowMs: () => performance.now(),
  schedule(delayMs, task) {
    const timer = setTimeout(task, delayMs);
    return () => clearTimeout(timer);
  },
  sleep,
};

/** A {@link Cluster} that a test sees only through clients, and for which it waits in real time. */
export abstract class RealTimeCluster implements Cluster, AsyncDisposable {
  readonly clock = REAL_CLOCK;
  readonly coverage = new Coverage();
  slowdown = 1;
  /** The messages of all errors that the requests of workloads have ended with. */
  readonly errors: string[] = [];
  readonly #clients: Client[] = [];
  #client: DirectClient | undefined;
  #failure: { readonly error: unknown } | undefined;

  abstract newClient(options?: TestClientOptions): DirectClient;

  /** A further client that is connected to a gateway. The cluster closes it. */
  newGatewayClient(gatewayUrl: string, token: string, options: ConnectOptions = {}): Client {
    return this.own(open(gatewayUrl, { ...options, token }));
  }

  tolerates({ code, message }: HoldfastError): boolean {
    this.errors.push(message);
    return TOLERATED_CODES.has(code);
  }

  fail(error: unknown): void {
    this.#failure ??= { error };
  }

  async pass(ms: number, isDone: () => boolean = () => false): Promise<void> {
    for (const endMs = performance.now() + ms; ; await sleep(POLL_MS)) {
      if (this.#failure !== undefined) throw this.#failure.error;
      if (isDone() || performance.now() >= endMs) return;
    }
  }

  async settle<T>(
    work: Promise<T>,
    timeoutMs = SETTLE_MS_DEFAULT,
    what = 'what the test waits for',
  ): Promise<T> {
    let isSettled = false;
    const mark = (): boolean => (isSettled = true);
    work.then(mark, mark);
    await this.pass(timeoutMs, () => isSettled);
    if (!isSettled) throw new Violation('liveness-converge', `${what} does not end`);
    return work;
  }

  async recover(timeoutMs: number): Promise<void> {
    const { cluster } = (this.#client ??= this.newClient());
    await until('every range has a leader', timeoutMs, async () =>
      (await cluster.status()).ranges.every(({ leader }) => leader !== 0),
    );
  }

  /** Compares the default keyspace among all replicas that are running. */
  async checkReplicas(): Promise<void> {
    const { cluster, replicas } = (this.#client ??= this.newClient());
    const running = (await cluster.status()).members.flatMap(({ id, connected }) => (connected ? [id] : []));
    const findRange = async (key: Uint8Array) =>
      (await cluster.fetchRanges()).findLast(
        ({ start }) => (start.keyspace - DEFAULT_KEYSPACE.id || compareBytes(start.key, key)) <= 0,
      );
    for (let from: Uint8Array | undefined = EMPTY_BYTES; from !== undefined;) {
      const key: Uint8Array = from;
      const range = await findRange(key);
      const nodes = running.filter((id) => range?.nodes.includes(id));
      const { agree, digests, next } = await replicas.compare(keyspaceId(DEFAULT_KEYSPACE.id), key, nodes, {
        deadlineMs: COMPARISON_MS_MAX,
      });
      // A replica can move to another node during the comparison.
      const remaining = (await findRange(key))?.nodes ?? [];
      if (digests.some(({ node, failure }) => failure !== undefined && !remaining.includes(node))) continue;
      if (!agree || digests.length === 0 || digests.some(({ failure }) => failure !== undefined))
        throw new Violation('equal-replicas', `range ${range?.id}: ${JSON.stringify(digests)}`);
      from = next;
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.reset();
  }

  /** Closes the clients, and forgets their errors. */
  protected async reset(): Promise<void> {
    [this.#client, this.#failure] = [undefined, undefined];
    this.errors.length = 0;
    await Promise.all(this.#clients.splice(0).map((client) => client.close()));
  }

  /** Closes the client together with the cluster. */
  protected own<C extends Client>(client: C): C {
    this.#clients.push(client);
    return client;
  }
}
