import type { HoldfastError } from '@holdfast/wire';
import type { FastifyReply } from 'fastify';
import { type MayRead, type Problem, PROBLEM_CONTENT_TYPE, toProblem, retryAfterSeconds } from './problem.ts';

declare module 'fastify' {
  interface FastifyInstance {
    /** Called for each request that ends with an error, also if its caller has left. */
    readonly onProblem?: (request: FastifyRequest, error: HoldfastError) => void;
  }
  interface FastifyReply {
    /** The problem document of a failed request. */
    problem?: Problem | undefined;
  }
}

/** Sends the problem document of `error`, unless a response was already started. @param mayRead see {@link toProblem} */
export function replyProblem(reply: FastifyReply, error: HoldfastError, mayRead?: MayRead): void {
  if (reply.sent) return;
  reply.server.onProblem?.(reply.request, error);
  const retryAfter = retryAfterSeconds(error);
  if (retryAfter !== undefined) reply.header('retry-after', String(retryAfter));
  const problem = toProblem(error, reply.request.id, mayRead);
  reply.problem = problem;
  // As bytes, because the framework would add a charset to the media type of text.
  void reply
    .code(problem.status)
    .header('content-type', PROBLEM_CONTENT_TYPE)
    .header('cache-control', 'no-store')
    .send(Buffer.from(JSON.stringify(problem)));
}
