import { encodeUtf8 } from '@holdfast/io';
import { HoldfastError, IDEMPOTENCY_KEY_BYTES_MAX } from '@holdfast/wire';
import { fitsHeader } from '../base/refusal.ts';

/** The idempotency key of an operation as bytes. @throws HoldfastError `HF_IDEMPOTENCY_KEY_INVALID` */
export function idempotencyKeyBytes(given: string | undefined): Uint8Array | undefined {
  if (given === undefined) return undefined;
  const encoded = encodeUtf8(given);
  if (encoded === undefined || encoded.length === 0 || encoded.length > IDEMPOTENCY_KEY_BYTES_MAX) {
    throw new HoldfastError('HF_IDEMPOTENCY_KEY_INVALID');
  }
  if (fitsHeader(encoded)) return encoded;
  const detail = 'an idempotency key has no control characters, and neither begins nor ends with a space';
  throw new HoldfastError('HF_IDEMPOTENCY_KEY_INVALID', { detail });
}
