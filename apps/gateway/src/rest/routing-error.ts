import { toHoldfastError } from '@holdfast/http';
import { HoldfastError } from '@holdfast/wire';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { methodNotAllowed } from './keys/method-not-allowed.ts';
import { allowedMethods } from './openapi/allowed-methods.ts';

const KEY_PATH = /^\/v1\/keyspaces\/[^/?#]+\/keys\//;

/**
 * Translates errors of the framework into those of the API: a method that a path does not support differs from an
 * unknown path, and a path that cannot be decoded at the address of a key is an invalid key.
 */
export function errorAtRoute(thrown: unknown, request: FastifyRequest, reply: FastifyReply): HoldfastError {
  const error = toHoldfastError(thrown);
  if (error === thrown) return error;
  const target = request.raw.url ?? '';
  if (KEY_PATH.test(target)) {
    if (error.code === 'HF_NOT_FOUND') return methodNotAllowed(reply);
    const undecodable = thrown instanceof Error && 'code' in thrown && thrown.code === 'FST_ERR_BAD_URL';
    if (undecodable) return new HoldfastError('HF_KEY_INVALID', { cause: thrown });
  }
  const methods = allowedMethods(target);
  if (methods.length === 0 && error.code === 'HF_NOT_FOUND') {
    return new HoldfastError('HF_NOT_FOUND', { detail: 'paths begin with /v1, and /docs describes them' });
  }
  if (methods.length === 0 || methods.includes(request.method)) return error;
  reply.header('allow', methods.join(', '));
  return new HoldfastError('HF_METHOD_NOT_ALLOWED', { detail: `this path accepts ${methods.join(', ')}` });
}
