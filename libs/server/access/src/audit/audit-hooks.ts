import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { findCredential } from '@holdfast/http';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Auditor } from './auditor.ts';
import { actAs, type AuditedRequest, toActor, toOrigin } from './request-origin.ts';

const SAFE_METHODS: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS']);
/** The errors of a token that cannot be checked at the moment. */
const UNCHECKED: ReadonlySet<string> = new Set(['HF_UNAVAILABLE', 'HF_OVERLOADED']);

/** The requests of {@link markAdministrative}, with their keyspace. */
const MARKED = new WeakMap<FastifyRequest, string>();

/** Has the failure of this request recorded, on a route that also serves requests that are not administrative. */
export function markAdministrative(request: FastifyRequest, keyspace: string): void {
  MARKED.set(request, keyspace);
}

/** Runs a handler so that the audit log attributes its changes to the request. It is a `preHandler` hook. */
export function actAsCaller(request: FastifyRequest, _reply: unknown, handle: () => void): void {
  const { caller } = request;
  const described = describeRequest(request);
  actAs(() => toOrigin(described, caller ? toActor(caller.principal) : { type: 'unauthenticated' }), handle);
}

/**
 * Records the denials of all routes of an app, and the failures of its administrative requests.
 *
 * @param isAdministrative whether the failures of a route are recorded, besides those of routes that require the role `admin`
 */
export function auditProblems(
  fastify: FastifyInstance,
  auditor: Auditor,
  isAdministrative: (route: string) => boolean = () => false,
): void {
  fastify.decorate('onProblem', (request, error) => {
    const { caller, method, raw } = request;
    const { right, isPublic } = request.routeOptions.config ?? {};
    const isUnsafe = !SAFE_METHODS.has(method);
    const basic = describeRequest(request);
    // An administrative route without a token authenticates the caller by itself.
    const isSignIn = isUnsafe && isPublic === true && right === undefined && isAdministrative(basic.route);
    const described = {
      ...basic,
      keyspace: MARKED.get(request) ?? basic.keyspace,
      hasOtherCredential: isSignIn || (caller === undefined && hasUntrustedCertificate(raw.socket)),
    };
    if (auditor.refused(described, caller, error)) return;
    if (isSignIn && error.info.status >= 500) auditor.failed(described, undefined, error);
    if (right === undefined) return;
    const isChange =
      isUnsafe &&
      (('role' in right && right.role === 'admin') ||
        isAdministrative(described.route) ||
        MARKED.has(request));
    if (caller === undefined ? UNCHECKED.has(error.code) : isChange) auditor.failed(described, caller, error);
  });
}

function hasUntrustedCertificate(socket: Socket): boolean {
  return socket instanceof TLSSocket && !socket.authorized && socket.getPeerX509Certificate() !== undefined;
}

export function describeRequest({
  id,
  method,
  routeOptions,
  params,
  raw,
  headers,
}: FastifyRequest): AuditedRequest {
  const route = routeOptions.url ?? '';
  const named = (params ?? {}) as Readonly<Partial<Record<string, string>>>;
  const keyspace = named['keyspace'] ?? (route.startsWith('/v1/keyspaces/') ? named['name'] : undefined);
  const credential = findCredential(headers, raw.socket);
  const certificate = typeof credential === 'object' ? credential.name : undefined;
  return { id, method, route, address: raw.socket.remoteAddress, headers, certificate, keyspace };
}
