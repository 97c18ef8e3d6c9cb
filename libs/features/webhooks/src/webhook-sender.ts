import type { LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';
import { Agent as HttpAgent, request as httpRequest } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { isIP, type LookupFunction } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { badRequest } from '@holdfast/wire';
import type { AllowList } from './allow-list.ts';
import { WEBHOOK_URL_CHARS_MAX } from './webhook-record.ts';
import type { WebhookRequest } from './webhook-request.ts';

/** The body of a response is discarded. After so many bytes, its connection is closed instead of being used again. */
const RESPONSE_BYTES_MAX = 64 * 1024;
/** Below the five seconds after which many servers close an idle connection, in milliseconds. */
const IDLE_MS = 4000;
/** How long the check of a new URL waits for the addresses of its host, in milliseconds. */
const CHECK_MS = 2000;
const NOT_ALLOWED = 'the destination is not on the allow-list of the gateway (HOLDFAST_WEBHOOK_ALLOW)';

/** A response, or the reason why there was none. Readers of the queue see it, so it has nothing of the URL or of a body. */
export type SendResult =
  | { readonly status: number; readonly retryAfter?: string | undefined }
  | { readonly status?: undefined; readonly error: string };

export type Resolve = (host: string) => Promise<readonly LookupAddress[]>;

/** Sends the requests of webhooks. It connects only to addresses on the allow-list, follows no redirect, and uses no proxy. */
export class WebhookSender {
  readonly #allowList: AllowList;
  readonly #resolve: Resolve;
  readonly #http = new HttpAgent({ keepAlive: true, timeout: IDLE_MS });
  readonly #https = new HttpsAgent({ keepAlive: true, timeout: IDLE_MS });
  /** A lookup occupies one of the few threads of libuv, and cannot be cancelled. So each host has at most one. */
  readonly #lookups = new Map<string, ReturnType<Resolve>>();

  constructor(allowList: AllowList, resolve: Resolve = (host) => lookup(host, { all: true })) {
    this.#allowList = allowList;
    this.#resolve = resolve;
  }

  /**
   * Rejects a URL to which nothing could be sent now. A host without addresses passes, because its DNS records may be about to appear.
   *
   * @returns the URL in its normal form
   * @throws HoldfastError `HF_BAD_REQUEST`
   */
  async check(text: string): Promise<string> {
    const url = URL.parse(text);
    if (
      url === null ||
      url.href.length > WEBHOOK_URL_CHARS_MAX ||
      !['http:', 'https:'].includes(url.protocol)
    )
      throw badRequest(
        `the URL must begin with https:// and have at most ${WEBHOOK_URL_CHARS_MAX} characters`,
      );
    if (url.username !== '' || url.password !== '' || url.hash !== '')
      throw badRequest('the URL must have no user name, password or fragment');
    const found = await Promise.race([
      this.#findPermitted(url).catch(() => undefined),
      sleep(CHECK_MS, undefined, { ref: false }),
    ]);
    if (found?.length === 0)
      throw badRequest(`${NOT_ALLOWED}; internal addresses and plain HTTP need an entry for their network`);
    return url.href;
  }

  /** Never rejects. */
  async send(request: WebhookRequest, signal: AbortSignal): Promise<SendResult> {
    const url = new URL(request.url);
    // Node.js does not look up an IP address.
    const literal = findLiteral(url);
    if (literal !== undefined && !this.#allowList.permits(url, literal)) return { error: NOT_ALLOWED };
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(), request.timeoutMs);
    const ended = AbortSignal.any([signal, timeout.signal]);
    // The server can have closed an idle connection just as it was used again, which should not cost the message an attempt.
    const result =
      (await this.#exchange(url, request, ended)) ?? (await this.#exchange(url, request, ended, false));
    clearTimeout(timer);
    if (result?.status === undefined && timeout.signal.aborted)
      return { error: `no response within ${request.timeoutMs} ms` };
    return result ?? { error: 'the connection was closed' };
  }

  close(): void {
    this.#http.destroy();
    this.#https.destroy();
  }

  /** Resolves when the connection is free or closed; with undefined if an idle one was used and turned out to be closed. */
  #exchange(
    url: URL,
    { headers, body }: WebhookRequest,
    signal: AbortSignal,
    reuses = true,
  ): Promise<SendResult | undefined> {
    const [send, agent] = url.protocol === 'https:' ? [httpsRequest, this.#https] : [httpRequest, this.#http];
    const options = { method: 'POST', headers, signal, agent: reuses && agent, lookup: this.#lookUp(url) };
    return new Promise((resolve) => {
      let result: SendResult | undefined = { error: 'the connection was closed without a response' };
      const request = send(url, { ...options, autoSelectFamily: true } as typeof options, (response) => {
        result = { status: response.statusCode ?? 0, retryAfter: response.headers['retry-after'] };
        let bytes = 0;
        response.on('data', (chunk: Buffer) => {
          bytes += chunk.length;
          if (bytes > RESPONSE_BYTES_MAX) request.destroy();
        });
      });
      request.on('error', ({ code, message }: NodeJS.ErrnoException) => {
        if (result?.status !== undefined) return;
        const isStale = request.reusedSocket && (code === 'ECONNRESET' || code === 'EPIPE');
        const error = message === NOT_ALLOWED ? message : `the request has failed: ${code ?? 'no code'}`;
        result = isStale ? undefined : { error };
      });
      request.on('close', () => resolve(result));
      request.end(body);
    });
  }

  /** The socket connects to exactly the addresses that were checked, so a change of the DNS records cannot get in between. */
  #lookUp(url: URL): LookupFunction {
    return (_host, _options, done) => {
      this.#findPermitted(url).then(
        (addresses) => done(addresses.length === 0 ? new Error(NOT_ALLOWED) : null, addresses),
        (error: NodeJS.ErrnoException) => done(error, []),
      );
    };
  }

  async #findPermitted(url: URL): Promise<LookupAddress[]> {
    const { hostname } = url;
    const literal = findLiteral(url);
    const isPermitted = ({ address }: LookupAddress): boolean => this.#allowList.permits(url, address);
    if (literal !== undefined) return [{ address: literal, family: isIP(literal) }].filter(isPermitted);
    if (!this.#allowList.mayPermit(url)) return [];
    const found =
      this.#lookups.get(hostname) ?? this.#resolve(hostname).finally(() => this.#lookups.delete(hostname));
    this.#lookups.set(hostname, found);
    return (await found).filter(isPermitted);
  }
}

/** `URL` has already turned notations such as `0x7f.1` into the usual one. */
function findLiteral({ hostname }: URL): string | undefined {
  const host = hostname.replace(/^\[(.*)\]$/, '$1');
  return isIP(host) === 0 ? undefined : host;
}
