import { assert } from '@holdfast/io';
import { RequestMethod, type Type } from '@nestjs/common';
import {
  METHOD_METADATA,
  MODULE_METADATA,
  PATH_METADATA,
  ROUTE_ARGS_METADATA,
} from '@nestjs/common/constants';
import { RouteParamtypes } from '@nestjs/common/internal';
import type { z } from 'zod';
import { getRouteConfig } from '../routes/route-config.ts';
import { type ApiDescription, json, type Json, parameter, toJsonSchema } from './openapi.ts';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** The route needs no token. */
    readonly isPublic?: boolean;
  }
}

const RESOURCE = Symbol('resource');
const ENDPOINTS = Symbol('endpoints');

export interface ResourceOptions {
  /** The section of the API document for all operations of the controller. */
  readonly tag: string;
  /** The named schemas to which its operations refer. */
  readonly schemas?: Readonly<Record<string, Json>>;
}

/** The part of an OpenAPI operation that does not follow from the other decorators of its method. */
export interface EndpointOptions {
  readonly operationId: string;
  /** A custom method (`…/{id}:cancel`). The router cannot tell these apart, so one method has several endpoints. */
  readonly action?: string;
  readonly summary: string;
  readonly description?: string;
  /** The parameters other than those of `@Query({ schema })`. A request with an undeclared one is rejected. */
  readonly parameters?: readonly Json[];
  /** Only for a body that the method parses or validates by itself. */
  readonly requestBody?: Json;
  readonly responses: Json;
}

/** Includes a controller in the API document. */
export function Resource(options: ResourceOptions): ClassDecorator {
  return (target) => Reflect.defineMetadata(RESOURCE, options, target);
}

/** Includes a controller method in the API document. */
export function Endpoint(options: EndpointOptions): MethodDecorator {
  return (_target, _name, { value }) => {
    const handler = value as object;
    // Decorators are applied from the last to the first.
    Reflect.defineMetadata(ENDPOINTS, [options, ...getEndpoints(handler)], handler);
  };
}

/** Describes the controllers of these modules, in the order of their declaration. It needs no running application. */
export function describeModules(modules: readonly Type[]): Pick<ApiDescription, 'paths' | 'schemas'> {
  const paths: Record<string, Record<string, Json>> = {};
  const schemas: Record<string, Json> = {};
  const controllers = modules.flatMap(
    (module) => read<readonly Type[]>(MODULE_METADATA.CONTROLLERS, module) ?? [],
  );
  for (const controller of controllers) {
    const resource = read<ResourceOptions>(RESOURCE, controller);
    Object.assign(schemas, resource?.schemas);
    const prototype = controller.prototype as Readonly<Record<string, object>>;
    for (const name of Object.getOwnPropertyNames(prototype)) {
      const handler = prototype[name];
      for (const endpoint of getEndpoints(handler)) {
        assert(resource !== undefined, 'a controller with an @Endpoint() is a @Resource()');
        const method = RequestMethod[read<RequestMethod>(METHOD_METADATA, handler) ?? RequestMethod.GET];
        const { action: _, operationId, summary, description, responses, ...declared } = endpoint;
        const { query, body } = describeArguments(controller, name);
        const parameters = [...(declared.parameters ?? []), ...query];
        const requestBody = declared.requestBody ?? body;
        (paths[toTemplate(controller, handler, endpoint)] ??= {})[method.toLowerCase()] = {
          operationId,
          summary,
          ...(description !== undefined && { description }),
          tags: [resource.tag],
          ...(getRouteConfig(handler).isPublic === true && { security: [] }),
          ...(parameters.length > 0 && { parameters }),
          ...(requestBody !== undefined && { requestBody }),
          responses,
        };
      }
    }
  }
  return { paths, schemas };
}

/** The path of an operation. A wildcard gets the name of the last path parameter. */
function toTemplate(controller: Type, handler: object, { action, parameters = [] }: EndpointOptions): string {
  const last = parameters.findLast((one) => one['in'] === 'path')?.['name'];
  const segments = [controller, handler]
    .flatMap((target) => (read<string>(PATH_METADATA, target) ?? '').split('/'))
    .filter((segment) => segment !== '')
    .map((segment) => (segment === '*' ? `{${String(last)}}` : segment.replace(/^:(\w+)$/, '{$1}')));
  return `/${segments.join('/')}${action === undefined ? '' : `:${action}`}`;
}

/** The query parameters and the body of a method, from the schemas that validate its arguments. */
function describeArguments(controller: Type, name: string): { query: Json[]; body: Json | undefined } {
  const all = Reflect.getMetadata(ROUTE_ARGS_METADATA, controller, name) as
    | Readonly<Record<string, { readonly schema?: z.ZodType }>>
    | undefined;
  const query: Json[] = [];
  let body: Json | undefined;
  for (const [key, { schema }] of Object.entries(all ?? {})) {
    // The key is `<type>:<position>`. Custom decorators have a random type, and ours with a schema read the body.
    const [type] = key.split(':');
    if (schema === undefined || type === String(RouteParamtypes.PARAM)) continue;
    const described = toJsonSchema(schema, 'input');
    if (type !== String(RouteParamtypes.QUERY)) {
      body = { required: !schema.safeParse(undefined).success, content: json(described) };
      continue;
    }
    const { properties, required = [] } = described as {
      readonly properties: Readonly<Record<string, Json & { readonly description?: string }>>;
      readonly required?: readonly string[];
    };
    for (const [field, { description = '', ...rest }] of Object.entries(properties)) {
      query.push({ ...parameter('query', field, description, rest), required: required.includes(field) });
    }
  }
  return { query, body };
}

function getEndpoints(handler: object): readonly EndpointOptions[] {
  return read<readonly EndpointOptions[]>(ENDPOINTS, handler) ?? [];
}

// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- Metadata has no types.
function read<T>(key: string | symbol, target: object): T | undefined {
  return Reflect.getMetadata(key, target) as T | undefined;
}
