import { permitRight, type SystemRecords } from '@holdfast/access';
import { hasCode, HoldfastError } from '@holdfast/wire';
import type { FastifyInstance } from 'fastify';

/** The header field with which the console marks each change: 128 random bits as base64url. */
const FIELD = 'x-console-nonce';
const NONCE = /^[\w-]{22}$/;
const PREFIX = 'console-nonce/';
/** Far longer than a browser or a proxy waits for a response before it sends a request again, in milliseconds. */
const REMEMBERED_MS = 15 * 60_000;

/**
 * Executes a request with a nonce at most once. A browser sends any request again, without telling the page, if a reused connection
 * closes before the response (RFC 9112, section 9.3.1, allows this only for idempotent methods). By then, its keyspace can have been
 * replaced or its job can have ended. Nonces are records of the cluster, because the copy can reach another admin process.
 *
 * Must be called after the token gate, and before any route is added.
 */
export function refuseReplays(fastify: FastifyInstance, records: Pick<SystemRecords, 'put'>): void {
  fastify.addHook('preValidation', async (request) => {
    const { headers, caller, routeOptions } = request;
    const nonce = headers[FIELD];
    // Other callers can change nothing, and must not be able to write records.
    const mayChange = caller?.principal.grants.some(({ role }) => role === 'write' || role === 'admin');
    if (nonce === undefined || mayChange !== true) return;
    // The guard of the route runs only after this hook.
    if (routeOptions.config.right !== undefined) permitRight(request, routeOptions.config.right);
    if (typeof nonce !== 'string' || !NONCE.test(nonce))
      throw new HoldfastError('HF_BAD_REQUEST', { detail: `${FIELD} must be 22 characters of base64url` });
    try {
      await records.put(PREFIX + nonce, true, { expect: 'absent', ttlMs: REMEMBERED_MS });
    } catch (cause) {
      // Without a record, this can be the first request or its copy.
      const isReplay = hasCode(cause, 'HF_PRECONDITION_FAILED');
      const reason = cause instanceof HoldfastError ? ` (${cause.detail ?? cause.code})` : '';
      const detail = isReplay
        ? 'the response was lost, and the browser or a proxy has sent the request again'
        : `the cluster cannot confirm that this request is new${reason}`;
      throw new HoldfastError(isReplay ? 'HF_CONNECTION_LOST' : 'HF_UNAVAILABLE', {
        detail,
        outcome: 'unknown',
        retryable: false,
        cause,
      });
    }
  });
}
