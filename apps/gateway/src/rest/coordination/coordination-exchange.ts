import type { Named } from '@holdfast/client';
import {
  checkName,
  type Coordination,
  fromJsonForm,
  type FromJsonForm,
  JSON_TEXT_MEMBERS,
  type RequestOptions,
  toJsonForm,
  type WriteOptions,
} from '@holdfast/coordination';
import { extendRouteConfig, readIfVersion } from '@holdfast/http';
import { decodeUtf8 } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { createParamDecorator } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { z } from 'zod';
import { getRequestContext, type RequestContext } from '../../core/exchange/request-context.ts';
import { readIdempotency } from '../../core/idempotency.ts';
import { readJsonBody, readMember } from '../../core/json-body.ts';
import { type KeyTarget, pathEndsWith, readKeyTarget } from '../keys/key-target.ts';
import { withOutcome } from '../../core/reply-sink.ts';
import { readDeadline } from '../../core/request-options.ts';
import { type CallTraits, runOnce } from '../../core/run-once.ts';
import type { ApiRequest } from '../../core/exchange/api-request.ts';

/** Largest body of a request for a lease, a lock, a queue or a rate limit, in bytes. */
const COORDINATION_BODY_BYTES_MAX = 1024 * 1024;
const BODY = { bytesMax: COORDINATION_BODY_BYTES_MAX, rawMembers: JSON_TEXT_MEMBERS };

/** A request for a lease, a lock, an election, a queue or a rate limit. */
export class CoordinationRequest<Request extends ApiRequest = ApiRequest> {
  readonly request: Request;
  readonly coordination: Coordination;
  readonly context: RequestContext;
  /** The end of the path after the name. */
  #suffix = '';

  constructor(request: Request) {
    this.request = request;
    this.context = getRequestContext(request);
    this.coordination = this.context.client.coordination;
  }

  /** Whether the path ends with a colon and this action, which is then no part of the name. */
  hasAction(action: string): boolean {
    const hasIt = pathEndsWith(this.request.url, `:${action}`);
    if (hasIt) this.#suffix = `:${action}`;
    return hasIt;
  }

  /** The action of the path. @throws HoldfastError `HF_BAD_REQUEST` if it has none of these */
  action<const A extends string>(...actions: readonly A[]): A {
    const found = actions.find((action) => this.hasAction(action));
    if (found !== undefined) return found;
    const detail = `the path must end with one of ${actions.map((action) => `:${action}`).join(', ')}`;
    throw new HoldfastError('HF_BAD_REQUEST', { detail });
  }

  /** The keyspace and the name as the path has them. */
  target(): Named & { readonly keyspace: string } {
    const { keyspace, key } = readTarget(this.request.url, this.#suffix);
    const name = decodeUtf8(key) ?? '';
    checkName('the name', name);
    return { keyspace, name };
  }

  /** No body is an empty object. @throws HoldfastError `HF_BAD_REQUEST`, `HF_UNSUPPORTED_MEDIA_TYPE` */
  body<S extends z.ZodType>(schema: S): FromJsonForm<z.output<S>> {
    const { body } = this.request;
    const isEmpty = body === undefined || (body instanceof Uint8Array && body.length === 0);
    return fromJsonForm(isEmpty ? readMember(schema, {}, []) : readJsonBody(this.request, schema, BODY));
  }

  query<S extends z.ZodType>(schema: S): FromJsonForm<z.output<S>> {
    return fromJsonForm(readMember(schema, { ...(this.request.query as object) }, []));
  }

  /** The options of a request that keeps no record of its result. */
  options(): RequestOptions {
    this.refuse('Idempotency-Key');
    this.refuse('Holdfast-Repeated-Since');
    return this.commonOptions();
  }

  /** The options of a request that can have an idempotency key. */
  writeOptions(): WriteOptions {
    return { ...this.commonOptions(), ...readIdempotency(this.request) };
  }

  protected commonOptions(): RequestOptions {
    return { deadlineMs: readDeadline(this.request) };
  }

  /** All actions of a resource share one route, so the check of its inputs cannot tell which of them has a field. */
  protected refuse(field: string): void {
    if (this.request.headers[field.toLowerCase()] === undefined) return;
    throw new HoldfastError('HF_BAD_REQUEST', { detail: `this request does not support ${field}` });
  }
}

/** A {@link CoordinationRequest} that the framework handles, and its response. */
export class CoordinationExchange extends CoordinationRequest<FastifyRequest> {
  readonly reply: FastifyReply;

  constructor(request: FastifyRequest, reply: FastifyReply) {
    super(request);
    this.reply = reply;
  }

  /** Executes a change that reads before it writes, once for all copies of the request. By default, it needs `write` for its target. */
  runOnce<T>(change: (options: RequestOptions) => Promise<T>, traits: CallTraits = {}): Promise<T> {
    this.refuse('Holdfast-Repeated-Since');
    const ifVersion = readIfVersion(this.request.headers);
    return runOnce(this.request, () => change({ ...this.commonOptions(), ifVersion }), {
      isFrequent: true,
      permit: (caller) => void caller.permitName('write', this.target()),
      ...traits,
    });
  }

  /** The body of the response: the result with its members in snake case. */
  respond(result: object): string {
    const body = toJsonForm(result);
    try {
      this.context.holdLarge(body.length);
    } catch (error) {
      throw error instanceof HoldfastError && this.request.method !== 'GET'
        ? withOutcome(error, 'applied')
        : error;
    }
    void this.reply.header('content-type', 'application/json');
    return body;
  }
}

/** The {@link CoordinationExchange} of a controller method. */
export function Exchange(): ParameterDecorator {
  const create = createParamDecorator((_: unknown, context) => {
    const http = context.switchToHttp();
    return new CoordinationExchange(http.getRequest(), http.getResponse());
  });
  return (target, name, index) => {
    create()(target, name, index);
    // Large bodies are then parsed in steps.
    extendRouteConfig(Reflect.get(target, name ?? '') as object, { rawMembers: JSON_TEXT_MEMBERS });
  };
}

/** A name is written like a key. */
function readTarget(url: string, suffix: string): KeyTarget {
  try {
    return readKeyTarget(url, undefined, suffix);
  } catch (error) {
    if (!(error instanceof HoldfastError) || error.code === 'HF_KEYSPACE_NOT_FOUND') throw error;
    throw new HoldfastError('HF_BAD_REQUEST', {
      detail: 'the name must be 1 to 255 bytes of UTF-8, percent-encoded',
    });
  }
}
