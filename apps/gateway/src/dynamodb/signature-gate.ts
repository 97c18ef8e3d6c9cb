import { hash } from 'node:crypto';
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { AccessKey, AccessKeyRing } from '@holdfast/access';
import { DynamoDbError } from '@holdfast/dynamodb';
import { type DirectRequest, findTokenRefusal } from '@holdfast/http';
import type { Clock } from '@holdfast/io';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { HeldBytes } from '../core/exchange/held-bytes.ts';
import { readBodyWith } from '../core/exchange/read-body.ts';
import { replyError } from './dynamodb-reply.ts';
import { readSignature, type Signature, verifySignature } from './signature.ts';

const DYNAMODB_ROUTE = /^\/dynamodb\/?$/;

/**
 * The route for a request to `/` that names an operation of DynamoDB, because some clients take only a host and a port. Undefined for
 * any other request.
 */
export function routeRootRequest({
  method,
  url,
  headers,
}: Pick<IncomingMessage, 'method' | 'url' | 'headers'>): string | undefined {
  return url === '/' && method === 'POST' && String(headers['x-amz-target']).startsWith('DynamoDB')
    ? '/dynamodb'
    : undefined;
}

declare module 'fastify' {
  interface FastifyRequest {
    /** Set before the token gate, for the route of DynamoDB. */
    signed: { readonly body: Buffer; readonly digest: string; readonly region: string } | undefined;
  }
}

/**
 * Turns a signed request into one with a bearer token, before the token gate sees it. So grants, limits, revocation and the audit log
 * need to know nothing of signatures.
 *
 * Several SDKs sign the body without sending its digest, so it has to be read before the caller is known. That happens only for an
 * access key id of this cluster, and with memory of its own: whoever knows an id cannot use up the limits of its owner.
 */
export class SignatureGate {
  readonly #keys: Pick<AccessKeyRing, 'open'> | null;
  readonly #clock: Clock;
  readonly #unverified = new HeldBytes();

  /** @param keys null if authentication is off, so that any credentials are accepted */
  constructor(keys: Pick<AccessKeyRing, 'open'> | null, clock: Clock) {
    this.#keys = keys;
    this.#clock = clock;
  }

  /** Must be called after the token gate has been added, and before any route is. */
  attach(fastify: FastifyInstance): void {
    fastify.decorateRequest('signed');
    const hook = (request: FastifyRequest, reply: FastifyReply, done: () => void): void => {
      this.#verify(request).then(done, (error: unknown) => replyError(error, request, reply));
    };
    fastify.addHook('onRoute', (route) => {
      if (DYNAMODB_ROUTE.test(route.url)) route.onRequest = [hook, ...[route.onRequest ?? []].flat()];
    });
  }

  /**
   * For HTTP/2, which admits a stream before it is routed. The SDK for Go uses it over TLS.
   *
   * @returns the owner of the limits of the stream, which is its access key id; undefined for another route
   */
  identifyStream({ method, url, headers: fields }: DirectRequest): Promise<string> | undefined {
    const headers = fields as IncomingHttpHeaders;
    if (!DYNAMODB_ROUTE.test(routeRootRequest({ method, url, headers }) ?? url)) return undefined;
    return this.#open(headers).then(({ signature }) => `access key ${signature.accessKeyId}`);
  }

  async #open(
    headers: IncomingHttpHeaders,
  ): Promise<{ readonly signature: Signature; readonly key: AccessKey | undefined }> {
    const signature = readSignature(headers, this.#clock.wallMs());
    const key = await this.#keys?.open(signature.accessKeyId);
    if (key !== undefined || this.#keys === null) return { signature, key };
    throw new DynamoDbError(
      'UnrecognizedClientException',
      'The security token included in the request is invalid.',
    );
  }

  async #verify(request: FastifyRequest): Promise<void> {
    const { headers, raw, originalUrl: url } = request;
    const { signature, key } = await this.#open(headers);
    // The body of such a stream has been dropped.
    const refusal = findTokenRefusal(raw);
    if (refusal !== undefined) throw refusal;
    const body = await this.#readBody(request, signature.accessKeyId);
    const digest = hash('sha256', body);
    if (key !== undefined) verifySignature(signature, { url, headers, digest }, key.secretAccessKey);
    raw.headers.authorization = key && `Bearer ${key.token}`;
    request.signed = { body, digest, region: signature.region };
  }

  #readBody(request: FastifyRequest, accessKeyId: string): Promise<Buffer> {
    let held = 0;
    const hold = (bytes: number): void => {
      this.#unverified.take(accessKeyId, bytes);
      held += bytes;
    };
    return new Promise((resolve, reject) => {
      // A connection that has closed meanwhile emits no further event.
      if (request.raw.destroyed) return;
      readBodyWith({ hold, arrived: () => undefined }, request, request.raw, (error, body) => {
        if (held > 0) this.#unverified.giveBack(accessKeyId, held);
        if (body === undefined) reject(error);
        else resolve(body);
      });
    });
  }
}
