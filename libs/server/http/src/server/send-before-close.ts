import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { FastifyInstance } from 'fastify';
import { lastResponse } from './edge-response.ts';

/** Longest wait for slow readers, in milliseconds. */
const SEND_MS_MAX = 5000;

/**
 * Lets a server close only when its complete responses are sent. Node.js closes a connection as soon as a response is
 * written, also if a part still waits for the reader (`closeIdleConnections`).
 */
export function sendBeforeClose(fastify: FastifyInstance): void {
  const sockets = new Set<Socket>();
  fastify.server.on('connection', (socket: Socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  });
  fastify.addHook('preClose', async () => {
    const waiting = [...sockets].filter(isSending);
    if (waiting.length === 0) return;
    await Promise.race([Promise.all(waiting.map(sent)), sleep(SEND_MS_MAX, undefined, { ref: false })]);
  });
}

function isSending(socket: Socket): boolean {
  return socket.writableLength > 0 && lastResponse(socket)?.writableEnded !== false;
}

/** Resolves when everything is sent that was written before, or when the connection has ended. */
function sent(socket: Socket): Promise<void> {
  return new Promise((resolve) => void socket.write('', () => resolve()));
}
