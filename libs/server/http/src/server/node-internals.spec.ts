import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { duplexPair } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { detachConnectionListeners, type InterceptedInput, interceptInput } from './node-internals.ts';

const request = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`;

/** A server that responds with the path of each request. */
function createEcho(): Server {
  const server = createServer(({ url }, response) => response.end(url));
  onTestFinished(() => void server.close());
  return server;
}

async function connectTo(server: Server): Promise<Socket> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  onTestFinished(() => void socket.destroy());
  return socket;
}

async function exchange(stream: NodeJS.ReadWriteStream, path: string): Promise<string | undefined> {
  stream.write(request(path));
  return String(await once(stream, 'data')).split('\r\n\r\n')[1];
}

it('Node.js serves a connection from its only listener, which also accepts any stream', async () => {
  const server = createEcho();
  expect(server.listenerCount('connection')).toBe(1);
  const { emit, parse } = detachConnectionListeners(server);
  const [near, far] = duplexPair();
  parse(far);
  expect(await exchange(near, '/stream')).toBe('/stream');
  near.end();
  server.on('connection', (socket) => {
    expect(socket.listenerCount('data')).toBe(0);
    emit(socket);
  });
  expect(await exchange(await connectTo(server), '/socket')).toBe('/socket');
});

it('Node.js parses only what its single data listener is given, once the socket has another one', async () => {
  const server = createEcho();
  const seen: string[] = [];
  let input: InterceptedInput | undefined;
  server.on('connection', (socket) => {
    seen.push(`${socket.listenerCount('data')} listener`);
    input = interceptInput(socket, (chunk) => {
      seen.push(String(chunk));
      input?.passOn(Buffer.from(request('/replaced')));
    });
  });
  const socket = await connectTo(server);
  expect(await exchange(socket, '/first')).toBe('/replaced');
  input?.restore();
  expect(await exchange(socket, '/second')).toBe('/second');
  expect(seen).toEqual(['1 listener', request('/first')]);
});
