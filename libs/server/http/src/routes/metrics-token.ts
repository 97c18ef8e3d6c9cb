import type { MetricsTokens } from '@holdfast/service';
import { HoldfastError } from '@holdfast/wire';
import type { FastifyInstance } from 'fastify';
import { replyProblem } from '../problems/problem-reply.ts';
import { bearerToken, digestToken, sameDigest } from './bearer-token.ts';

declare module 'fastify' {
  interface FastifyRequest {
    /** The request for `/metrics` has presented a token for metrics, so it may see names. */
    hasMetricsToken?: boolean;
  }
}

/**
 * Makes `/metrics` require one of these bearer tokens. They grant nothing else, because data nodes receive them without TLS.
 * Must be called before the route is added.
 */
export function requireMetricsToken(fastify: FastifyInstance, tokens: MetricsTokens): void {
  fastify.decorateRequest('hasMetricsToken', false);
  fastify.addHook('onRoute', (route) => {
    if (route.url !== '/metrics') return;
    route.onRequest = [
      ...[route.onRequest ?? []].flat(),
      (request, reply, done) => {
        const given = digestToken(bearerToken(request.headers.authorization) ?? '');
        request.hasMetricsToken =
          tokens.current?.some((token) => sameDigest(digestToken(token), given)) === true;
        if (request.hasMetricsToken || tokens.current === undefined) {
          done();
          return;
        }
        const detail = 'metrics need the token of HOLDFAST_METRICS_TOKEN: Authorization: Bearer <token>';
        replyProblem(
          reply.header('www-authenticate', 'Bearer'),
          new HoldfastError('HF_UNAUTHENTICATED', { detail }),
        );
      },
    ];
  });
}
