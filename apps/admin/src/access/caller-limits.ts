import type { Access, Caller } from '@holdfast/access';
import { FairShares, findCredential, toHoldfastError } from '@holdfast/http';
import { HoldfastError } from '@holdfast/wire';
import type { FastifyReply, FastifyRequest } from 'fastify';

/** Requests per second of a principal at one admin process, unless its token or the settings have another limit. */
export const ADMIN_REQUESTS_PER_SECOND_MAX = 100;
/**
 * Requests in progress in one admin process. One principal gets at most half of them.
 *
 * Each can buffer a body.
 */
export const ADMIN_OPEN_REQUESTS_MAX = 256;
/** Interval between checks of the token of a request in progress, in milliseconds. */
const TOKEN_CHECK_MS = 1000;

/** Applies the limits of callers to their requests, and ends a request when its token is revoked or expires. */
export class CallerLimits {
  readonly #access: Access;
  readonly #open = new FairShares(ADMIN_OPEN_REQUESTS_MAX);

  constructor(access: Access) {
    this.#access = access;
  }

  /** @throws HoldfastError HF_QUOTA_EXCEEDED beyond the limits of the caller. */
  readonly admit = ({ principal }: Caller, request: FastifyRequest, reply: FastifyReply): void => {
    const { accounts, clock } = this.#access.management;
    const budget = accounts.getBudget(principal);
    try {
      budget?.admit(clock.monotonicMs());
    } finally {
      if (budget !== undefined && budget.policy !== '') {
        reply
          .header('ratelimit-policy', budget.policy)
          .header('ratelimit', budget.state(clock.monotonicMs()));
      }
    }
    // The connection, because a pipelined request that is never answered gets no event of its own.
    const { socket } = request.raw;
    if (socket.destroyed) return;
    if (!this.#open.take(principal.id)) {
      throw new HoldfastError('HF_QUOTA_EXCEEDED', {
        detail: 'this token has too many requests in progress',
      });
    }
    const end = (): void => {
      clearInterval(timer);
      reply.raw.off('close', end);
      this.#open.release(principal.id);
      const bytes =
        Number(request.headers['content-length'] ?? 0) + Number(reply.getHeader('content-length') ?? 0);
      budget?.spendBytes(clock.monotonicMs(), bytes);
    };
    const timer = setInterval(() => {
      if (socket.destroyed) end();
      else void this.#checkToken(request);
    }, TOKEN_CHECK_MS).unref();
    reply.raw.once('close', end);
  };

  /** While the store cannot confirm the token, the request continues. */
  async #checkToken({ headers, raw }: FastifyRequest): Promise<void> {
    try {
      await this.#access.authenticator.authenticate(findCredential(headers, raw.socket));
    } catch (error) {
      if (toHoldfastError(error).code === 'HF_UNAUTHENTICATED') raw.socket.destroy();
    }
  }
}
