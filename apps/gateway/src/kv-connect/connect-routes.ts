import { randomBytes } from 'node:crypto';
import { callerOf } from '@holdfast/access';
import type { Operation } from '@holdfast/client';
import { MessageError, readWatch } from '@holdfast/deno-kv';
import { holdfastErrorOf, replyProblem } from '@holdfast/service';
import { Consistency, HoldfastError, OpKind } from '@holdfast/wire';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { exchangeOf } from '../exchange/exchange.ts';
import type { Faults } from '../faults.ts';
import type { StoreClient, WatchClient } from '../store-client.ts';
import { replyWhole } from '../whole-reply.ts';
import { MESSAGE_TYPE, translateProblem } from './connect-problem.ts';
import { type ConnectCall, type ConnectOperations, DEADLINE_MS } from './connect-operations.ts';
import { checkWatch, READ_BODY_BYTES_MAX, WATCHES_MAX, WRITE_BODY_BYTES_MAX } from './limits.ts';
import { type EndpointLevel, metadataFor } from './metadata.ts';
import { ANY_KEY } from './transaction-of.ts';
import { WatchFrames } from './watch-frames.ts';

/** The existence of a keyspace is checked for this long, in milliseconds. */
const PROBE_MS = 1000;

/** The two endpoints of each client, as {@link metadataFor} names them. */
const ENDPOINT = '/kv/:keyspace/:level(^(?:strong|eventual)$)/:client';
export const READ_ROUTE = `${ENDPOINT}/snapshot_read`;
export const WRITE_ROUTE = `${ENDPOINT}/atomic_write`;

interface ConnectRoute {
  readonly Params: { readonly keyspace: string; readonly level: EndpointLevel; readonly client: string };
}
type ConnectRequest = FastifyRequest<ConnectRoute>;

/**
 * KV Connect, the protocol of Deno KV: `Deno.openKv('http://gateway/kv/default')`. Its specification is
 * `proto/kv-connect.md` in denoland/denokv; how its clients behave beyond that is in `docs/guide/deno-kv.md`.
 */
export function addConnectRoutes(
  fastify: FastifyInstance,
  client: StoreClient & WatchClient,
  operations: ConnectOperations,
): void {
  void fastify.register((routes, _options, done) => {
    const connect = new ConnectRoutes(client, operations);
    routes.addHook('onSend', translateProblem);
    routes.setErrorHandler((error, { id, server }, reply) =>
      replyProblem(reply, connectErrorOf(error, server.faults, id)),
    );
    routes.post<ConnectRoute>('/kv/:keyspace', { bodyLimit: READ_BODY_BYTES_MAX }, connect.exchange);
    routes.post<ConnectRoute>('/kv/:keyspace/', { bodyLimit: READ_BODY_BYTES_MAX }, connect.exchange);
    routes.post<ConnectRoute>(READ_ROUTE, { bodyLimit: READ_BODY_BYTES_MAX }, connect.read);
    routes.post<ConnectRoute>(WRITE_ROUTE, { bodyLimit: WRITE_BODY_BYTES_MAX }, connect.write);
    routes.post<ConnectRoute>(`${ENDPOINT}/watch`, { bodyLimit: READ_BODY_BYTES_MAX }, connect.watch);
    // Open responses would delay the shutdown of the server.
    routes.addHook('preClose', connect.drain);
    done();
  });
}

/** The error for a response. An unexpected exception is logged, because clients get no status of 500 or more. */
export function connectErrorOf(thrown: unknown, faults: Faults, request: string): HoldfastError {
  if (thrown instanceof MessageError) return new HoldfastError('HF_BAD_REQUEST', { detail: thrown.message });
  const error = holdfastErrorOf(thrown);
  if (error !== thrown && error.code === 'HF_INTERNAL') faults.note('answer', thrown, request);
  return error;
}

class ConnectRoutes {
  readonly #client: StoreClient & WatchClient;
  readonly #operations: ConnectOperations;
  readonly #watches = new Set<WatchFrames>();

  constructor(client: StoreClient & WatchClient, operations: ConnectOperations) {
    this.#client = client;
    this.#operations = operations;
  }

  readonly exchange = async (request: ConnectRequest, reply: FastifyReply): Promise<void> => {
    const { keyspace } = request.params;
    const granted = callerOf(request).rowsOf('read', keyspace);
    const metadata = metadataFor(request, keyspace, randomBytes(9).toString('base64url'), Date.now());
    await this.#findKeyspace(granted.keyspace);
    // Without a charset, which `@deno/kv` does not accept.
    replyWhole(reply, ['Content-Type', 'application/json'], Buffer.from(metadata));
  };

  /** Any replica can determine whether the keyspace exists. Without a response, clients have to try. */
  async #findKeyspace(keyspace: Operation['keyspace']): Promise<void> {
    const probe = { kind: OpKind.getRevision, keyspace, key: ANY_KEY, consistency: Consistency.eventual };
    try {
      await this.#client.execute({ ...probe, deadlineMs: PROBE_MS });
    } catch (error) {
      if (error instanceof HoldfastError && error.code === 'HF_KEYSPACE_NOT_FOUND') throw error;
    }
  }

  readonly read = async (request: ConnectRequest, reply: FastifyReply): Promise<void> => {
    replyWhole(reply, ['Content-Type', MESSAGE_TYPE], await this.#operations.read(callOf(request)));
  };

  readonly watch = async (request: ConnectRequest, reply: FastifyReply): Promise<void> => {
    const keys = readWatch(bodyOf(request));
    checkWatch(keys);
    if (this.#watches.size >= WATCHES_MAX)
      throw new HoldfastError('HF_OVERLOADED', { detail: 'too many watches' });
    const client = this.#client;
    const frames = new WatchFrames(reply, keys, {
      client,
      watches: client,
      caller: callerOf(request),
      keyspace: request.params.keyspace,
      deadlineMs: DEADLINE_MS,
      isDeno: isDeno(request),
      exchange: exchangeOf(request),
      longWork: request.server.longWork,
      closed: () => this.#watches.delete(frames),
    });
    this.#watches.add(frames);
    await frames.begin();
  };

  /** Ends every watch. Clients begin again, at another gateway. */
  readonly drain = (done: () => void): void => {
    for (const frames of this.#watches) frames.end();
    done();
  };

  readonly write = async (request: ConnectRequest, reply: FastifyReply): Promise<void> => {
    const call = callOf(request);
    const writing = this.#operations.write(call);
    reply.raw.once('close', () => {
      if (!reply.raw.writableEnded) this.#operations.left(call, writing);
    });
    replyWhole(reply, ['Content-Type', MESSAGE_TYPE], await writing);
  };
}

function callOf(request: ConnectRequest): ConnectCall {
  return {
    caller: callerOf(request),
    exchange: exchangeOf(request),
    keyspace: request.params.keyspace,
    level: request.params.level,
    url: request.raw.url ?? '',
    isDeno: isDeno(request),
    body: bodyOf(request),
  };
}

function bodyOf({ body }: FastifyRequest): Uint8Array {
  return body instanceof Uint8Array ? body : new Uint8Array(0);
}

function isDeno({ headers }: FastifyRequest): boolean {
  return headers['user-agent']?.startsWith('Deno/') === true;
}
