import type { OutgoingHttpHeaders, RequestOptions } from 'node:http';
import type { DirectRequest } from './direct-service.ts';

/** The head of a well-formed request. */
export interface RequestHead extends DirectRequest {
  /** Whether fields are repeated, whose values are a list then. */
  readonly isUnusual: boolean;
  /** The `Content-Length`; NaN without one. */
  readonly declaredBytes: number;
  /** As `SETTINGS_MAX_HEADER_LIST_SIZE` counts them. */
  readonly bytes: number;
}

const METHOD = /^[A-Z]+(?:-[A-Z]+)*$/;
const TARGET = /^(?:\/[!-~\u0080-\u00ff]*|\*)$/;
/** Without control characters, and without blanks at both ends. */
const VALUE = /^(?![\t ])[\t -~\u0080-\u00ff]*(?<![\t ])$/;
/** What each field adds to the size of a list of fields (RFC 9113, section 6.5.2), in bytes. */
const FIELD_OVERHEAD_BYTES = 32;

/** Fields of HTTP/1.1 about the connection. */
const OF_CONNECTION = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
]);

/**
 * Reads the fields of a request that `node:http2` has accepted. It keeps repeated fields, which `node:http2` would drop
 * or join, so that the request means the same as with HTTP/1.1.
 *
 * @param raw names and values, alternating
 * @returns undefined for a request that HTTP/1.1 cannot express, or that names two hosts (RFC 9113, section 8.3.1)
 */
export function parseRequestHead(raw: readonly string[]): RequestHead | undefined {
  const headers = Object.create(null) as Record<string, string | string[]>;
  let [method, url] = ['', ''];
  let authority: string | undefined;
  let isUnusual = false;
  let bytes = 0;
  for (let i = 0; i < raw.length; i += 2) {
    const name = raw[i];
    const value = raw[i + 1];
    bytes += name.length + value.length + FIELD_OVERHEAD_BYTES;
    if (!VALUE.test(value)) return undefined;
    if (name === ':method') method = value;
    else if (name === ':path') url = value;
    else if (name === ':authority') authority = value;
    else if (name !== ':scheme') {
      const others = headers[name];
      isUnusual ||= others !== undefined;
      headers[name] = others === undefined ? value : [others, value].flat();
    }
  }
  if (!METHOD.test(method) || !TARGET.test(url)) return undefined;
  const { host = authority, 'content-length': length } = headers;
  if (host !== undefined) {
    if (authority !== undefined && host !== authority) return undefined;
    headers['host'] = host;
  }
  return { method, url, headers, isUnusual, declaredBytes: Number(length ?? Number.NaN), bytes };
}

/** The same request for the ordinary server, with HTTP/1.1. */
export function ordinaryOptions(
  { method, url, headers, declaredBytes }: RequestHead,
  hasBody: boolean,
): RequestOptions {
  // Trailers are not passed on, and `node:http2` has already answered an expectation.
  const { te: _te, trailer: _trailer, expect: _expect, ...others } = headers;
  if (!hasBody) delete others['content-length'];
  // Node.js sends the body of a deletion without any framing otherwise.
  if (hasBody && Number.isNaN(declaredBytes)) others['transfer-encoding'] = 'chunked';
  return { method, path: url, headers: others, setHost: false };
}

/**
 * The fields of a response for `node:http2`, without those about an HTTP/1.1 connection.
 *
 * @param raw names and values, alternating
 */
export function responseHeaders(status: number, raw: readonly string[]): OutgoingHttpHeaders {
  const headers: Record<string, number | string | string[]> = { ':status': status };
  for (let i = 0; i < raw.length; i += 2) {
    const name = raw[i].toLowerCase();
    if (OF_CONNECTION.has(name)) continue;
    const others = headers[name] as string | string[] | undefined;
    headers[name] = others === undefined ? raw[i + 1] : [others, raw[i + 1]].flat();
  }
  return headers;
}
