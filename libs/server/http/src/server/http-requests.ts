import { Latencies } from '@holdfast/io';
import { toDurations, type Metric, type MetricsText, type MetricSource } from '@holdfast/telemetry';
import type { FastifyInstance, FastifyReply } from 'fastify';
import type { Problem } from '../problems/problem.ts';

declare module 'fastify' {
  interface FastifyReply {
    /** The caller has asked to wait for an event. */
    isLongPoll?: boolean;
  }
}

/** Ends the route of a long poll, which shares its pattern with requests that do not wait. */
const LONG_POLL_SUFFIX = '?wait';

/** Whether the caller, and not the server, decides how long the requests of a route last: watches and long polls. */
export function isOpenEnded(route: string): boolean {
  return route.endsWith('/watch') || route.endsWith(LONG_POLL_SUFFIX);
}

/** The methods of the API. Callers can invent others. */
const METHODS: readonly string[] = ['GET', 'HEAD', 'PUT', 'DELETE', 'POST', 'PATCH', 'OPTIONS'];
const STATUS_MAX = 600;

interface Refusals {
  readonly route: string;
  readonly code: string;
  readonly outcome: string;
  count: number;
}

/** A request whose response was sent completely. */
export interface AnsweredRequest {
  readonly id: string;
  readonly method: string;
  /** The pattern of the route, because paths have keys. That of a long poll ends with `?wait`. */
  readonly route: string;
  readonly status: number;
  readonly problem: Problem | undefined;
}

/** Describes a response that the framework has sent. */
export function toAnsweredRequest({
  request,
  statusCode: status,
  problem,
  isLongPoll,
}: FastifyReply): AnsweredRequest {
  const { id, method, routeOptions } = request;
  const pattern = routeOptions.url ?? '';
  return { id, method, route: isLongPoll === true ? pattern + LONG_POLL_SUFFIX : pattern, status, problem };
}

/** The requests that an HTTP server has answered. Routes are patterns, so their number is fixed. */
export class HttpRequests implements MetricSource {
  /** Time from the request to the end of the response, by route, then by method and status. */
  readonly #routes = new Map<string, Map<number, Latencies>>();
  readonly #refusals = new Map<string, Refusals>();

  /** Counts all requests of a server. */
  follow(fastify: FastifyInstance): void {
    fastify.addHook('onResponse', (_request, reply, done) => {
      this.count(toAnsweredRequest(reply), reply.elapsedTime);
      done();
    });
  }

  /** @param elapsedMs from the request to the end of its response */
  count({ method, route, status, problem }: AnsweredRequest, elapsedMs: number): void {
    let responses = this.#routes.get(route);
    if (responses === undefined) this.#routes.set(route, (responses = new Map<number, Latencies>()));
    const known = METHODS.indexOf(method);
    const key =
      (known < 0 ? METHODS.length : known) * STATUS_MAX + (status > 0 && status < STATUS_MAX ? status : 0);
    let latencies = responses.get(key);
    if (latencies === undefined) responses.set(key, (latencies = new Latencies()));
    latencies.add(elapsedMs);
    if (problem !== undefined) this.#refused(route, problem);
  }

  addTo(metrics: MetricsText): void {
    metrics.add(HTTP_METRICS, this);
  }

  /** The number of all responses. */
  get total(): number {
    let total = 0;
    for (const [latencies] of this.responses()) total += latencies.count;
    return total;
  }

  get refusals(): Iterable<Refusals> {
    return this.#refusals.values();
  }

  *responses(): Generator<readonly [latencies: Latencies, method: string, route: string, status: number]> {
    for (const [route, responses] of this.#routes) {
      for (const [key, latencies] of responses) {
        const method = METHODS[Math.floor(key / STATUS_MAX)] ?? '_OTHER';
        yield [latencies, method, route, key % STATUS_MAX];
      }
    }
  }

  #refused(route: string, { code, outcome }: Pick<Problem, 'code' | 'outcome'>): void {
    const key = `${route} ${code} ${outcome}`;
    let refusals = this.#refusals.get(key);
    if (refusals === undefined) this.#refusals.set(key, (refusals = { route, code, outcome, count: 0 }));
    refusals.count++;
  }
}

/** The first one has the name and the labels of OpenTelemetry's semantic conventions, in the form of Prometheus. */
export const HTTP_METRICS: readonly Metric<HttpRequests>[] = [
  {
    kind: 'histogram',
    name: 'http_server_request_duration_seconds',
    help: 'From a request to the end of its response. A watch lasts as long as its reader stays. The route of a long poll ends with ?wait.',
    labels: ['http_request_method', 'http_route', 'http_response_status_code'],
    read: (requests) =>
      Array.from(requests.responses(), ([latencies, ...labels]) => [toDurations(latencies), ...labels]),
  },
  {
    kind: 'counter',
    name: 'holdfast_http_problems_total',
    help: 'Responses with a problem document, by code and outcome: applied, not_applied, unknown.',
    labels: ['http_route', 'code', 'outcome'],
    read: ({ refusals }) =>
      Array.from(refusals, ({ count, route, code, outcome }) => [count, route, code, outcome]),
  },
];
