import type { ClientRequest, IncomingMessage } from 'node:http';
import type { HttpFailure, HttpStream, HttpStreamReader } from '../http/http-exchange.ts';
import { type Connecting, toHead, readBody } from './http-parts.ts';

/** A request whose response is read while it arrives. */
export class NodeHttpStream implements HttpStream {
  readonly #request: ClientRequest;
  readonly #connecting: Connecting;
  readonly #reader: HttpStreamReader;
  readonly #answerBytesMax: number;
  #response: IncomingMessage | undefined;
  #over = false;

  constructor(
    request: ClientRequest,
    connecting: Connecting,
    answerBytesMax: number,
    reader: HttpStreamReader,
  ) {
    this.#request = request;
    this.#connecting = connecting;
    this.#answerBytesMax = answerBytesMax;
    this.#reader = reader;
    request.on('response', (response) => this.#receive(response));
    request.on('error', (reason) => this.#fail(reason));
    request.on('close', () => {
      // A response that is not read yet outlives its request.
      if (this.#response === undefined) this.#fail(new Error('closed without an answer'));
    });
  }

  pause(): void {
    this.#response?.pause();
  }

  resume(): void {
    this.#response?.resume();
  }

  isUnsent(): boolean {
    return !this.#connecting.sent;
  }

  cancel(): void {
    this.#over = true;
    this.#request.destroy();
  }

  #receive(response: IncomingMessage): void {
    if (this.#over) return;
    this.#response = response;
    response.on('error', (reason) => this.#fail(reason));
    response.on('close', () => this.#over || this.#fail(new Error('the answer broke off')));
    const head = toHead(response);
    if (this.#reader.opened(head)) {
      response.on('data', (piece: Uint8Array) => {
        if (!this.#over) this.#reader.piece(piece);
      });
      response.on('end', () => this.#end(undefined));
      return;
    }
    readBody(this.#request, response, this.#answerBytesMax, (body) =>
      this.#end({ kind: 'answer', ...head, body }),
    );
  }

  #fail(reason: Error): void {
    this.#end({ kind: 'failure', sent: this.#connecting.sent, reason } satisfies HttpFailure);
  }

  #end(outcome: Parameters<HttpStreamReader['closed']>[0]): void {
    if (this.#over) return;
    this.#over = true;
    this.#reader.closed(outcome);
  }
}
