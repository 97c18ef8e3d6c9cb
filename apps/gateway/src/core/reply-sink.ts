import { type Caller, getCaller } from '@holdfast/access';
import type { OpResult, OpSink } from '@holdfast/client';
import { type MayRead, PROBLEM_CONTENT_TYPE, toProblem, replyProblem } from '@holdfast/http';
import { HoldfastError, type Outcome } from '@holdfast/wire';
import type { FastifyReply } from 'fastify';

/**
 * Responds to a request when its operation has ended. The client calls it while it processes a connection that many
 * requests share, so an exception here must end only one request.
 */
export abstract class ResultSink implements OpSink {
  done(result: OpResult, tag: number): void {
    try {
      this.answer(result, tag);
    } catch (error) {
      if (error instanceof HoldfastError && error.code === 'HF_OVERLOADED') {
        this.failed(withOutcome(error, result.outcome), tag);
      } else {
        this.onException(error, result.outcome, tag);
      }
    }
  }

  failed(error: HoldfastError, tag: number): void {
    try {
      this.refuse(error, tag);
    } catch (thrown) {
      this.onException(thrown, error.outcome, tag);
    }
  }

  protected abstract answer(result: OpResult, tag: number): void;

  protected abstract refuse(error: HoldfastError, tag: number): void;

  /** @param outcome of the operation whose response could not be built */
  protected abstract onException(thrown: unknown, outcome: Outcome, tag: number): void;
}

/** Responds through the framework. */
export abstract class ReplySink extends ResultSink {
  protected readonly reply: FastifyReply;

  constructor(reply: FastifyReply) {
    super();
    this.reply = reply;
  }

  protected refuse(error: HoldfastError, _tag: number): void {
    replyProblem(this.reply, error, readableBy(getCaller(this.reply.request)));
  }

  protected onException(thrown: unknown, outcome: Outcome, _tag: number): void {
    const { reply } = this;
    reply.server.faults.note('answer', thrown, reply.request.id);
    replyFault(reply, new HoldfastError('HF_INTERNAL', { outcome, cause: thrown }));
  }
}

/** An error about missing memory for the response. Its outcome is that of the operation. */
export function withOutcome(
  { code, detail = '', retryAfterMs = 0 }: HoldfastError,
  outcome: Outcome,
): HoldfastError {
  return new HoldfastError(code, { detail, retryAfterMs, outcome });
}

/**
 * Responds with a problem document. When the response has begun, the connection ends instead, so that it is not taken
 * for a complete one.
 */
function replyFault(reply: FastifyReply, error: HoldfastError): void {
  const { raw, sent, request } = reply;
  if (!sent) {
    replyProblem(reply, error);
  } else if (raw.headersSent) {
    raw.destroy();
  } else {
    const problem = toProblem(error, request.id);
    raw.writeHead(problem.status, {
      'content-type': PROBLEM_CONTENT_TYPE,
      'cache-control': 'no-store',
      'x-request-id': request.id,
    });
    raw.end(JSON.stringify(problem));
  }
}

/** The rows that an error can name to the caller. */
export function readableBy(caller: Caller): MayRead {
  return (keyspace, key) => caller.mayRead({ name: keyspace }, { key });
}
