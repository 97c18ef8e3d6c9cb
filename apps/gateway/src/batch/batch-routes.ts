import { callerOf } from '@holdfast/access';
import type { Operation } from '@holdfast/client';
import { HoldfastError, isLeaderlessLevel, isWrite } from '@holdfast/wire';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { z } from 'zod';
import { exchangeOf } from '../exchange/exchange.ts';
import { readJsonBody, readMember } from '../json-body.ts';
import { idempotencyKeyText, isBrief, scopedKey } from '../idempotency.ts';
import { deadlineOf, readLevel, type ReadQuery, repeatedSince, writeWindow } from '../request-options.ts';
import type { StoreClient } from '../store-client.ts';
import { RAW_MEMBERS } from '../values/json-value.ts';
import { BatchReply } from './batch-reply.ts';
import { operationOf, operationSchema } from './operation-schema.ts';
import { Waves } from './waves.ts';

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

export const batchSchema = z.strictObject({
  operations: z.array(operationSchema).min(1).max(BATCH_OPERATIONS_MAX),
  details: detailsSchema,
});

/** The operations are validated later, one per step. */
const envelopeSchema = z.strictObject({
  operations: z.array(z.unknown()).min(1).max(BATCH_OPERATIONS_MAX),
  details: detailsSchema,
});

/** `POST /v1/batch`: independent operations in one request. Operations on the same key keep their order. */
export function addBatchRoute(fastify: FastifyInstance, client: StoreClient): void {
  fastify.route<{ Querystring: ReadQuery }>({
    method: 'POST',
    url: '/v1/batch',
    bodyLimit: BATCH_BYTES_MAX,
    config: { rawMembers: RAW_MEMBERS },
    handler: (request, reply) => execute(client, request, reply),
  });
}

function execute(
  client: StoreClient,
  request: FastifyRequest<{ Querystring: ReadQuery }>,
  reply: FastifyReply,
): void {
  request.server.longWork
    .begin(executeInSteps(client, request, reply))
    .catch((error: unknown) => void reply.send(error));
}

function* executeInSteps(
  client: StoreClient,
  request: FastifyRequest<{ Querystring: ReadQuery }>,
  reply: FastifyReply,
): Generator<undefined, void, undefined> {
  const { headers, query, server } = request;
  const { longWork } = server;
  const { operations, details = false } = readJsonBody(request, envelopeSchema, {
    bytesMax: BATCH_BYTES_MAX,
    rawMembers: RAW_MEMBERS,
  });
  const level = readLevel(query, headers['holdfast-min-revision']);
  const { consistency, minRevision } = level;
  const attempt = { ...writeWindow(headers), repeatedSince: repeatedSince(headers) };
  const named = idempotencyKeyText(headers['idempotency-key']);
  const briefRecord = isBrief(headers);
  const caller = callerOf(request);
  exchangeOf(request).admitOperations(operations.length);
  const waitMs = deadlineOf(request);
  // All operations are validated before any is sent.
  const parts: (Operation & { readonly keyspace: string })[] = [];
  for (const [i, json] of operations.entries()) {
    const written = readMember(operationSchema, json, ['operations', i]);
    const operation = operationOf(written);
    const ownKey = written.op === 'get' ? undefined : written.idempotency_key;
    const asked = isWrite(operation.kind)
      ? {
          ...operation,
          deadlineMs: waitMs,
          idempotencyKey: scopedKey(caller, ownKey ?? (named === undefined ? undefined : `${named}#${i}`)),
          briefRecord,
          minRevision,
          ...attempt,
          ...(consistency !== undefined && isLeaderlessLevel(consistency) && { consistency }),
        }
      : { ...level, ...operation, revision: operation.revision ?? level.revision, deadlineMs: waitMs };
    parts.push(asked);
    yield;
  }
  const sink = new BatchReply(reply, parts, consistency, details);
  const waves = new Waves(client.inOrder(), sink);
  const leave = (): void => void longWork.run(waves.leave()).catch(() => undefined);
  if (reply.raw.destroyed) leave();
  else reply.raw.once('close', () => sink.isOver || leave());
  for (const [i, operation] of parts.entries()) {
    const refusal = refusalOf(() => caller.permit(operation));
    if (refusal === undefined) waves.add(operation, i);
    else sink.failed(refusal, i);
    yield;
  }
  yield* waves.begin();
}

/** An error of authorization ends one operation, not the batch. */
function refusalOf(permit: () => unknown): HoldfastError | undefined {
  try {
    permit();
  } catch (error) {
    if (error instanceof HoldfastError) return error;
    throw error;
  }
  return undefined;
}
