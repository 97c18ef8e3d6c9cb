import Fastify from 'fastify';
import { expect, it } from 'vitest';
import { cacheResponses } from './cache-responses.ts';

it('builds a response once for GET and once for HEAD', async () => {
  const app = Fastify();
  let builds = 0;
  cacheResponses(app, ['/page']);
  app.get('/page', (_request, reply) => reply.type('text/yaml').send((builds++, 'build 1')));
  await app.inject({ method: 'HEAD', url: '/page' });
  for (let i = 0; i < 3; i++)
    expect(await app.inject('/page')).toMatchObject({
      body: 'build 1',
      headers: { 'content-type': 'text/yaml' },
    });
  expect((await app.inject({ method: 'HEAD', url: '/page' })).headers['content-length']).toBe('7');
  expect(builds).toBe(2);
});
