import type { IncomingHttpHeaders } from 'node:http';
import { HoldfastError } from '@holdfast/wire';
import type { FastifyRequest, RouteOptions } from 'fastify';
import type { Paths } from '../openapi/openapi.ts';
import { unknownParameter } from './unknown-parameter.ts';

/** Header fields that restrict or change a write, so that ignoring one would do something else than what was asked. */
const WRITE_HEADERS = [
  'If-Match',
  'If-None-Match',
  'If-Unmodified-Since',
  'Holdfast-TTL',
  'Holdfast-Keyspace-Id',
];

/** Header fields that a read must not ignore either: its caller would rely on a lock or a lease that nothing has checked. */
const COORDINATION_HEADERS = ['Holdfast-Fence', 'Holdfast-Lease'];

/** What one route accepts. Keys with and without an action have the same route. */
export class RouteInput {
  /** The names of its query parameters. */
  readonly parameters = new Set<string>();
  /** The {@link WRITE_HEADERS} and {@link COORDINATION_HEADERS} that it does not have, by their names in lower case. */
  readonly #unsupported = new Map<string, string>();
  readonly #method: string;

  /** The header fields of all routes, in lower case. */
  readonly #known: ReadonlySet<string>;

  constructor(method: string, known: ReadonlySet<string>) {
    this.#method = method;
    this.#known = known;
    const isRead = method === 'GET' || method === 'HEAD';
    for (const name of [...COORDINATION_HEADERS, ...(isRead ? [] : WRITE_HEADERS)])
      this.#unsupported.set(name.toLowerCase(), name);
  }

  add(place: string, name: string): void {
    if (place === 'query') this.parameters.add(name);
    if (place === 'header') this.#unsupported.delete(name.toLowerCase());
  }

  /** The error for a parameter, a header field or a body that the route would ignore; undefined when there is none. */
  findRefusal(
    { query, headers }: { readonly query: unknown; readonly headers: IncomingHttpHeaders },
    hasBody: boolean,
  ): HoldfastError | undefined {
    for (const name in query as object)
      if (!this.parameters.has(name)) return unknownParameter(name, this.parameters);
    return refusal(this.findIgnored(headers, hasBody));
  }

  /** Describes a part of a request, other than its query, that the route would ignore; undefined when there is none. */
  findIgnored(headers: IncomingHttpHeaders, hasBody: boolean): string | undefined {
    // The body of a deletion could have bounds or conditions.
    if (hasBody && this.#method === 'DELETE') return 'a body';
    // Node.js removes only this coding, so the bytes of another one would be taken for the body.
    const coding = headers['transfer-encoding'];
    if (coding !== undefined && coding.toLowerCase() !== 'chunked')
      return 'another Transfer-Encoding than chunked';
    for (const [field, name] of this.#unsupported) if (headers[field] !== undefined) return name;
    // A misspelled field, such as `Holdfast-TTL-Ms`.
    for (const field in headers) if (field.startsWith('holdfast-') && !this.#known.has(field)) return field;
    return undefined;
  }
}

/** The input of each route, as an API document lists it. Only paths of `/v1/` are included. */
export class RouteInputs {
  /** By method and pattern, such as `GET /v1/keyspaces/*`. */
  readonly #routes = new Map<string, RouteInput>();

  /** @param tolerated header fields of ours that no route has, but that clients send with every request */
  constructor(paths: Paths, tolerated: readonly string[] = []) {
    const known = new Set(tolerated);
    for (const [path, item] of Object.entries(paths)) {
      if (!path.startsWith('/v1/')) continue;
      for (const [method, { parameters = [] }] of Object.entries(item)) {
        const route = `${method.toUpperCase()} ${toPattern(path)}`;
        const input = this.#routes.get(route) ?? new RouteInput(method.toUpperCase(), known);
        for (const { in: place, name } of parameters as readonly {
          readonly in: string;
          readonly name: string;
        }[]) {
          input.add(place, name);
          if (place === 'header') known.add(name.toLowerCase());
        }
        this.#routes.set(route, input);
      }
    }
  }

  /** Undefined for a route that the document does not have. */
  of(method: string, url: string): RouteInput | undefined {
    return this.#routes.get(`${method} ${toPattern(url)}`);
  }

  /**
   * Rejects input that a route does not have. Otherwise a misspelled parameter would be ignored, and `?tll=30m` would store a
   * value for ever. Call this while the route is added.
   *
   * @returns the check for the head of each request, which throws HF_BAD_REQUEST; undefined if the document lacks the route
   */
  attach(route: RouteOptions): ((request: FastifyRequest) => void) | undefined {
    const input = this.of([route.method].flat()[0], route.url);
    if (input === undefined) return undefined;
    if (route.method === 'DELETE') {
      // A chunked body has no declared length, and may turn out to be empty.
      route.preValidation = [
        ...[route.preValidation ?? []].flat(),
        ({ headers, body = '' }, _reply, done) => {
          const isEmpty = body instanceof Uint8Array ? body.length === 0 : body === '';
          done(refusal(input.findIgnored(headers, !isEmpty)));
        },
      ];
    }
    return (request) => {
      const error = input.findRefusal(request, Number(request.headers['content-length'] ?? 0) > 0);
      if (error !== undefined) throw error;
    };
  }
}

function refusal(ignored: string | undefined): HoldfastError | undefined {
  if (ignored === undefined) return undefined;
  return new HoldfastError('HF_BAD_REQUEST', { detail: `this request does not support ${ignored}` });
}

/** Normalizes the path of a document or of the framework: `{key}:increment`, `:name` and `*` are equal. */
function toPattern(path: string): string {
  return path.replace(/\{\w+\}:\w+$/, '*').replaceAll(/\{\w+\}|:\w+/g, '*');
}
