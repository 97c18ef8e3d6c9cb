import { extendRouteConfig } from '@holdfast/http';
import type { Role } from '../grants/principal.ts';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** What a caller needs for the route. A route with neither this nor `isPublic` fails at start-up. */
    readonly right?: Right;
  }
}

export type Right =
  | { readonly scope: 'token' | 'grants' }
  | { readonly scope: 'cluster'; readonly role: Role }
  | { readonly scope: 'keyspace'; readonly role: Role; readonly parameter: string };

/** The route needs no token. */
export function Public(): MethodDecorator {
  return (_target, _name, { value }) => extendRouteConfig(value as object, { isPublic: true });
}

/** Any valid token is sufficient. */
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

/**
 * The necessary grants depend on the keys, statement or job in the request, which the guard does not know. The method
 * must pass each of them through the `Caller`, which also assigns the tenant and the keyspace of an operation.
 */
export function RequireGrants(): MethodDecorator {
  return requireRight({ scope: 'grants' });
}

function requireRight(right: Right): MethodDecorator {
  return (_target, _name, { value }) => extendRouteConfig(value as object, { right });
}
