import { permitRight } from '@holdfast/access';
import { assert } from '@holdfast/io';
import type { FastifyRequest } from 'fastify';
import { getRequestContext } from './exchange/request-context.ts';
import { readIdempotency } from './idempotency.ts';
import { readDeadline } from './request-options.ts';
import type { RequestedCall } from './caller/caller-client.ts';

/** The default of `permit` is the right that the route declares. */
export type CallTraits = Partial<Pick<RequestedCall, 'isFrequent' | 'isRepeatable' | 'permit'>>;

/**
 * Executes the change of a route once for all copies of a request with an `Idempotency-Key`: see `CallerClient.runOnce`. The route
 * declares `RECORDED_CALL`.
 */
export function runOnce<T>(
  request: FastifyRequest,
  change: () => Promise<T>,
  traits: CallTraits = {},
): Promise<T> {
  const { idempotencyKey, idempotencyScope } = readIdempotency(request);
  const { method, url, body } = request;
  const call = {
    idempotencyKey,
    idempotencyScope,
    deadlineMs: readDeadline(request),
    request: { method, url, body },
    permit(): void {
      const { right } = request.routeOptions.config;
      assert(right !== undefined && right.scope !== 'token', 'a recorded call needs a right');
      permitRight(request, right);
    },
  };
  return getRequestContext(request).client.runOnce({ ...call, ...traits }, change);
}
