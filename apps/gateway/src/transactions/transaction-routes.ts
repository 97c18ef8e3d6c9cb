import { callerOf } from '@holdfast/access';
import { OpKind, TRANSACTION_BYTES_MAX } from '@holdfast/wire';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { exchangeOf } from '../exchange/exchange.ts';
import { once } from '../idempotency.ts';
import { readJsonBody } from '../json-body.ts';
import { deadlineOf } from '../request-options.ts';
import type { StoreClient } from '../store-client.ts';
import { RAW_MEMBERS } from '../values/json-value.ts';
import { TransactionReply } from './transaction-reply.ts';
import { envelopeSchema, readTransaction } from './transaction-schema.ts';

/** Largest body of a transaction, in bytes. Base64 is a third longer than its content. */
const TRANSACTION_BODY_BYTES_MAX = 2 * TRANSACTION_BYTES_MAX;

/** `POST /v1/transactions`: checks and steps, all applied at one revision or not at all. */
export function addTransactionRoute(fastify: FastifyInstance, client: StoreClient): void {
  const options = { bodyLimit: TRANSACTION_BODY_BYTES_MAX, config: { rawMembers: RAW_MEMBERS } };
  fastify.post('/v1/transactions', options, (request, reply) => {
    request.server.longWork
      .begin(execute(client, request, reply))
      .catch((error: unknown) => void reply.send(error));
  });
}

function* execute(
  client: StoreClient,
  request: FastifyRequest,
  reply: FastifyReply,
): Generator<undefined, void, undefined> {
  const body = readJsonBody(request, envelopeSchema, {
    bytesMax: TRANSACTION_BODY_BYTES_MAX,
    rawMembers: RAW_MEMBERS,
  });
  const transaction = yield* readTransaction(body);
  const { checks, success, failure } = transaction;
  const steps = [...checks, ...success, ...failure];
  const [first] = steps;
  exchangeOf(request).admitOperations(steps.length);
  client.submit(
    callerOf(request).permit({
      kind: OpKind.transaction,
      keyspace: first.keyspace,
      key: first.key,
      transaction,
      ...once(request),
      deadlineMs: deadlineOf(request),
    }),
    new TransactionReply(reply, transaction, body.else !== undefined),
  );
}
