import { getRouteConfig } from '@holdfast/http';
import { assert } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { type CanActivate, createParamDecorator, type ExecutionContext } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import type { Caller } from '../grants/caller.ts';
import type { Right } from './rights.ts';
import { getCaller } from './token-gate.ts';

/**
 * Checks the right that a controller method declares, and denies a method that declares none. The token gate has
 * authenticated the caller before, because guards run only after the body has been read.
 */
export class RightsGuard implements CanActivate {
  /** @throws HoldfastError HF_FORBIDDEN, or HF_KEYSPACE_NOT_FOUND for a keyspace that the caller cannot see. */
  canActivate(context: ExecutionContext): boolean {
    const { right, isPublic } = getRouteConfig(context.getHandler());
    if (right === undefined && isPublic === true) return true;
    const request = getRequest(context);
    if (right === undefined || request.caller === undefined) throw new HoldfastError('HF_FORBIDDEN');
    permitRight(request, right);
    return true;
  }
}

/** The {@link Caller} of a route that is not public. */
export function CurrentCaller(): ParameterDecorator {
  return createParamDecorator((_: unknown, context): Caller => getCaller(getRequest(context)))();
}

/** Checks the right that a route declares. @throws HoldfastError like {@link RightsGuard} */
export function permitRight(request: FastifyRequest, right: Right): void {
  if (right.scope === 'cluster') getCaller(request).permitCluster(right.role);
  if (right.scope !== 'keyspace') return;
  const { role, parameter } = right;
  const name = (request.params as Readonly<Partial<Record<string, string>>>)[parameter];
  assert(name !== undefined, 'the path has the parameter of @RequireKeyspace()');
  getCaller(request).permitKeyspace(role, { name });
}

function getRequest(context: ExecutionContext): FastifyRequest {
  return context.getArgByIndex<FastifyRequest>(0);
}
