import { RequireToken } from '@holdfast/access';
import { Endpoint, Resource, RouteOptions, writeCondition } from '@holdfast/http';
import { json, toJsonSchema, success } from '@holdfast/http/openapi';
import { encodeSetChange, OpKind } from '@holdfast/wire';
import { Controller, Delete, Get, Head, HttpCode, Patch, Post, Put, Req, Res } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { FENCE, LEASE } from '../coordination/write-conditions.ts';
import { readIdempotency } from '../../core/idempotency.ts';
import { readJsonBody } from '../../core/json-body.ts';
import {
  IDEMPOTENCY,
  LEVEL_HEADER,
  READ_LEVEL,
  READ_PROBLEMS,
  REPLAYED_HEADER,
  REVISION_HEADERS,
  VALUE_ENCODING,
  WRITE_LEVEL,
  WRITE_PROBLEMS,
} from '../openapi/parts.ts';
import { readDeadline, refuseCoordination, ttlMs, writeLevel } from '../../core/request-options.ts';
import {
  ADDRESS,
  BINARY,
  BYTES,
  CONDITIONS,
  CONTEXT,
  CONTEXT_HEADER,
  EXPIRY_HEADER,
  FIELD_CONDITION,
  PUT_PATCH,
  IF_NONE_MATCH,
  PATCH_OPTIONS,
  PATCHED,
  PATCHES,
  timeToLiveOrKeep,
  NOT_MODIFIED,
  SEVERAL_VALUES,
  RETURN_EXISTED,
  TIME_TO_LIVE,
  WRITTEN,
} from './key-docs.ts';
import {
  deleteOperation,
  INCREMENT,
  incrementOperation,
  type KeyOperation,
  type KeyQuery,
  PATCH_TYPES,
  patchOperation,
  putOperation,
  readOperation,
  parseTarget,
} from './key-operations.ts';
import { ReadReply, WriteReply } from './key-reply.ts';
import { countedSchema, elementChangeSchema, incrementSchema, revisionSchema } from './key-schema.ts';
import { KEY_ROUTE, pathEndsWith } from './key-target.ts';
import { methodNotAllowed } from './method-not-allowed.ts';
import { Store } from '../../core/exchange/request-context.ts';
import type { CallerClient } from '../../core/caller/caller-client.ts';

interface KeyRoute {
  readonly Querystring: KeyQuery;
}
type KeyHttpRequest = FastifyRequest<KeyRoute>;

const CHANGE = ':change';
/** Largest body of a change of a set, in bytes. */
const CHANGE_BYTES_MAX = 2 * 1024 * 1024;

/**
 * Translates requests for one key into operations. The sink of the operation sends the response. Most `GET`, `PUT`, `PATCH` and
 * `DELETE` requests take the fast path instead, which calls the same functions.
 */
@Controller(KEY_ROUTE)
@Resource({ tag: 'Keys' })
export class KeyController {
  @Get()
  @RequireToken()
  @RouteOptions({ exposeHeadRoute: false })
  @Endpoint({
    operationId: 'getKey',
    summary: 'Read a value',
    parameters: [...ADDRESS, ...READ_LEVEL, IF_NONE_MATCH, VALUE_ENCODING],
    responses: {
      ...READ_PROBLEMS,
      ...NOT_MODIFIED,
      ...SEVERAL_VALUES,
      200: {
        description: 'The value, with the content type it was written with.',
        headers: { ...REVISION_HEADERS, ...LEVEL_HEADER, ...EXPIRY_HEADER, ...CONTEXT_HEADER },
        content: BYTES,
      },
    },
  })
  read(@Store() client: CallerClient, @Req() request: KeyHttpRequest, @Res() reply: FastifyReply): void {
    const operation = readOperation(request);
    const sink = new ReadReply(reply, operation.consistency);
    client.submit(operation, sink);
  }

  @Head()
  @RequireToken()
  @Endpoint({
    operationId: 'headKey',
    summary: 'Read the revision and type of a value, without the value',
    parameters: [...ADDRESS, ...READ_LEVEL, IF_NONE_MATCH],
    responses: {
      ...READ_PROBLEMS,
      ...NOT_MODIFIED,
      200: {
        description: 'There is a value.',
        headers: { ...REVISION_HEADERS, ...LEVEL_HEADER, ...EXPIRY_HEADER, ...CONTEXT_HEADER },
      },
    },
  })
  head(@Store() client: CallerClient, @Req() request: KeyHttpRequest, @Res() reply: FastifyReply): void {
    this.read(client, request, reply);
  }

  @Put()
  @RequireToken()
  @Endpoint({
    operationId: 'putKey',
    summary: 'Write a value',
    description:
      'The body is the value: any bytes, returned with their content type. JSON is validated and stored as written.',
    parameters: [
      ...ADDRESS,
      ...CONDITIONS,
      ...FIELD_CONDITION,
      PUT_PATCH,
      FENCE,
      LEASE,
      ...timeToLiveOrKeep('that of the keyspace'),
      RETURN_EXISTED,
      ...WRITE_LEVEL,
      CONTEXT,
      ...IDEMPOTENCY,
    ],
    // Only one media type, because several generators cannot choose between more.
    requestBody: { description: 'Up to 1 MiB, of any media type.', content: BINARY },
    responses: WRITTEN,
  })
  put(@Store() client: CallerClient, @Req() request: KeyHttpRequest, @Res() reply: FastifyReply): void {
    const operation = putOperation(request);
    client.submit(operation, new WriteReply(reply, operation));
  }

