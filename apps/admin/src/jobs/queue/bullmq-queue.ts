import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from '@holdfast/telemetry';
import {
  type ConnectionOptions,
  createIORedisClient,
  createPostgresBackend,
  type JobsOptions,
  Queue,
  RedisConnection,
  withBackend,
  Worker,
} from 'bullmq';
import { Redis } from 'ioredis';
import type { JobQueue } from './job-queue.ts';

/** Connections to PostgreSQL per queue and per worker. The server allows 100 by default. */
const POSTGRES_CONNECTIONS_MAX = 4;
/** The number of attempts is limited by the record of the job, not by the queue. */
const STALLED_MAX = 1_000_000;
/** Timeout for the first connection, in milliseconds. The client has none of its own. */
const CONNECT_MS_MAX = 10_000;

type Run = (id: string) => Promise<void>;
type Job = { readonly id?: string | undefined };

interface Part {
  on(event: 'error', listener: (error: Error) => void): unknown;
  close(): Promise<void>;
}
interface QueuePart extends Part {
  add(name: string, data: object, options: JobsOptions): Promise<unknown>;
  waitUntilReady(): Promise<unknown>;
}

/** The common interface of both servers. The classes of BullMQ differ in the types of their connections. */
interface Client {
  readonly queue: QueuePart;
  work(run: (job: Job) => Promise<void>, concurrency: number): Part;
}

/**
 * A BullMQ queue on Redis, Valkey or PostgreSQL. A BullMQ job is active for as long as the job runs here, so that
 * BullMQ dashboards show the correct state. If BullMQ loses a lock or a job, the record of the job stays valid, and the
 * feeder adds it again.
 */
export class BullmqQueue implements JobQueue {
  readonly #client: Client;
  readonly #log: Logger;
  #worker: Part | undefined;

  /**
   * @param url `redis://…`, `rediss://…` or `postgres://…`
   * @param name of the queue on the server, one per cluster
   * @throws Error when the server is not reachable within `connectMs`
   */
  static async open(
    url: string,
    name: string,
    log: Logger,
    connectMs = CONNECT_MS_MAX,
  ): Promise<BullmqQueue> {
    const client = /^postgres(ql)?:/.test(url) ? onPostgres(url, name) : onRedis(url, name);
    let lastFailure = 'no answer';
    client.queue.on('error', (error) => {
      lastFailure = error.message;
      log.warn({ reason: lastFailure }, 'the queue has a problem');
    });
    const ready = client.queue.waitUntilReady().then(() => true);
    const isReady = await Promise.race([ready, sleep(connectMs, false, { ref: false })]);
    if (isReady) return new BullmqQueue(client, log);
    ready.catch(() => undefined);
    client.queue.close().catch(() => undefined);
    throw new Error(`HOLDFAST_QUEUE_URL: the server is not reached within ${connectMs} ms: ${lastFailure}`);
  }

  private constructor(client: Client, log: Logger) {
    this.#client = client;
    this.#log = log;
  }

  async enqueue(id: string): Promise<void> {
    // The server ignores a job with an existing id, so completed ones must be removed.
    await this.#client.queue.add('job', {}, { jobId: id, removeOnComplete: true, removeOnFail: true });
  }

  work(run: Run, concurrency: number): void {
    this.#worker = this.#client.work(async ({ id = '' }) => run(id), concurrency);
    this.#worker.on('error', (error) => this.#log.warn({ reason: error.message }, 'the queue has a problem'));
  }

  async close(): Promise<void> {
    await this.#worker?.close();
    await this.#client.queue.close();
  }
}

function onRedis(url: string, name: string): Client {
  // BullMQ itself finds only a client that npm has installed beside it, which depends on other packages.
  RedisConnection.clientFactory = ({ url: address = url, ...options }) =>
    createIORedisClient(new Redis(address, options));
  const connection: ConnectionOptions = { url, maxRetriesPerRequest: null };
  return {
    queue: new Queue(name, { connection }),
    work: (run, concurrency) =>
      new Worker(name, run, { connection, concurrency, maxStalledCount: STALLED_MAX }),
  };
}

function onPostgres(connectionString: string, name: string): Client {
  const postgres = withBackend(createPostgresBackend);
  const connection = { connectionString, max: POSTGRES_CONNECTIONS_MAX, migrate: true };
  return {
    queue: new postgres.Queue(name, { connection }),
    work: (run, concurrency) =>
      new postgres.Worker(name, run, { connection, concurrency, maxStalledCount: STALLED_MAX }),
  };
}
