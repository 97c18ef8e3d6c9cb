import { once } from 'node:events';
import { connect } from 'node:net';
import Fastify from 'fastify';
import { expect, it } from 'vitest';
import { sendBeforeClose } from './send-before-close.ts';

/** More than every buffer between two sockets of one machine holds. */
const BYTES = 16 * 1024 * 1024;

it('a server that closes sends a complete response to the end', async () => {
  const app = Fastify();
  app.get('/', async () => Buffer.alloc(BYTES));
  sendBeforeClose(app);
  const { port, hostname } = new URL(await app.listen({ port: 0, host: '127.0.0.1' }));
  const socket = connect(Number(port), hostname);
  socket.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
  await once(socket, 'readable');
  const closed = app.close();
  let received = 0;
  for await (const chunk of socket) received += (chunk as Buffer).length;
  expect(received).toBeGreaterThan(BYTES);
  await closed;
});
