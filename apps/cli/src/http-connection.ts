import { type Dispatcher, Pool } from 'undici';
import { ClusterError } from './cluster-error.ts';
import type { Target } from './connection.ts';
import { UsageError } from './usage-error.ts';

/** Extra time for the response after the deadline of the cluster, in milliseconds. */
const GRACE_MS = 2000;

/** No connection was established, so nothing was sent. */
const UNCONNECTED: ReadonlySet<unknown> = new Set([
  'ECONNREFUSED',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'ENOTFOUND',
  'EAI_AGAIN',
  'UND_ERR_CONNECT_TIMEOUT',
]);

type Request = Pick<Dispatcher.RequestOptions, 'method' | 'path' | 'body' | 'signal' | 'bodyTimeout'> & {
  readonly headers?: Readonly<Record<string, string>>;
};

/**
 * Requests that are sent once and exactly as given, for what the client library does not speak: the admin app, and the
 * probes of `doctor`. Failures are `ClusterError`s.
 */
export class HttpConnection implements AsyncDisposable {
  readonly #pool: Pool;
  readonly #headers: Readonly<Record<string, string>>;

  /** @throws UsageError for several addresses. */
  constructor({ url, token, deadlineMs }: Target) {
    if (url.includes(',')) throw new UsageError(`${url}: this command takes one address`);
    const timeoutMs = deadlineMs + GRACE_MS;
    this.#pool = new Pool(new URL(url).origin, {
      headersTimeout: timeoutMs,
      bodyTimeout: timeoutMs,
      connect: { timeout: timeoutMs },
    });
    this.#headers = {
      'holdfast-deadline-ms': String(deadlineMs),
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
    };
  }

  /** A successful response whose body is not read yet. */
  async open({ headers, ...request }: Request): Promise<Dispatcher.ResponseData> {
    const response = await this.#pool
      .request({ ...request, headers: { ...this.#headers, ...headers } })
      .catch(unreachable);
    if (response.statusCode < 400) return response;
    const body = await response.body.text().catch(() => '');
    throw new ClusterError(parseProblem(response.statusCode, body));
  }

  async request(
    request: Request,
  ): Promise<Pick<Dispatcher.ResponseData, 'headers'> & { readonly text: string }> {
    const { headers, body } = await this.open(request);
    return { headers, text: await body.text().catch(unreachable) };
  }

  async json(request: Request): Promise<unknown> {
    return JSON.parse((await this.request(request)).text) as unknown;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Closing the pool would wait for unread responses.
    await this.#pool.destroy();
  }
}

function parseProblem(status: number, text: string): Readonly<Record<string, unknown>> {
  try {
    const problem: unknown = JSON.parse(text);
    if (typeof problem === 'object' && problem !== null) return { status, ...problem };
  } catch {
    // The response is from a proxy and not JSON.
  }
  return { status, title: 'a response that is not a problem document', outcome: 'unknown' };
}

/** @throws ClusterError for the failure of a connection */
export function unreachable(error: unknown): never {
  const reason = error instanceof Error ? error.message || error.name : String(error);
  const isUnconnected = UNCONNECTED.has((error as NodeJS.ErrnoException).code);
  throw new ClusterError({
    status: 0,
    code: 'unreachable',
    detail: reason,
    outcome: isUnconnected ? 'not_applied' : 'unknown',
    retryable: true,
  });
}
