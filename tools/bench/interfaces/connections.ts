import { HttpConnection } from '../harness/load/http-connection.ts';

/** Stands in a request for a text that is different each time it is sent. */
export const UNIQUE = '#'.repeat(12);

/** A connection for each caller. Requests are encoded once, so that the load generator costs the same for all protocols. */
export class Connections implements Disposable {
  readonly host: string;
  readonly #url: URL;
  readonly #connections = new Map<number, HttpConnection>();
  readonly #requests = new Map<string, Buffer>();
  #serial = 0;

  constructor(url: string) {
    this.#url = new URL(url);
    this.host = this.#url.host;
  }

  /** @param name of the request, if it is repeated @returns the parsed body */
  async send<T>(caller: number, name: string | undefined, encode: () => Uint8Array): Promise<T> {
    const create = (): Buffer => Buffer.from(encode());
    const request =
      name === undefined ? create() : this.#requests.getOrInsertComputed(`${caller} ${name}`, create);
    const at = request.subarray(0, request.indexOf('\r\n\r\n')).indexOf(UNIQUE);
    const sent = at < 0 ? request : Buffer.from(request);
    if (at >= 0) sent.write(String(this.#serial++).padStart(UNIQUE.length, '0'), at);
    const connection = this.#connections.getOrInsertComputed(
      caller,
      () => new HttpConnection(this.#url.hostname, Number(this.#url.port)),
    );
    const [status, body] = await new Promise<[number, Buffer]>((resolve) =>
      connection.send(sent, (...response) => resolve(response)),
    );
    if (status === 0 || status >= 300) throw new Error(`status ${status}: ${body.toString()}`);
    return JSON.parse(body.toString() || 'null') as T;
  }

  /** The gateway closes idle connections. */
  [Symbol.dispose](): void {
    for (const connection of this.#connections.values()) connection.close();
  }
}
