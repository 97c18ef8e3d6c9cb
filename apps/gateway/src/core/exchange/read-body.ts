import type { IncomingMessage } from 'node:http';
import { freeMemory } from '@holdfast/io-node';
import { HoldfastError, PATCHED_PUT_BYTES_MAX, VALUE_BYTES_MAX } from '@holdfast/wire';
import type { FastifyRequest } from 'fastify';
import { SMALL_BODY_BYTES } from './held-bytes.ts';
import type { RequestContext } from './request-context.ts';

type Done = (error: Error | null, body?: Buffer) => void;

/**
 * Reads the body of a request into one piece of memory, which the exchange holds until it ends. The body of an
 * unauthenticated request is not read, nor is one that an earlier hook has read. Rejects a body beyond the limit of the route (`HF_VALUE_TOO_LARGE`, or
 * `HF_BATCH_TOO_LARGE` for routes with several values), and one for which there is no memory.
 */
export function readBody(request: FastifyRequest, payload: IncomingMessage, done: Done): void {
  if (request.exchange === undefined || payload.readableEnded) done(null);
  else readBodyWith(request.exchange, request, payload, done);
}

/** {@link readBody} with the memory of another owner than the exchange of the request. */
export function readBodyWith(
  exchange: Pick<RequestContext, 'hold' | 'arrived'>,
  { headers, method, query, routeOptions, server }: FastifyRequest,
  payload: IncomingMessage,
  done: Done,
): void {
  const routeBytesMax = routeOptions.bodyLimit ?? VALUE_BYTES_MAX;
  const isValue = routeBytesMax === VALUE_BYTES_MAX;
  const isPatchedPut =
    isValue && method === 'PUT' && (query as { readonly patch?: unknown }).patch === 'true';
  const bytesMax = isPatchedPut ? PATCHED_PUT_BYTES_MAX : routeBytesMax;
  const declared = headers['content-length'] === undefined ? undefined : Number(headers['content-length']);
  /** The received bytes, at the beginning of the buffer. */
  let body: Buffer = NOTHING;
  let bytes = 0;
  let reservedBytes = 0;
  const makeRoom = (wanted: number): void => {
    if (wanted > bytesMax) throw tooLarge(bytesMax, routeBytesMax);
    if (wanted <= SMALL_BODY_BYTES || wanted <= reservedBytes) return;
    exchange.hold(wanted - reservedBytes);
    reservedBytes = wanted;
  };
  const end = (error: Error | null): void => {
    payload.off('data', onData).off('end', onEnd).off('error', onError);
    done(error, error === null ? body.subarray(0, bytes) : undefined);
  };
  const onData = (chunk: Buffer): void => {
    exchange.arrived(chunk.length);
    const wanted = bytes + chunk.length;
    try {
      if (wanted > body.length) {
        const size = Math.max(wanted, declared ?? Math.min(2 * body.length, bytesMax));
        makeRoom(size);
        const larger = Buffer.allocUnsafe(size);
        body.copy(larger, 0, 0, bytes);
        freeMemory(body);
        body = larger;
      }
    } catch (error) {
      end(error as Error);
      return;
    }
    chunk.copy(body, bytes);
    bytes = wanted;
    if (reservedBytes === 0) return;
    freeMemory(chunk);
    if (!server.longWork.isShared) return;
    // A socket can deliver megabytes in one turn of the event loop, which would delay all other requests.
    payload.pause();
    setImmediate(() => payload.resume());
  };
  const onError = (cause?: Error): void =>
    end(new HoldfastError('HF_BAD_REQUEST', { detail: 'the body is incomplete', cause }));
  const onEnd = (): void => end(null);
  try {
    if (declared !== undefined) makeRoom(declared);
  } catch (error) {
    done(error as Error);
    return;
  }
  payload.on('data', onData).on('end', onEnd).on('error', onError);
}

const NOTHING = Buffer.alloc(0);

function tooLarge(bytesMax: number, routeBytesMax: number): HoldfastError {
  const code = routeBytesMax > VALUE_BYTES_MAX ? 'HF_BATCH_TOO_LARGE' : 'HF_VALUE_TOO_LARGE';
  return new HoldfastError(code, { detail: `the limit of the body is ${bytesMax} bytes` });
}
