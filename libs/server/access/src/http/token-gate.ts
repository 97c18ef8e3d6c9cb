import { assert } from '@holdfast/io';
import {
  awaitEarlierResponses,
  findCredential,
  toHoldfastError,
  replyProblem,
  type RouteInputs,
  findTokenRefusal,
} from '@holdfast/http';
import type { FastifyInstance, FastifyReply, FastifyRequest, RouteOptions } from 'fastify';
import type { Authenticator } from '../authenticator.ts';
import type { Caller } from '../grants/caller.ts';

declare module 'fastify' {
  interface FastifyRequest {
    /** Set before the handler of a protected route. */
    caller: Caller | undefined;
  }
}

/** Runs before the handler of a route. */
type GateHook = (request: FastifyRequest, reply: FastifyReply, done: () => void) => void;

/** The routes of `SwaggerModule`, which are public but cannot have decorators. */
const API_PAGE_ROUTE = /^\/(openapi\.(json|yaml)|docs(\/.*)?)$/;

/** Whether a route needs no token. A route that also declares a right is not public. */
export function isPublicRoute({ url, config }: Pick<RouteOptions, 'url' | 'config'>): boolean {
  return config?.right === undefined && (config?.isPublic === true || API_PAGE_ROUTE.test(url));
}

export interface TokenGateOptions {
  readonly authenticator: Authenticator;
  /** Called for every authenticated caller; an exception rejects the request. */
  readonly admit?: (
    caller: Caller,
    request: FastifyRequest,
    reply: FastifyReply,
    route: RouteOptions,
  ) => void;
  /** Rejects the parameters and header fields of an admitted request that its route does not declare. */
  readonly inputs?: RouteInputs;
}

/**
 * Rejects requests without a valid token, except for public routes. Must be called before any route is added: it is
 * attached to each route, so that nothing is decided from the path of a request. This is a hook and not a
 * guard, so that no body is read before the caller is authenticated.
 *
 * From then on, adding a route that declares no right throws an error, so the application does not start.
 */
export function addTokenGate(
  fastify: FastifyInstance,
  { authenticator, admit, inputs }: TokenGateOptions,
): void {
  fastify.decorateRequest('caller');
  fastify.addHook('onRoute', (route) => {
    const isPublic = isPublicRoute(route);
    // The CORS plugin adds this route, and responds before the route's own hooks run.
    const isPreflight = route.method === 'OPTIONS' && route.url === '*';
    if (!isPublic && !isPreflight && route.config?.right === undefined) {
      throw new Error(
        `The route ${String(route.method)} ${route.url} declares no right. Add @Public() or one of the @Require…() decorators.`,
      );
    }
    const checkInputs = inputs?.attach(route);
    const enter = authenticateBy(authenticator, (caller, request, reply) => {
      fastify.connections?.authenticated(request.raw.socket, caller.principal.id);
      request.caller = caller;
      admit?.(caller, request, reply, route);
      checkInputs?.(request);
    });
    const others = route.onRequest ?? [];
    route.onRequest = [
      isPublic ? awaitEarlierResponses : enter,
      ...(Array.isArray(others) ? others : [others]),
    ];
  });
}

/** The caller of a protected route. */
export function getCaller({ caller }: Pick<FastifyRequest, 'caller'>): Caller {
  assert(caller !== undefined, 'the route is behind the gate');
  return caller;
}

function authenticateBy(
  authenticator: Authenticator,
  admit: (caller: Caller, request: FastifyRequest, reply: FastifyReply) => void,
): GateHook {
  return (request, reply, done) => {
    const found = (caller: Caller): void => {
      try {
        admit(caller, request, reply);
      } catch (error) {
        refuse(reply, error);
        return;
      }
      done();
    };
    try {
      const refusal = findTokenRefusal(request.raw);
      if (refusal !== undefined) throw refusal;
      const { socket } = request.raw;
      const caller = authenticator.authenticate(findCredential(request.headers, socket), socket);
      if (caller instanceof Promise) caller.then(found, (error: unknown) => refuse(reply, error));
      else found(caller);
    } catch (error) {
      refuse(reply, error);
    }
  };
}

/** Responds to a rejected request. */
export function refuse(reply: FastifyReply, thrown: unknown): void {
  const error = toHoldfastError(thrown);
  // RFC 9110, section 11.6.1: a 401 names the accepted authentication.
  if (error.code === 'HF_UNAUTHENTICATED') reply.header('www-authenticate', 'Bearer');
  replyProblem(reply, error);
}
