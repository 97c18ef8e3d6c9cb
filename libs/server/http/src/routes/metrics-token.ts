import type { MetricsTokens } from '@holdfast/service';
import { HoldfastError } from '@holdfast/wire';
import type { FastifyInstance } from 'fastify';
import { replyProblem } from '../problems/problem-reply.ts';
import { bearerToken, digestToken, sameDigest } from './bearer-token.ts';

/**
 * Makes `/metrics` require one of these bearer tokens. They grant nothing else, because data nodes receive them without TLS.
 * Must be called before the route is added.
 */
export function requireMetricsToken(fastify: FastifyInstance, tokens: MetricsTokens): void {
  fastify.addHook('onRoute', (route) => {
    if (route.url !== '/metrics') return;
    route.onRequest = [
      ...[route.onRequest ?? []].flat(),
      ({ headers }, reply, done) => {
        const given = digestToken(bearerToken(headers.authorization) ?? '');
        if (tokens.current?.some((token) => sameDigest(digestToken(token), given)) !== false) {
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
