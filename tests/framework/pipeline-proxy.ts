import { once } from 'node:events';
import { createServer, type IncomingMessage, request as forward, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream';

/** An HTTP proxy that records its requests, and can end the response to a pipeline in the middle of a line. */
export class PipelineProxy implements AsyncDisposable {
  /** The paths and queries so far. */
  readonly targets: string[] = [];
  /** Is asked for each line. */
  breaksOff = (): boolean => false;
  brokenOff = 0;
  readonly #server;

  private constructor(gatewayUrl: string) {
    // Without a timeout of idle connections, no other request loses its response.
    this.#server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
      const { method, url: path = '', headers } = request;
      this.targets.push(path);
      const onward = forward(gatewayUrl, { method, path, headers }, (answer) => {
        response.writeHead(answer.statusCode ?? 502, answer.headers);
        if (path === '/v1/pipeline' && answer.statusCode === 200)
          this.#relayLines(answer, response).catch(() => response.destroy());
        else pipeline(answer, response, () => undefined);
      });
      request.pipe(onward.on('error', () => response.destroy()));
    });
  }

  static async start(gatewayUrl: string): Promise<PipelineProxy> {
    const proxy = new PipelineProxy(gatewayUrl);
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async #relayLines(answer: IncomingMessage, response: ServerResponse): Promise<void> {
    for await (const line of createInterface(answer)) {
      if (this.breaksOff()) {
        this.brokenOff++;
        response.write(line.slice(0, -1), () => response.destroy());
        answer.destroy();
        return;
      }
      response.write(`${line}\n`);
    }
    response.end();
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    return this.#server[Symbol.asyncDispose]();
  }
}
