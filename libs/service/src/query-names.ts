import { HoldfastError } from '@holdfast/wire';
import type { FastifyInstance } from 'fastify';
import type { Paths } from './openapi.ts';
import { unknownParameter } from './unknown-parameter.ts';

/** Header fields that restrict or change a write, so that ignoring one would do something else than what was asked. */
const WRITE_HEADERS = ['If-Match', 'If-None-Match', 'Holdfast-TTL', 'Holdfast-Keyspace-Id'];

/** The query parameters of each route, as an API document lists them. Only paths of `/v1/` are included. */
export class QueryNames {
  /** `GET /v1/keyspaces/*` → its parameters. Keys with and without an action have the same route. */
  readonly #names = new Map<string, Set<string>>();
  /** The header fields of each route, as `route name`. */
  readonly #headers = new Set<string>();

  constructor(paths: Paths) {
    for (const [path, item] of Object.entries(paths)) {
      if (!path.startsWith('/v1/')) continue;
      for (const [method, { parameters = [] }] of Object.entries(item)) {
        const route = `${method.toUpperCase()} ${patternOf(path)}`;
        const names = this.#names.get(route) ?? new Set();
        for (const { in: place, name } of parameters as readonly {
          readonly in: string;
          readonly name: string;
        }[]) {
          if (place === 'query') names.add(name);
          if (place === 'header') this.#headers.add(`${route} ${name}`);
        }
        this.#names.set(route, names);
      }
    }
  }

  /** Undefined for a route that the document does not have. */
  of(method: string, url: string): ReadonlySet<string> | undefined {
    return this.#names.get(`${method} ${patternOf(url)}`);
  }

  /**
   * Rejects query parameters that a route does not have: a misspelled one would be ignored, and `?tll=30m` would store a
   * value for ever. Likewise for conditions and times to live in the header of a write. Must be called after the access gate and before any route is added.
   */
  check(fastify: FastifyInstance): void {
    fastify.addHook('onRoute', (route) => {
      const [method] = [route.method].flat();
      const names = this.of(method, route.url);
      if (names === undefined) return;
      const isKnown = (name: string): boolean =>
        this.#headers.has(`${method} ${patternOf(route.url)} ${name}`);
      const unsupported =
        method === 'GET' || method === 'HEAD' ? [] : WRITE_HEADERS.filter((name) => !isKnown(name));
      const others = route.onRequest ?? [];
      route.onRequest = [
        ...(Array.isArray(others) ? others : [others]),
        (request, _reply, done) => {
          for (const name in request.query as object) {
            if (names.has(name)) continue;
            done(unknownParameter(name, names));
            return;
          }
          const { headers } = request;
          // Bounds or conditions in the body of a deletion would be ignored too.
          const hasBody = method === 'DELETE' && Number(headers['content-length'] ?? 0) > 0;
          const ignored = hasBody ? 'a body' : unsupported.find((name) => name.toLowerCase() in headers);
          if (ignored === undefined) done();
          else
            done(new HoldfastError('HF_BAD_REQUEST', { detail: `this request does not support ${ignored}` }));
        },
      ];
    });
  }
}

/** Normalizes the path of a document or of the framework: `{key}:increment`, `:name` and `*` are equal. */
function patternOf(path: string): string {
  return path.replace(/\{\w+\}:\w+$/, '*').replaceAll(/\{\w+\}|:\w+/g, '*');
}
