import type { IncomingMessage } from 'node:http';
import { RequireToken } from '@holdfast/access';
import { HoldfastError } from '@holdfast/wire';
import { All, Controller, Inject, Req, Res } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { RawBodyLimit } from '../body-parser.ts';
import { WEB_CONSOLE } from '../tokens.ts';
import type { WebConsole, ConsoleOptions } from './web-console.ts';
import { NotConnectedError } from './gateway-connections.ts';

/** The prefix of the gateway's API. */
const PREFIX = '/v1/gateway';
/** Enough for the largest value and its JSON. */
const BODY_BYTES_MAX = 2 * 1024 * 1024;
/** Longer than any deadline of the API, in milliseconds. */
const ANSWER_MS_MAX = 65_000;

/** The path segments `.` and `..`, in all spellings that a URL parser resolves. */
const DOTS = /[/\\](?:\.|%2e){1,2}(?:[/\\]|$)/i;

const REQUEST_FIELDS =
  /^(authorization|content-type|accept|if-match|if-none-match|idempotency-key|holdfast-.*)$/;
const ANSWER_FIELDS =
  /^(content-type|etag|retry-after|x-request-id|ratelimit.*|www-authenticate|holdfast-.*)$/;

/**
 * Forwards `/v1/gateway/keyspaces/…` to `/v1/keyspaces/…` of a gateway, so that the data browser needs no other origin.
 * The gateway authorizes the token as usual. Keys must be sent as base64url, because paths are normalized here.
 */
@Controller(PREFIX)
export class GatewayProxyController {
  constructor(@Inject(WEB_CONSOLE) private readonly webConsole: WebConsole) {}

  @All('*')
  @RequireToken()
  @RawBodyLimit(BODY_BYTES_MAX)
  forward(@Req() request: FastifyRequest, @Res() reply: FastifyReply): Promise<void> {
    return pass(request, reply, this.webConsole.options);
  }
}

/** Uses the first gateway that responds. */
async function pass(request: FastifyRequest, reply: FastifyReply, options: ConsoleOptions): Promise<void> {
  const answer = await forwardRequest(request, options);
  for (const [name, value] of Object.entries(answer.headers))
    if (ANSWER_FIELDS.test(name)) reply.header(name, value);
  // The page shows values itself. The browser must not open them as documents of this origin.
  reply
    .header('content-security-policy', "default-src 'none'; sandbox")
    .header('x-content-type-options', 'nosniff');
  const { statusCode = 502 } = answer;
  const hasBody = request.method !== 'HEAD' && statusCode !== 204 && statusCode !== 304;
  if (!hasBody) answer.resume();
  void reply.code(statusCode).send(hasBody ? answer : undefined);
}

async function forwardRequest(
  request: FastifyRequest,
  { gateways, connections }: ConsoleOptions,
): Promise<IncomingMessage> {
  const headers = Object.fromEntries(
    Object.entries(request.headers).filter(
      ([name, value]) => REQUEST_FIELDS.test(name) && typeof value === 'string',
    ),
  );
  // For the audit log of the gateway.
  headers['x-forwarded-for'] = [request.headers['x-forwarded-for'] ?? [], request.ip].flat().join(', ');
  if (gateways.length === 0) {
    throw new HoldfastError('HF_UNAVAILABLE', { detail: 'no gateway is set: HOLDFAST_GATEWAYS' });
  }
  const path = (request.raw.url ?? '').slice(PREFIX.length);
  if (DOTS.test(path.split('?', 1)[0])) {
    // The URL parser would resolve them, and request another resource.
    throw new HoldfastError('HF_BAD_REQUEST', {
      detail: 'a path has no "." and "..": send keys as base64url',
    });
  }
  const isSafe = request.method === 'GET' || request.method === 'HEAD';
  const body = isSafe || request.body === undefined ? undefined : new Uint8Array(request.body as Buffer);
  let lastFailure: unknown;
  for (const gateway of gateways) {
    try {
      const signal = AbortSignal.timeout(ANSWER_MS_MAX);
      return await connections.send(`${gateway}/v1${path}`, {
        method: request.method,
        headers,
        body,
        signal,
      });
    } catch (error) {
      lastFailure = error;
      // A write can have been applied, so it is only sent to another gateway if there was no connection.
      if (!isSafe && !(error instanceof NotConnectedError)) break;
    }
  }
  throw new HoldfastError('HF_UNAVAILABLE', {
    detail: 'no gateway responds',
    outcome: isSafe || lastFailure instanceof NotConnectedError ? 'not_applied' : 'unknown',
    cause: lastFailure,
  });
}
