import { getCaller, RequireToken, scopedKey } from '@holdfast/access';
import { Endpoint, Resource } from '@holdfast/http';
import { type Json, json, ref, REQUEST_ID, toJsonSchema, success } from '@holdfast/http/openapi';
import { badRequest, HoldfastError, isLeaderlessLevel, isWrite, OpKind } from '@holdfast/wire';
import { Controller, HttpCode, Post, Req, Res } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { z } from 'zod';
import { getRequestContext, Store } from '../../core/exchange/request-context.ts';
import { idempotencyKeyText, readScope } from '../../core/idempotency.ts';
import { atPlace, JsonBody, readMember } from '../../core/json-body.ts';
import {
  DEADLINE,
  IDEMPOTENCY,
  LEVEL_HEADER,
  READ_LEVEL,
  WRITE_PROBLEMS,
  WRITE_WINDOW,
} from '../openapi/parts.ts';
import {
  readDeadline,
  readLevel,
  type ReadQuery,
  repeatedSince,
  writeWindow,
} from '../../core/request-options.ts';
import { RAW_MEMBERS } from '../values/json-value.ts';
import { BatchReply } from './batch-reply.ts';
import { type BatchOperation, operationSchema, toOperation } from './operation-schema.ts';
import { BatchWindow } from './batch-window.ts';
import type { CallerClient } from '../../core/caller/caller-client.ts';

/** Maximum number of operations in one batch. */
const BATCH_OPERATIONS_MAX = 1000;
/** Largest body of a batch, in bytes. */
export const BATCH_BYTES_MAX = 8 * 1024 * 1024;

const detailsSchema = z
  .boolean()
  .optional()
  .describe(
    'Each result also has what the header fields of a single response contain, and values are `base64`, byte for byte.',
  );

const batchSchema = z.strictObject({
  operations: z.array(operationSchema).min(1).max(BATCH_OPERATIONS_MAX),
  details: detailsSchema,
});

/** The operations are validated later, one per step. */
const envelopeSchema = z.strictObject({
  operations: z.array(z.unknown()).min(1).max(BATCH_OPERATIONS_MAX),
  details: detailsSchema,
});

const RESULTS: Json = {
  type: 'object',
  required: ['results'],
  properties: { results: { type: 'array', items: ref('Result') } },
  additionalProperties: false,
};

const BATCH_SCHEMAS: Readonly<Record<string, Json>> = {
  Result: {
    type: 'object',
    description: 'The outcome of one operation, with the status of a single request.',
    required: ['status'],
    properties: {
      status: { type: 'integer' },
      revision: { type: 'integer' },
      replayed: { type: 'boolean' },
      content_type: { type: 'string' },
      value: { description: 'JSON, as it was written; after an increment, the counter.' },
      text: { type: 'string' },
      base64: { type: 'string' },
      existed: { type: 'boolean', description: 'With `return_existed`: the key had a value before.' },
      consistency: { type: 'string', description: 'With `details`: as `Holdfast-Consistency`.' },
      context: { type: 'string', description: 'With `details`: as `Holdfast-Context`.' },
      expires_at: { type: 'string', description: 'With `details`: as `Holdfast-Expires-At`.' },
      lease: { type: 'integer', description: 'With `details`: as `Holdfast-Lease`.' },
      retry_after: { type: 'integer', description: 'With `details`: as `Retry-After`, in seconds.' },
      problem: ref('Problem'),
    },
    additionalProperties: false,
  },
};

type Envelope = z.output<typeof envelopeSchema>;

