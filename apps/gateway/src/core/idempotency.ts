import { getCaller, scopedKey } from '@holdfast/access';
import type { Idempotency, IdempotencyScope, Operation } from '@holdfast/client';
import {
  HoldfastError,
  IDEMPOTENCY_BRIEF_WINDOW_MS,
  IDEMPOTENCY_KEY_BYTES_MAX,
  IDEMPOTENCY_WINDOW_MS,
} from '@holdfast/wire';
import type { FastifyRequest } from 'fastify';
import { durationMs, repeatedSince, single } from './request-options.ts';

/** The fields of an operation that make its retries safe. */
type RetryFields = Idempotency & Pick<Operation, 'repeatedSince'>;

/**
 * Parses `Idempotency-Key`, `Holdfast-Idempotency-Window` and `Holdfast-Repeated-Since` of a request with one write.
 *
 * @throws HoldfastError HF_IDEMPOTENCY_KEY_INVALID, HF_BAD_REQUEST.
 */
export function readIdempotency(request: Pick<FastifyRequest, 'headers' | 'caller'>): RetryFields {
  const { headers } = request;
  const header = headers['idempotency-key'];
  if (header === undefined)
    return { idempotencyKey: undefined, idempotencyScope: undefined, repeatedSince: repeatedSince(headers) };
  const idempotencyKey = scopedKey(getCaller(request), idempotencyKeyText(header));
  return { idempotencyKey, idempotencyScope: readScope(headers), repeatedSince: repeatedSince(headers) };
}

/**
 * Parses `Holdfast-Idempotency-Window`, the least time for which a key must be kept. Without a scope, that is a day.
 * The value `call` is for a key that belongs to one call of any length.
 *
 * @throws HoldfastError HF_BAD_REQUEST.
 */
export function readScope(headers: FastifyRequest['headers']): IdempotencyScope | undefined {
  const name = 'Holdfast-Idempotency-Window';
  const window = single(headers['holdfast-idempotency-window'], name);
  if (window === undefined) return undefined;
  if (window === 'call') return 'long-call';
  return durationMs(window, name, IDEMPOTENCY_WINDOW_MS) <= IDEMPOTENCY_BRIEF_WINDOW_MS ? 'call' : undefined;
}

/** Parses `Idempotency-Key`: 1 to 255 bytes, one character each. @throws HoldfastError HF_IDEMPOTENCY_KEY_INVALID. */
export function idempotencyKeyText(header: string | readonly string[] | undefined): string | undefined {
  const text = single(header, 'Idempotency-Key');
  if (text === undefined || (text.length > 0 && text.length <= IDEMPOTENCY_KEY_BYTES_MAX)) return text;
  throw new HoldfastError('HF_IDEMPOTENCY_KEY_INVALID');
}
