import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { expect, it, onTestFinished } from 'vitest';
import { HttpConnection } from './http-connection.ts';

const GET = { method: 'GET', path: '/a/../b' } as const;

async function connectTo(listener: RequestListener): Promise<HttpConnection> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return new HttpConnection({ url, token: 'secret', tls: undefined, deadlineMs: 5000 });
}

it('sends the path unchanged, with the token', async () => {
  await using http = await connectTo(({ url, headers }, response) =>
    response.end(JSON.stringify([url, headers.authorization])),
  );
  expect(await http.json(GET)).toEqual(['/a/../b', 'Bearer secret']);
});

it('throws the problem document of a failed request', async () => {
  await using http = await connectTo((_, response) => response.writeHead(403).end('{"code":"HF_FORBIDDEN"}'));
  await expect(http.json(GET)).rejects.toMatchObject({ status: 403, code: 'HF_FORBIDDEN' });
});

it('reports an unknown outcome when the connection ends after the request was sent', async () => {
  await using http = await connectTo(({ socket }) => socket.destroy());
  await expect(http.json(GET)).rejects.toMatchObject({ status: 0, outcome: 'unknown' });
});

it.each([
  ['the response ended', 'end', 60_000, 60_000],
  ['no data for 500 ms', 'write', 500, 60_000],
  ['aborted', 'write', 60_000, 500],
] as const)(
  'delivers the events of a stream before its error: %s',
  FULL_SCALE_ONLY,
  async (message, send, silenceMs, abortMs) => {
    await using http = await connectTo((_, response) => void response[send]('data: 1\n\ndata: 2\n\n'));
    const seen: string[] = [];
    const read = async (): Promise<void> => {
      for await (const { data } of http.events(GET, silenceMs, AbortSignal.timeout(abortMs))) seen.push(data);
    };
    await expect(read()).rejects.toThrow(message);
    expect(seen).toEqual(['1', '2']);
  },
);
