import type { FastifyRequest } from 'fastify';

/** An authenticated and admitted request, whether it has arrived alone or in a pipeline. */
export type ApiRequest<Query = unknown> = Pick<
  FastifyRequest,
  'url' | 'headers' | 'body' | 'caller' | 'exchange' | 'trace' | 'queuedMs' | 'server'
> & { readonly query: Query };
