import { MessageError, writeAtomicWriteOutput, WriteStatus } from '@holdfast/deno-kv';
import { toHoldfastError, type Problem, replyProblem } from '@holdfast/http';
import { HoldfastError } from '@holdfast/wire';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Faults } from '../core/faults.ts';

export const MESSAGE_TYPE = 'application/x-protobuf';
const ATOMIC_WRITE = /\/atomic_write$/;

/** A response to a failed request, as clients of KV Connect understand it. */
interface ConnectRefusal {
  readonly status: number;
  readonly contentType: string;
  /** The framework sends no other arrays of bytes. */
  readonly body: Buffer;
}

/**
 * Clients repeat a request without end after a status of 500 or more, and give up after one from 400. Nothing marks the
 * repetition of a write, so it would be applied twice. Therefore:
 *
 * - 503 only if nothing was applied, and the same request can succeed later; also for overload and quotas.
 * - 200 with an unspecified status for a write that was or may have been applied: the client reports an error and does not
 *   repeat it.
 * - 4xx for everything else. The client shows the text.
 */
export function toRefusal(
  { status, retryable, outcome, title, detail }: Problem,
  isWrite: boolean,
): ConnectRefusal {
  if (isWrite && outcome !== 'not_applied') {
    const body = Buffer.from(writeAtomicWriteOutput(WriteStatus.unspecified));
    return { status: 200, contentType: MESSAGE_TYPE, body };
  }
  return {
    status: retryable ? 503 : status < 500 ? status : 400,
    contentType: 'text/plain; charset=utf-8',
    body: Buffer.from(detail === undefined ? title : `${title}: ${detail}`),
  };
}

/** A hook for routes of KV Connect, which translates the problem documents of the gateway. */
export function translateProblem(
  { routeOptions }: FastifyRequest,
  reply: FastifyReply,
  payload: unknown,
  done: (error: null, payload: unknown) => void,
): void {
  if (reply.problem === undefined) {
    done(null, payload);
    return;
  }
  const { status, contentType, body } = toRefusal(reply.problem, ATOMIC_WRITE.test(routeOptions.url ?? ''));
  reply.code(status).header('content-type', contentType);
  done(null, body);
}

/** The error for a response. An unexpected exception is logged, because clients get no status of 500 or more. */
export function toConnectError(thrown: unknown, faults: Faults, request: string): HoldfastError {
  if (thrown instanceof MessageError) return new HoldfastError('HF_BAD_REQUEST', { detail: thrown.message });
  const error = toHoldfastError(thrown);
  if (error !== thrown && error.code === 'HF_INTERNAL') faults.note('answer', thrown, request);
  return error;
}

/** Sends the problem document of an error, which {@link translateProblem} then translates. */
export function replyConnectError(
  thrown: unknown,
  { id, server }: FastifyRequest,
  reply: FastifyReply,
): void {
  replyProblem(reply, toConnectError(thrown, server.faults, id));
}
