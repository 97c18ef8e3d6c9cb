import { randomBytes } from 'node:crypto';
import type { IncomingMessage } from 'node:http';

/** Accepted ids of callers: printable, short, and safe in logs and headers. */
const ACCEPTED = /^[A-Za-z0-9._~:/+=@-]{1,128}$/;

/**
 * Assigns an id to each request: the `X-Request-Id` of the caller if it is valid, otherwise one that is unique across
 * processes (a random prefix per process and a counter).
 */
export function requestIds(): (request: Pick<IncomingMessage, 'headers'>) => string {
  const prefix = randomBytes(6).toString('base64url');
  let count = 0;
  return (request) => {
    const given = request.headers['x-request-id'];
    if (typeof given === 'string' && ACCEPTED.test(given)) return given;
    count += 1;
    return `${prefix}-${count.toString(36)}`;
  };
}
