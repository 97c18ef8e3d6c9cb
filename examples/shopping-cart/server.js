/**
 * A shop whose processes share the carts of visitors, as sessions, and the prices, in unstorage. Outside of this repository,
 * the adapters are `@holdfast/client/fastify-session` and `@holdfast/client/unstorage`.
 *
 * ```
 * export HOLDFAST_URL=http://127.0.0.1:7700 HOLDFAST_TOKEN=$(cat .holdfast/data/development-key)
 * node examples/shopping-cart/server.js
 * curl -X PUT 'http://127.0.0.1:8080/prices/tea?cents=250'
 * curl -X POST -b cookies -c cookies http://127.0.0.1:8080/cart/tea
 * ```
 */
import { env } from 'node:process';
import fastifyCookie from '@fastify/cookie';
import fastifySession from '@fastify/session';
import { HoldfastSessionStore } from '@holdfast/adapters/fastify-session';
import { holdfastDriver } from '@holdfast/adapters/unstorage';
import { connect } from '@holdfast/client/node';
import fastify from 'fastify';
import { createStorage } from 'unstorage';

const HOUR_MS = 60 * 60 * 1000;

const client = await connect();
const prices = createStorage({ driver: holdfastDriver({ client, prefix: 'prices/' }) });

const app = fastify();
await app.register(fastifyCookie);
await app.register(fastifySession, {
  // All processes need the same one.
  secret: env.SESSION_SECRET ?? 'only for this example: set SESSION_SECRET',
  store: new HoldfastSessionStore(undefined, { client }),
  cookie: { secure: 'auto', maxAge: HOUR_MS },
  saveUninitialized: false,
});

const price = { type: 'object', required: ['cents'], properties: { cents: { type: 'integer', minimum: 0 } } };
app.put('/prices/:item', { schema: { querystring: price } }, async ({ params, query }, reply) => {
  await prices.setItem(params.item, query.cents);
  return reply.code(204).send();
});

app.post('/cart/:item', async ({ params, session }, reply) => {
  if (!(await prices.hasItem(params.item))) return reply.code(404).send({ error: 'no such item' });
  session.items = [...(session.items ?? []), params.item];
  const found = await prices.getItems(session.items);
  return { items: session.items, cents: found.reduce((sum, { value }) => sum + value, 0) };
});

console.log(await app.listen({ port: Number(env.PORT ?? 8080), host: '127.0.0.1' }));
