import type { FastifyInstance } from 'fastify';

/** The routes with these paths, which are added later and always send the same text, build it only once. */
export function cacheResponses(fastify: FastifyInstance, paths: readonly string[]): void {
  fastify.addHook('onRoute', (route) => {
    if (!paths.includes(route.url)) return;
    let cached: { readonly type: string; readonly body: Buffer } | undefined;
    route.preHandler = (_request, reply, done) =>
      cached === undefined ? done() : void reply.type(cached.type).send(cached.body);
    route.onSend = (_request, reply, text, done) => {
      if (reply.statusCode === 200 && typeof text === 'string')
        cached = { type: String(reply.getHeader('content-type')), body: Buffer.from(text) };
      done();
    };
  });
}
