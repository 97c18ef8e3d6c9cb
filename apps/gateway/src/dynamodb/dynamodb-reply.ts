import { crc32 } from 'node:zlib';
import { DynamoDbError, formatError, toDynamoDbError } from '@holdfast/dynamodb';
import { replyProblem, toHoldfastError } from '@holdfast/http';
import { HoldfastError } from '@holdfast/wire';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { replyWhole } from '../core/whole-reply.ts';

const MEDIA_TYPE = 'application/x-amz-json-1.0';
const SIGNATURE_ERROR = /Signature|Token|Client/;

export function replyJson(reply: FastifyReply, body: Buffer, status = 200): void {
  // The response takes the place of the request and of the rows that were read.
  reply.request.exchange?.giveBackAll();
  reply.request.exchange?.holdLarge(body.length);
  const fields = [
    'Content-Type',
    MEDIA_TYPE,
    'x-amzn-RequestId',
    reply.request.id,
    'x-amz-crc32',
    String(crc32(body)),
  ];
  replyWhole(reply, fields, body, status);
}

/** An error of the store becomes a problem document first, so that it is logged and audited as on any route. */
export function replyError(thrown: unknown, request: FastifyRequest, reply: FastifyReply): void {
  if (thrown instanceof DynamoDbError) {
    if (SIGNATURE_ERROR.test(thrown.type))
      request.server.onProblem?.(
        request,
        new HoldfastError('HF_UNAUTHENTICATED', { detail: thrown.message }),
      );
    const { status, body } = formatError(thrown);
    // The memory for the response can be refused, which has to be reported instead.
    try {
      replyJson(reply, Buffer.from(body), status);
    } catch (error) {
      replyError(error, request, reply);
    }
    return;
  }
  const error = toHoldfastError(thrown);
  if (error !== thrown && error.code === 'HF_INTERNAL')
    request.server.faults.note('answer', thrown, request.id);
  replyProblem(reply, error);
}

/** A hook that translates the problem documents of the gateway. The SDKs would show nothing of them. */
export function translateProblem(
  request: FastifyRequest,
  reply: FastifyReply,
  payload: unknown,
  done: (error: null, payload: unknown) => void,
): void {
  if (reply.problem === undefined) {
    done(null, payload);
    return;
  }
  const { status, body } = formatError(toDynamoDbError(reply.problem));
  const retryAfter = reply.getHeader('retry-after');
  reply.code(status).header('content-type', MEDIA_TYPE).header('x-amzn-RequestId', request.id);
  // The SDKs wait so many milliseconds.
  if (retryAfter !== undefined) reply.header('x-amz-retry-after', String(1000 * Number(retryAfter)));
  done(null, Buffer.from(body));
}
