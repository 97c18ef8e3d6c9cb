import { EventEmitter, once } from 'node:events';
import { createServer, type RequestListener, type Server, type ServerResponse } from 'node:http';
import { createServer as createHttpsServer, type ServerOptions } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';

export interface Received {
  readonly method: string;
  readonly path: string;
  readonly headers: Record<string, string>;
  readonly body: string;
  readonly response: ServerResponse;
}

export interface Receiver {
  readonly server: Server;
  readonly url: string;
  readonly requests: readonly Received[];
  /** The first request that no earlier call has returned. */
  readonly next: () => Promise<Received>;
}

/** An HTTP server on the loopback address for the current test. */
export async function startReceiver(
  respond: (request: Received) => unknown = ({ response }) => response.end(),
  tls?: ServerOptions,
): Promise<Receiver> {
  const requests: Received[] = [];
  const events = new EventEmitter();
  const listen: RequestListener = (request, response) => {
    const { method = '', url: path = '', headers } = request;
    const arrive = (body: string): void => {
      const received = { method, path, headers: headers as Record<string, string>, body, response };
      requests.push(received);
      respond(received);
      events.emit('request');
    };
    text(request).then(arrive, () => undefined);
  };
  const server = tls === undefined ? createServer(listen) : createHttpsServer(tls, listen);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  let taken = 0;
  const next = async (): Promise<Received> => {
    const index = taken++;
    while (requests.length <= index) await once(events, 'request');
    return requests[index];
  };
  return {
    server,
    url: `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${(server.address() as AddressInfo).port}`,
    requests,
    next,
  };
}
