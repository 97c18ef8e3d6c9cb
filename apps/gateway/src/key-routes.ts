import { callerOf } from '@holdfast/access';
import { encodeSetChange, OpKind } from '@holdfast/wire';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { z } from 'zod';
import { counterBytes } from './batch/operation-schema.ts';
import { writeCondition } from './entity-tag.ts';
import { deleteOperation, type KeyQuery, putOperation, readOperation, targetOf } from './key-operations.ts';
import { CountReply, ReadReply, WriteReply } from './key-reply.ts';
import { once } from './idempotency.ts';
import { methodNotAllowed } from './method-not-allowed.ts';
import { pathEndsWith } from './key-target.ts';
import { readJsonBody } from './json-body.ts';
import { deadlineOf, isRepeated, ttlMs, writeLevel } from './request-options.ts';
import type { StoreClient } from './store-client.ts';

interface KeyRoute {
  readonly Querystring: KeyQuery;
}
type KeyHttpRequest = FastifyRequest<KeyRoute>;

/** The pattern of the route. */
export const KEY_ROUTE = '/v1/keyspaces/:keyspace/keys/*';
const INCREMENT = ':increment';
/** Largest body of an increment, in bytes. */
const INCREMENT_BYTES_MAX = 1024;
const CHANGE = ':change';
/** Largest body of a change of a set, in bytes. */
const CHANGE_BYTES_MAX = 2 * 1024 * 1024;

/** The body of `POST …:increment`. */
export const incrementSchema = z.strictObject({
  delta: z.int().default(1).describe('What is added; a whole number from -(2^53 - 1) to 2^53 - 1.'),
});

const elements = z.array(z.string().min(1)).default([]);

/** The body of `POST …:change`. */
export const elementChangeSchema = z.strictObject({
  add: elements.describe('Elements that the set has afterwards, each with at most 1,024 bytes of UTF-8.'),
  remove: elements.describe('Elements that it has no more, unless `add` has them.'),
});

/** The response to a write. */
export const revisionSchema = z.object({ revision: z.int().describe('Of the new version.') });
/** The response to an increment. */
export const countedSchema = z.object({
  value: z.int().describe('The counter after it.'),
  revision: z.int(),
});

/**
 * `/v1/keyspaces/{keyspace}/keys/{key}`: translates requests into operations. The sink of the operation sends the
 * response. For speed, these routes bypass NestJS and use no promises.
 */
export function addKeyRoutes(fastify: FastifyInstance, client: StoreClient): void {
  const url = KEY_ROUTE;
  const routes = new KeyRoutes(client);
  fastify.route<KeyRoute>({ method: ['GET', 'HEAD'], url, handler: routes.read });
  fastify.route<KeyRoute>({ method: 'PUT', url, handler: routes.put });
  fastify.route<KeyRoute>({ method: 'DELETE', url, handler: routes.delete });
  fastify.route<KeyRoute>({ method: 'POST', url, handler: routes.act });
}

class KeyRoutes {
  readonly #client: StoreClient;

  constructor(client: StoreClient) {
    this.#client = client;
  }

  readonly read = (request: KeyHttpRequest, reply: FastifyReply): void => {
    const operation = readOperation(request);
    const sink = new ReadReply(reply, operation.consistency);
    this.#client.submit(callerOf(request).permit(operation), sink);
  };

  readonly put = (request: KeyHttpRequest, reply: FastifyReply): void => {
    const operation = putOperation(request);
    this.#client.submit(callerOf(request).permit(operation), new WriteReply(reply, operation));
  };

  readonly delete = (request: KeyHttpRequest, reply: FastifyReply): void => {
    const operation = deleteOperation(request);
    this.#client.submit(callerOf(request).permit(operation), new WriteReply(reply, operation));
  };

  /** The actions of keys: `POST …/keys/{key}:increment` and `:change`. */
  readonly act = (request: KeyHttpRequest, reply: FastifyReply): void => {
    const url = request.raw.url ?? '';
    if (pathEndsWith(url, INCREMENT)) this.#increment(request, reply);
    else if (pathEndsWith(url, CHANGE)) this.#change(request, reply);
    else throw methodNotAllowed(reply);
  };

  #increment(request: KeyHttpRequest, reply: FastifyReply): void {
    const { headers, body } = request;
    const { keyspace, key } = targetOf(request, INCREMENT);
    const { condition, revision } = writeCondition(headers['if-match'], headers['if-none-match']);
    const { delta } =
      !(body instanceof Uint8Array) || body.length === 0
        ? { delta: 1 }
        : readJsonBody(request, incrementSchema, { bytesMax: INCREMENT_BYTES_MAX });
    const level = writeLevel(request.query, headers);
    this.#client.submit(
      callerOf(request).permit({
        kind: OpKind.increment,
        keyspace,
        key,
        value: counterBytes(delta),
        ttlMs: ttlMs(request.query.ttl, headers['holdfast-ttl']),
        condition,
        revision,
        ...once(request),
        ...level,
        maybeApplied: isRepeated(headers['holdfast-repeated']),
        deadlineMs: deadlineOf(request),
        trace: request.trace,
      }),
      new CountReply(reply, level.consistency),
    );
  }

  #change(request: KeyHttpRequest, reply: FastifyReply): void {
    const { headers } = request;
    const { keyspace, key } = targetOf(request, CHANGE);
    const change = readJsonBody(request, elementChangeSchema, { bytesMax: CHANGE_BYTES_MAX });
    const operation = {
      kind: OpKind.changeSet,
      keyspace,
      key,
      value: encodeSetChange(change),
      // Leaderless keyspaces reject what they cannot do, instead of ignoring it.
      ...writeCondition(headers['if-match'], headers['if-none-match']),
      ...once(request),
      ttlMs: ttlMs(undefined, headers['holdfast-ttl']),
      ...writeLevel(request.query, headers),
      deadlineMs: deadlineOf(request),
      trace: request.trace,
    };
    this.#client.submit(callerOf(request).permit(operation), new WriteReply(reply, operation));
  }
}
