import type { IncomingMessage } from 'node:http';
import { temporaryTokenId } from '../temporary/temporary-token.ts';

/** RFC 6750, section 2.3. */
const PARAMETER = 'access_token=';
const METHODS: ReadonlySet<string | undefined> = new Set(['GET', 'HEAD']);

/**
 * Removes the parameter `access_token` from the address of a request before any other code uses the address, so that it
 * is in no log, trace or error. `EventSource` and links cannot send header fields, so a temporary token in this
 * parameter is treated like one in `Authorization`. Other tokens, sessions included, are ignored here, because addresses are stored in too
 * many places.
 *
 * @returns the address without the parameter.
 */
export function takeTokenFromAddress(
  request: Pick<IncomingMessage, 'url' | 'method' | 'headers'> & { originalUrl?: string },
): string {
  const { url = '', method, headers } = request;
  const queryAt = url.indexOf('?');
  if (queryAt < 0 || !url.includes(PARAMETER, queryAt)) return url;
  const kept: string[] = [];
  for (const part of url.slice(queryAt + 1).split('&')) {
    if (!part.startsWith(PARAMETER)) {
      kept.push(part);
      continue;
    }
    const token = part.slice(PARAMETER.length);
    if (METHODS.has(method) && token.startsWith('hft_') && temporaryTokenId(token) !== undefined)
      headers.authorization ??= `Bearer ${token}`;
  }
  const address = kept.length === 0 ? url.slice(0, queryAt) : `${url.slice(0, queryAt)}?${kept.join('&')}`;
  request.url = address;
  // The framework keeps a copy of the address.
  request.originalUrl = address;
  return address;
}
