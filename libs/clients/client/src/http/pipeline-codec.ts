/** The body of `POST /v1/pipeline`, and the lines of its response (docs/reference/http.md#pipelines). */
import { base64, decodeUtf8, fromBase64, utf8 } from '@holdfast/io';
import { skipDistinct } from '@holdfast/json';
import type { HttpAnswer, HttpRequest } from './http-exchange.ts';

/** Follows the header fields of a response whose body is JSON. It cannot occur within them, where quotes are escaped. */
const VALUE_MEMBER = '},"value":';

interface ResponseJson {
  readonly index: number;
  readonly send_alone?: boolean;
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>> | null;
  readonly text?: string;
  readonly base64?: string;
}

/** One element of `requests`. The credential is sent once for all. */
export function formatPipelined({ method, target, headers, body }: HttpRequest): string {
  const head = JSON.stringify({ method, target, headers: { ...headers, authorization: undefined } });
  return body === undefined ? head : `${head.slice(0, -1)},${formatBody(body, headers['content-type'])}}`;
}

/** Every form keeps each byte. JSON that a gateway might refuse is sent as text, so that only its own request fails. */
function formatBody(body: Uint8Array, contentType = ''): string {
  const text = decodeUtf8(body);
  if (text === undefined) return `"base64":"${base64(body)}"`;
  const isValue = contentType.endsWith('json') && skipDistinct(body, 0, body.length, 0) === body.length;
  return isValue ? `"value":${text}` : `"text":${JSON.stringify(text)}`;
}

/** @param requests results of {@link formatPipelined} */
export function pipelineRequest(requests: readonly string[], authorization: string | undefined): HttpRequest {
  return {
    method: 'POST',
    target: '/v1/pipeline',
    headers: { 'content-type': 'application/json', ...(authorization !== undefined && { authorization }) },
    body: utf8(`{"requests":[${requests.join(',')}]}`),
    pool: 'pipelines',
  };
}

/**
 * @returns the position of a request, and its response. `alone`: it has had no effect, and needs a request of its own.
 * @throws Error for a line that is not from a gateway
 */
export function parsePipelined(line: string): readonly [index: number, response: HttpAnswer | 'alone'] {
  const valueAt = line.indexOf(VALUE_MEMBER);
  const json = JSON.parse(valueAt < 0 ? line : `${line.slice(0, valueAt)}}}`) as ResponseJson;
  const { index, status, headers } = json;
  if (json.send_alone === true) return [index, 'alone'];
  if (typeof status !== 'number' || typeof headers !== 'object' || headers === null)
    throw new SyntaxError('the line is not a response');
  const text = valueAt < 0 ? json.text : line.slice(valueAt + VALUE_MEMBER.length, -1);
  const body = text === undefined ? fromBase64(json.base64 ?? '') : utf8(text);
  return [index, { kind: 'answer', status, header: (name) => headers[name], body }];
}