/** Independent operations in one request. Operations on the same key keep their order. */
@Controller('v1/batch')
@Resource({ tag: 'Batch', schemas: BATCH_SCHEMAS })
export class BatchController {
  @Post()
  @HttpCode(200)
  @RequireToken()
  @Endpoint({
    operationId: 'executeBatch',
    summary: 'Execute independent operations',
    description:
      'Each operation is executed by itself, in no order: this saves round trips, it is not a transaction. Results ' +
      'are in the order of the operations. With an `Idempotency-Key`, operation i has the key `<key>#<i>`, ' +
      'unless it has an `idempotency_key`.',
    parameters: [DEADLINE, REQUEST_ID, ...IDEMPOTENCY, ...READ_LEVEL, ...WRITE_WINDOW],
    requestBody: { required: true, content: json(toJsonSchema(batchSchema, 'input')) },
    responses: {
      ...WRITE_PROBLEMS,
      200: success('Every operation succeeded.', RESULTS, LEVEL_HEADER),
      207: success('Some operations failed; each has its own result.', RESULTS, LEVEL_HEADER),
    },
  })
  execute(
    @JsonBody(envelopeSchema, { bytesMax: BATCH_BYTES_MAX, rawMembers: RAW_MEMBERS }) body: Envelope,
    @Store() client: CallerClient,
    @Req() request: FastifyRequest<{ Querystring: ReadQuery }>,
    @Res() reply: FastifyReply,
  ): Promise<void> {
    return request.server.longWork.begin(executeInSteps(client, body, request, reply));
  }
}

function* executeInSteps(
  client: CallerClient,
  { operations, details = false }: Envelope,
  request: FastifyRequest<{ Querystring: ReadQuery }>,
  reply: FastifyReply,
): Generator<undefined, void, undefined> {
  const { headers, query, server } = request;
  const { longWork } = server;
  const level = readLevel(query, headers['holdfast-min-revision']);
  const { consistency, minRevision } = level;
  const attempt = { ...writeWindow(headers), repeatedSince: repeatedSince(headers) };
  const named = idempotencyKeyText(headers['idempotency-key']);
  const idempotencyScope = readScope(headers);
  const caller = getCaller(request);
  getRequestContext(request).admitOperations(operations.length);
  const waitMs = readDeadline(request);
  // All operations are validated before any is sent.
  const parts: BatchOperation[] = [];
  for (const [i, json] of operations.entries()) {
    const written = readMember(operationSchema, json, ['operations', i]);
    const operation = atPlace(`operations.${i}`, () => toOperation(written));
    // The gets would not see the writes before them.
    if (level.revision !== 0 && isWrite(operation.kind))
      throw badRequest(`operations.${i} is a write, but a batch with revision or at can only read`);
    const ownKey = written.op === 'get' ? undefined : written.idempotency_key;
    const asked =
      operation.kind !== OpKind.get
        ? {
            ...operation,
            deadlineMs: waitMs,
            idempotencyKey: scopedKey(caller, ownKey ?? (named === undefined ? undefined : `${named}#${i}`)),
            idempotencyScope,
            minRevision,
            ...attempt,
            ...(consistency !== undefined && isLeaderlessLevel(consistency) && { consistency }),
          }
        : { ...level, ...operation, revision: operation.revision ?? level.revision, deadlineMs: waitMs };
    parts.push(asked);
    yield;
  }
  const sink = new BatchReply(reply, parts, consistency, details);
  const ordered = client.inOrder();
  const batchWindow = new BatchWindow(ordered, sink);
  const leave = (): void => void longWork.run(batchWindow.leave()).catch(() => undefined);
  if (reply.raw.destroyed) leave();
  else reply.raw.once('close', () => sink.isOver || leave());
  for (const [i, operation] of parts.entries()) {
    const refusal = catchRefusal(() => ordered.permit(operation));
    if (refusal === undefined) {
      batchWindow.add(operation, i);
    } else {
      getRequestContext(request).noteRefusal(refusal);
      sink.failed(refusal, i);
    }
    yield;
  }
  yield* batchWindow.begin();
}

/** An error of authorization ends one operation, not the batch. */
function catchRefusal(permit: () => unknown): HoldfastError | undefined {
  try {
    permit();
  } catch (error) {
    if (error instanceof HoldfastError) return error;
    throw error;
  }
  return undefined;
}