  @Patch()
  @RequireToken()
  @Endpoint({
    operationId: 'patchKey',
    summary: 'Change a part of a JSON document',
    description:
      'The body is a JSON Patch (RFC 6902), which can also use `increment`, `add_to_set`, `remove_from_set` and `assign`, or a merge ' +
      'patch (RFC 7396). It is applied to the current document, completely or not at all, so concurrent patches never conflict.',
    parameters: [
      ...ADDRESS,
      ...CONDITIONS,
      ...FIELD_CONDITION,
      FENCE,
      ...PATCH_OPTIONS,
      LEASE,
      ...timeToLiveOrKeep('`keep`'),
      VALUE_ENCODING,
      ...IDEMPOTENCY,
    ],
    requestBody: { required: true, description: 'Up to 1 MiB.', content: PATCHES },
    responses: PATCHED,
  })
  patch(@Store() client: CallerClient, @Req() request: KeyHttpRequest, @Res() reply: FastifyReply): void {
    let operation: KeyOperation;
    try {
      operation = patchOperation(request);
    } catch (error) {
      reply.header('accept-patch', PATCH_TYPES);
      throw error;
    }
    client.submit(operation, new WriteReply(reply, operation));
  }

  @Delete()
  @RequireToken()
  @Endpoint({
    operationId: 'deleteKey',
    summary: 'Remove a key',
    parameters: [
      ...ADDRESS,
      ...CONDITIONS,
      ...FIELD_CONDITION,
      FENCE,
      RETURN_EXISTED,
      ...WRITE_LEVEL,
      CONTEXT,
      ...IDEMPOTENCY,
    ],
    responses: WRITTEN,
  })
  delete(@Store() client: CallerClient, @Req() request: KeyHttpRequest, @Res() reply: FastifyReply): void {
    const operation = deleteOperation(request);
    client.submit(operation, new WriteReply(reply, operation));
  }

  @Post()
  @HttpCode(200)
  @RequireToken()
  @Endpoint({
    operationId: 'incrementKey',
    action: 'increment',
    summary: 'Add to a counter',
    description:
      'A counter is a JSON integer; a missing key counts from 0. The increment that creates a counter sets its expiry; ' +
      'later ones keep it.',
    parameters: [...ADDRESS, ...CONDITIONS, FENCE, LEASE, ...TIME_TO_LIVE, ...WRITE_LEVEL, ...IDEMPOTENCY],
    requestBody: { required: false, content: json(toJsonSchema(incrementSchema, 'input')) },
    responses: {
      ...WRITTEN,
      200: success('Durable on a majority.', toJsonSchema(countedSchema, 'output'), {
        ...REVISION_HEADERS,
        ...LEVEL_HEADER,
        ...REPLAYED_HEADER,
      }),
    },
  })
  @Endpoint({
    operationId: 'changeSet',
    action: 'change',
    summary: 'Add elements to a set, and remove others',
    description:
      'Only in a leaderless keyspace of sets, where the changes of all replicas merge. A removal removes what a read with the same ' +
      'level and `Holdfast-Min-Revision` would return; an element that is added elsewhere at the same time stays.',
    parameters: [...ADDRESS, ...WRITE_LEVEL],
    requestBody: { required: true, content: json(toJsonSchema(elementChangeSchema, 'input')) },
    responses: {
      ...WRITE_PROBLEMS,
      200: success(
        'On the disks of as many replicas as the level says.',
        toJsonSchema(revisionSchema, 'output'),
        {
          ...REVISION_HEADERS,
          ...LEVEL_HEADER,
        },
      ),
    },
  })
  act(@Store() client: CallerClient, @Req() request: KeyHttpRequest, @Res() reply: FastifyReply): void {
    const url = request.raw.url ?? '';
    if (pathEndsWith(url, INCREMENT)) this.#increment(client, request, reply);
    else if (pathEndsWith(url, CHANGE)) this.#change(client, request, reply);
    else throw methodNotAllowed(reply);
  }

  #increment(client: CallerClient, request: KeyHttpRequest, reply: FastifyReply): void {
    const operation = incrementOperation(request);
    client.submit(operation, new WriteReply(reply, operation));
  }

  #change(client: CallerClient, request: KeyHttpRequest, reply: FastifyReply): void {
    const { headers } = request;
    const { keyspace, key } = parseTarget(request, CHANGE);
    refuseCoordination(headers, 'the change of a set');
    const change = readJsonBody(request, elementChangeSchema, { bytesMax: CHANGE_BYTES_MAX });
    const operation = {
      kind: OpKind.changeSet,
      keyspace,
      key,
      value: encodeSetChange(change),
      // Leaderless keyspaces reject what they cannot do, instead of ignoring it.
      ...writeCondition(headers['if-match'], headers['if-none-match']),
      ...readIdempotency(request),
      ttlMs: ttlMs(undefined, headers['holdfast-ttl']),
      ...writeLevel(request.query, headers),
      deadlineMs: readDeadline(request),
      trace: request.trace,
    };
    client.submit(operation, new WriteReply(reply, operation));
  }
}
