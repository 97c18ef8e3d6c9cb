import { once } from 'node:events';
import { connect as connectSocket, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import Fastify from 'fastify';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { addHttps, HTTPS_HANDSHAKE_MS_MAX } from '../../../libs/server/http/src/https/https-edge.ts';
import {
  ConnectionLimits,
  limitConnections,
} from '../../../libs/server/http/src/server/connection-limits.ts';
import { TestAuthority } from '../../../libs/base/io-node/testing/certificates.ts';

const { cert, key, ca } = new TestAuthority().issue('server');

afterEach(() => vi.useRealTimers());

/** A server with room for two connections without a token. */
async function serve() {
  const app = Fastify({ forceCloseConnections: true });
  limitConnections(app, new ConnectionLimits(2));
  app.get('/', async () => 'served');
  addHttps(app, { httpsCert: cert, httpsKey: key });
  const address = {
    host: '127.0.0.1',
    port: Number(new URL(await app.listen({ host: '127.0.0.1', port: 0 })).port),
  };
  onTestFinished(() => app.close());
  return {
    app,
    /** A connection that the server has accepted, and that sends nothing. */
    async silent(): Promise<Socket> {
      const socket = connectSocket(address).on('error', () => undefined);
      await once(app.server, 'connection');
      return socket.resume();
    },
    /** A connection whose handshake the server has completed: it has answered a request. */
    async secure(): Promise<Socket> {
      const socket = connectTls({ ...address, ca }).on('error', () => undefined);
      expect(await get(socket)).toContain('served');
      return socket;
    },
  };
}

async function get(socket: Socket): Promise<string> {
  socket.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
  return String(await once(socket, 'data'));
}

const closed = (socket: Socket) => new Promise((resolve) => socket.once('close', resolve));

it('counts a connection once, both during its handshake and after it', async () => {
  const server = await serve();
  const oldest = closed(await server.silent());
  const first = await server.secure();
  const second = await server.secure();
  await oldest;
  expect(await get(first)).toContain('served');
  await Promise.all([closed(first), server.silent()]);
  expect(await get(second)).toContain('served');
});

it('ends a handshake at its deadline, and no connection that has completed one', async () => {
  const server = await serve();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const [complete, slow] = [await server.secure(), await server.silent()];
  // The beginning of a TLS record.
  slow.write(Uint8Array.of(0x16, 0x03));
  vi.advanceTimersByTime(HTTPS_HANDSHAKE_MS_MAX);
  await closed(slow);
  expect(await get(complete)).toContain('served');
});

it('closes without waiting for handshakes', async () => {
  const server = await serve();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const ended = closed(await server.silent());
  await expect(server.app.close()).resolves.toBeUndefined();
  await ended;
});
