import { SharedPlaces } from '@holdfast/catalog';
import { randomBytes } from 'node:crypto';
import { RequireToken } from '@holdfast/access';
import { readWatch } from '@holdfast/deno-kv';
import { RouteOptions } from '@holdfast/http';
import { HoldfastError } from '@holdfast/wire';
import {
  type BeforeApplicationShutdown,
  Controller,
  type ExceptionFilter,
  Inject,
  Post,
  Req,
  Res,
  UseFilters,
} from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { getRequestContext, Store } from '../core/exchange/request-context.ts';
import { replyWhole } from '../core/whole-reply.ts';
import { type ConnectCall, ConnectOperations, DEADLINE_MS } from './connect-operations.ts';
import { MESSAGE_TYPE, replyConnectError, translateProblem } from './connect-problem.ts';
import { checkWatch, READ_BODY_BYTES_MAX, WATCHES_MAX, WRITE_BODY_BYTES_MAX } from './limits.ts';
import { type EndpointLevel, metadataFor } from './metadata.ts';
import { WatchFrames } from './watch-frames.ts';
import { refuseCoordination } from '../core/request-options.ts';
import type { CallerClient } from '../core/caller/caller-client.ts';
import { Streams } from '../core/access-gate.ts';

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

/** For errors before the controller runs, such as a missing token or too large a body. */
const ERROR_HOOKS = { onSend: translateProblem, errorHandler: replyConnectError };
const ERROR_FILTER: ExceptionFilter = {
  catch: (thrown, host) => replyConnectError(thrown, host.getArgByIndex(0), host.getArgByIndex(1)),
};

/**
 * KV Connect, the protocol of Deno KV: `Deno.openKv('http://gateway/kv/default')`. Its specification is
 * `proto/kv-connect.md` in denoland/denokv; how its clients behave beyond that is in `docs/reference/deno-kv.md`.
 */
@Controller()
@UseFilters(ERROR_FILTER)
export class ConnectController implements BeforeApplicationShutdown {
  readonly #places = new SharedPlaces(WATCHES_MAX);
  readonly #watches = new Set<WatchFrames>();

  constructor(@Inject(ConnectOperations) private readonly operations: ConnectOperations) {}

  @Post('kv/:keyspace')
  @RequireToken()
  @RouteOptions({ ...ERROR_HOOKS, bodyLimit: READ_BODY_BYTES_MAX, allowTrailingSlash: true })
  async exchange(
    @Store() client: CallerClient,
    @Req() request: ConnectRequest,
    @Res() reply: FastifyReply,
  ): Promise<void> {
    const { keyspace } = request.params;
    const granted = client.openReadable(keyspace);
    const metadata = metadataFor(request, keyspace, randomBytes(9).toString('base64url'), Date.now());
    // Without a response from a replica, clients have to try.
    await granted.checkKeyspaceExists(PROBE_MS);
    // Without a charset, which `@deno/kv` does not accept.
    replyWhole(reply, ['Content-Type', 'application/json'], Buffer.from(metadata));
  }

  @Post(READ_ROUTE)
  @RequireToken()
  @RouteOptions({ ...ERROR_HOOKS, bodyLimit: READ_BODY_BYTES_MAX })
  async read(@Req() request: ConnectRequest, @Res() reply: FastifyReply): Promise<void> {
    replyWhole(reply, ['Content-Type', MESSAGE_TYPE], await this.operations.read(toCall(request)));
  }

  @Post(`${ENDPOINT}/watch`)
  @Streams('events')
  @RequireToken()
  @RouteOptions({ ...ERROR_HOOKS, bodyLimit: READ_BODY_BYTES_MAX })
  async watch(@Req() request: ConnectRequest, @Res() reply: FastifyReply): Promise<void> {
    const keys = readWatch(requireBody(request));
    checkWatch(keys);
    const { owner } = getRequestContext(request).caller;
    if (!this.#places.hasPlaceFor(owner))
      throw new HoldfastError('HF_OVERLOADED', { detail: 'too many watches' });
    const frames = new WatchFrames(reply, keys, {
      keyspace: request.params.keyspace,
      deadlineMs: DEADLINE_MS,
      isDeno: isDeno(request),
      exchange: getRequestContext(request),
      longWork: request.server.longWork,
      closed: () => {
        this.#watches.delete(frames);
        this.#places.release(frames);
      },
    });
    this.#watches.add(frames);
    this.#places.take(frames, owner);
    await frames.begin();
  }

  /** Ends every watch. They would delay the shutdown, and their clients reconnect to another gateway. */
  beforeApplicationShutdown(): void {
    for (const frames of this.#watches) frames.end();
  }

  @Post(WRITE_ROUTE)
  @RequireToken()
  @RouteOptions({ ...ERROR_HOOKS, bodyLimit: WRITE_BODY_BYTES_MAX })
  async write(@Req() request: ConnectRequest, @Res() reply: FastifyReply): Promise<void> {
    const call = toCall(request);
    const writing = this.operations.write(call);
    reply.raw.once('close', () => {
      if (!reply.raw.writableEnded) this.operations.left(call, writing);
    });
    replyWhole(reply, ['Content-Type', MESSAGE_TYPE], await writing);
  }
}

function toCall(request: ConnectRequest): ConnectCall {
  refuseCoordination(request.headers, 'Deno KV');
  return {
    exchange: getRequestContext(request),
    keyspace: request.params.keyspace,
    level: request.params.level,
    url: request.raw.url ?? '',
    isDeno: isDeno(request),
    body: requireBody(request),
  };
}

function requireBody({ body }: FastifyRequest): Uint8Array {
  return body instanceof Uint8Array ? body : new Uint8Array(0);
}

function isDeno({ headers }: FastifyRequest): boolean {
  return headers['user-agent']?.startsWith('Deno/') === true;
}
