import { HoldfastError } from '@holdfast/wire';
import type { FastifyReply } from 'fastify';

const KEY_METHODS = 'GET, HEAD, PUT, PATCH, DELETE, POST';

/** The error for a method or action that a key does not support. */
export function methodNotAllowed(reply: FastifyReply): HoldfastError {
  reply.header('allow', KEY_METHODS);
  return new HoldfastError('HF_METHOD_NOT_ALLOWED', {
    detail: `a key accepts GET, HEAD, PUT, PATCH and DELETE, and POST with :increment or :change behind the key`,
  });
}
