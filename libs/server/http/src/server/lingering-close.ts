import type { Socket } from 'node:net';

/** Most bytes that are read and dropped after the last response of a connection. */
export const LINGER_BYTES_MAX = 64 * 1024 * 1024;
/** Longest time for that, in milliseconds. */
const LINGER_MS_MAX = 10_000;

/**
 * Closes a connection while its client is still sending, so that the last response arrives: sends all written data and
 * the end, then drops input until the client closes its side, within {@link LINGER_BYTES_MAX} and {@link LINGER_MS_MAX}
 * (RFC 9112, section 9.6). Closing at once would reset the connection, and the client might not read the response.
 */
export function closeLingering(socket: Socket): void {
  let left = LINGER_BYTES_MAX;
  const timer = setTimeout(() => socket.destroy(), LINGER_MS_MAX);
  // The listeners of the HTTP parser: there are no further requests.
  socket.removeAllListeners('data');
  socket
    .on('data', (chunk: Uint8Array) => {
      left -= chunk.length;
      if (left < 0) socket.destroy();
    })
    .once('end', () => socket.destroy())
    .once('close', () => clearTimeout(timer))
    .resume();
  socket.end();
}
