import type { Logger } from '@holdfast/telemetry';
import type { HoldfastError } from '@holdfast/wire';
import type { ArgumentsHost, ExceptionFilter } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { toHoldfastError } from './problem.ts';
import { replyProblem } from './problem-reply.ts';

/**
 * An exception filter for NestJS that converts all errors, including those of the framework, to problem documents. It
 * names no class of errors, so it receives all of them.
 */
export class ProblemFilter implements ExceptionFilter {
  readonly #log: Logger;
  readonly #toError: (thrown: unknown, request: FastifyRequest, reply: FastifyReply) => HoldfastError;

  /** @param errorOf converts errors of the app, such as for a missing route */
  constructor(
    log: Logger,
    toError: (
      thrown: unknown,
      request: FastifyRequest,
      reply: FastifyReply,
    ) => HoldfastError = toHoldfastError,
  ) {
    this.#log = log;
    this.#toError = toError;
  }

  catch(thrown: unknown, host: ArgumentsHost): void {
    const http = host.switchToHttp();
    const reply = http.getResponse<FastifyReply>();
    const error = this.#toError(thrown, http.getRequest<FastifyRequest>(), reply);
    if (error.code === 'HF_INTERNAL')
      this.#log.error({ err: thrown, request: reply.request.id }, 'a request failed');
    replyProblem(reply, error);
  }
}
