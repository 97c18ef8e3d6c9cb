import type { Writable } from 'node:stream';
import { headerName } from '@holdfast/http';
import type { FastifyReply } from 'fastify';
import type { RequestContext } from './exchange/request-context.ts';

/** Shorter bodies are copied and written together with the head; length in bytes. */
export const JOINED_BYTES_MAX = 16 * 1024;
/** Longer bodies are written in pieces of this length, in bytes, each after the reader has accepted the previous one. */
const PIECE_BYTES = 256 * 1024;

/**
 * Sends a complete body without the framework, which would check the media type, the length and every field again. That
 * costs more than the rest of a small response. Header fields of hooks and routes are included, and `onResponse` hooks
 * run, but `onSend` hooks do not. Has no effect after another response.
 *
 * @param fields names, spelled as in the API document, and values, alternating; without `Content-Length`.
 * @param body bytes, or ASCII. The memory of a large one must already be reserved by the exchange.
 */
export function replyWhole(
  reply: FastifyReply,
  fields: readonly string[],
  body: Uint8Array | string,
  status = 200,
): void {
  if (reply.sent) return;
  const { raw, request } = reply;
  const { exchange } = request;
  reply.hijack();
  const head = [...fields, 'Content-Length', String(body.length)];
  const others = reply.getHeaders();
  for (const name in others) head.push(headerName(name), String(others[name]));
  if (exchange !== undefined) exchange.answerBytes = body.length;
  raw.writeHead(status, head);
  if (typeof body === 'string') raw.end(body, 'latin1');
  else if (body.length <= JOINED_BYTES_MAX) raw.end(latin1Text(body), 'latin1');
  else if (body.length <= PIECE_BYTES || request.method === 'HEAD') raw.end(body);
  else writePieces(raw, body, exchange, () => raw.end());
}

/**
 * Writes a body in pieces, each after the reader has accepted the previous one.
 *
 * @param ended called after the last one
 */
export function writePieces(
  output: Writable,
  body: Uint8Array,
  exchange: RequestContext | undefined,
  ended: () => void,
): void {
  for (let at = 0; at < body.length; at += PIECE_BYTES) {
    const piece = body.subarray(at, at + PIECE_BYTES);
    const taken = output.write(piece);
    exchange?.wrote(piece.length);
    if (taken) continue;
    output.once('drain', () => writePieces(output, body.subarray(at + PIECE_BYTES), exchange, ended));
    return;
  }
  ended();
}

/** Node.js joins the head and a text of the same encoding into one buffer, but not the head and bytes. */
export function latin1Text({ buffer, byteOffset, byteLength }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, byteLength).toString('latin1');
}
