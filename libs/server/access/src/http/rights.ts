import { extendRouteConfig } from '@holdfast/http';
import type { Role } from '../grants/principal.ts';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** What a caller needs for the route. A route with neither this nor `isPublic` fails at start-up. */
    readonly right?: Right;
  }
}

export type Right =
  | { readonly scope: 'token' }
  | { readonly scope: 'cluster'; readonly role: Role }
  | { readonly scope: 'keyspace'; readonly role: Role; readonly parameter: string };

/** The route needs no token. */
export function Public(): MethodDecorator {
  return (_target, _name, { value }) => extendRouteConfig(value as object, { isPublic: true });
}

/** Any valid token is sufficient for the route. Its operations are checked by the handle through which it reaches the cluster. */
export function RequireToken(): MethodDecorator {
  return requireRight({ scope: 'token' });
}

/** The caller needs this role in the whole cluster. */
export function RequireCluster(role: Role): MethodDecorator {
  return requireRight({ scope: 'cluster', role });
}

/** The caller needs this role for all keys of a keyspace. @param parameter the path parameter with its name */
export function RequireKeyspace(role: Role, parameter = 'keyspace'): MethodDecorator {
  return requireRight({ scope: 'keyspace', role, parameter });
}

function requireRight(right: Right): MethodDecorator {
  return (_target, _name, { value }) => extendRouteConfig(value as object, { right });
}
