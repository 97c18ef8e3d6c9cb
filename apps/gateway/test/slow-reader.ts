import { PassThrough } from 'node:stream';
import type { FastifyReply } from 'fastify';

/** A reply without limits of its caller, whose buffer is full after every write until the test reads `output`. */
export function createSlowReply(): { readonly reply: FastifyReply; readonly output: PassThrough } {
  const ignore = (): number => 0;
  const output = Object.assign(new PassThrough({ highWaterMark: 1, encoding: 'utf8' }), {
    writeHead: ignore,
  });
  const exchange = { pieceBytesMax: 0, onEnd: ignore, hold: ignore, giveBack: ignore, wrote: ignore };
  const reply = { raw: output, request: { exchange }, hijack: ignore, getHeaders: () => ({}) };
  return { reply: reply as unknown as FastifyReply, output };
}
