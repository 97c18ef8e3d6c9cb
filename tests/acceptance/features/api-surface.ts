import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, request as forward } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { ROOT } from '../../framework/launched-cluster.ts';

interface Schema {
  readonly $ref?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly oneOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly allOf?: readonly Schema[];
}

interface Operation {
  readonly operationId: string;
  readonly parameters?: readonly { readonly name: string; readonly in: string }[];
  readonly requestBody?: { readonly content: Readonly<Record<string, { readonly schema?: Schema }>> };
}

const document = JSON.parse(readFileSync(join(ROOT, 'docs', 'openapi.json'), 'utf8')) as {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
};

/** The routes of the OpenAPI document. Longer templates come first, so that `{key}:increment` is not taken for a key. */
const ROUTES = Object.entries(document.paths)
  .sort(([x], [y]) => y.length - x.length)
  .flatMap(([template, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({
      method: method.toUpperCase(),
      path: new RegExp(`^${template.replaceAll(/\{\w+\}/g, '[^/]+')}$`),
      operation,
    })),
  );

/** The dotted names of the members of a schema. Arrays add nothing to a name. */
function schemaMembers(given: Schema | undefined, prefix = ''): readonly string[] {
  const schema =
    given?.$ref === undefined ? given : document.components.schemas[given.$ref.replace(/.*\//, '')];
  if (schema === undefined) return [];
  const { properties = {}, items, oneOf = [], anyOf = [], allOf = [] } = schema;
  return [
    ...[items, ...oneOf, ...anyOf, ...allOf].flatMap((part) => schemaMembers(part, prefix)),
    ...Object.entries(properties).flatMap(([name, member]) => [
      prefix + name,
      ...schemaMembers(member, `${prefix}${name}.`),
    ]),
  ];
}

function valueMembers(value: unknown, prefix = ''): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((item) => valueMembers(item, prefix));
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, member]) => [
    prefix + name,
    ...valueMembers(member, `${prefix}${name}.`),
  ]);
}

function options({ parameters = [], requestBody }: Operation): readonly string[] {
  return [
    ...parameters.flatMap((parameter) => (parameter.in === 'path' ? [] : [parameter.name])),
    ...Object.values(requestBody?.content ?? {}).flatMap(({ schema }) => schemaMembers(schema)),
  ];
}

/** Every operation of the API as its id, and every option as `id name`: parameters, header fields and members of bodies. */
export const API_SURFACE: readonly string[] = [
  ...new Set(
    ROUTES.flatMap(({ operation }) => [
      operation.operationId,
      ...options(operation).map((name) => `${operation.operationId} ${name}`),
    ]),
  ),
];

/** An HTTP proxy that notes which parts of {@link API_SURFACE} its requests use. */
export class RecordingProxy implements AsyncDisposable {
  readonly used = new Set<string>();
  readonly #server;

  private constructor(target: string) {
    this.#server = createServer((request, response) => {
      const relay = async (): Promise<void> => {
        const body = await buffer(request);
        const url = new URL(request.url ?? '', target);
        this.#note(request, url, body);
        const answer = await new Promise<IncomingMessage>((resolve, reject) => {
          forward(url, { method: request.method, headers: request.headers }, resolve)
            .on('error', reject)
            .end(body);
        });
        await pipeline(answer, response.writeHead(answer.statusCode ?? 502, answer.headers));
      };
      // Clients end their watches by closing the connection.
      relay().catch(() => response.destroy());
    });
  }

  static async start(target: string): Promise<RecordingProxy> {
    const proxy = new RecordingProxy(target);
    await new Promise<void>((resolve) => void proxy.#server.listen(0, '127.0.0.1', resolve));
    return proxy;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  #note({ method, headers }: IncomingMessage, url: URL, body: Buffer): void {
    const route = ROUTES.find(
      (candidate) => candidate.method === method && candidate.path.test(url.pathname),
    );
    if (route === undefined) return;
    const { operation } = route;
    const isJson = headers['content-type'] === 'application/json' && body.length > 0;
    const names = new Set([
      ...url.searchParams.keys(),
      ...(isJson ? valueMembers(JSON.parse(body.toString())) : []),
    ]);
    this.used.add(operation.operationId);
    for (const name of options(operation)) {
      if (names.has(name) || name.toLowerCase() in headers) this.used.add(`${operation.operationId} ${name}`);
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    return this.#server[Symbol.asyncDispose]();
  }
}
