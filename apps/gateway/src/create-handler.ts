import { Readable } from 'node:stream';
import type { ReadableStream } from 'node:stream/web';
import { readSettings } from '@holdfast/service';
import { createLogger } from '@holdfast/telemetry';
import { VALUE_BYTES_MAX } from '@holdfast/wire';
import { BATCH_BYTES_MAX } from './rest/batch/batch-controller.ts';
import { openGateway } from './open-gateway.ts';
import { handlerSettingsSchema } from './settings.ts';

/** Largest body of a request, in bytes. It is read into memory before the route is known. */
const BODY_BYTES_MAX = Math.max(VALUE_BYTES_MAX, BATCH_BYTES_MAX);
/** Header fields about the connection, which a function does not have. */
const HOP_BY_HOP = new Set(['connection', 'keep-alive', 'transfer-encoding']);

/** A gateway as a function, for function platforms and for tests without sockets. */
export interface Handler {
  (request: Request): Promise<Response>;
  /** Closes the connections to the nodes. Not required on platforms that freeze and discard functions. */
  close(): Promise<void>;
}

/**
 * Creates a gateway that is called instead of listening. It connects to the nodes immediately and keeps the connections
 * between calls, so create it once per process, outside of the function. It has no state: any number of instances can
 * run in parallel and end at any time. It delivers no webhooks, because a platform can freeze it between calls.
 *
 * @param environment settings as variables, `HOLDFAST_SEEDS` and so on.
 * @throws SettingsError with all problems.
 */
export async function createHandler(
  environment: Readonly<Record<string, string | undefined>>,
): Promise<Handler> {
  const settings = readSettings(handlerSettingsSchema, environment);
  const log = createLogger({ app: 'gateway', level: settings.logLevel });
  const gateway = await openGateway({ ...settings, webhookDelivery: false }, log, { environment });
  await gateway.app.init();
  const fastify = gateway.app.getHttpAdapter().getInstance();
  await fastify.ready();
  const handle = async (request: Request): Promise<Response> => {
    const body =
      request.body === null ? undefined : await readBody(request.body as ReadableStream<Uint8Array>);
    const answer = await fastify.inject({
      method: request.method as 'GET',
      url: request.url.slice(new URL(request.url).origin.length),
      headers: Object.fromEntries(request.headers),
      ...(body === undefined ? {} : { payload: body }),
      payloadAsStream: true,
    });
    return parseResponse(request.method, answer);
  };
  return Object.assign(handle, { close: () => gateway.close() });
}

/** Returns at most one byte more than allowed, so that the route rejects the body as too large. */
async function readBody(stream: ReadableStream<Uint8Array>): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of stream) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > BODY_BYTES_MAX) break;
  }
  return Buffer.concat(chunks, Math.min(bytes, BODY_BYTES_MAX + 1));
}

interface Answer {
  readonly statusCode: number;
  readonly headers: Readonly<Record<string, number | string | readonly string[] | undefined>>;
  stream(): Readable;
}

function parseResponse(method: string, answer: Answer): Response {
  const headers = new Headers();
  for (const [name, value] of Object.entries(answer.headers)) {
    if (value === undefined || HOP_BY_HOP.has(name)) continue;
    for (const one of [value].flat()) headers.append(name, String(one));
  }
  const status = answer.statusCode;
  const bodiless = method === 'HEAD' || status === 204 || status === 304;
  const stream = answer.stream();
  if (bodiless) stream.resume();
  const body = bodiless
    ? null
    : (Readable.toWeb(stream) as unknown as ConstructorParameters<typeof Response>[0]);
  return new Response(body, { status, headers });
}
