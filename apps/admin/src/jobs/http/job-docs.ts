import { type Json, parameter, problem, text } from '@holdfast/http/openapi';
import { HoldfastError, IDEMPOTENCY_KEY_BYTES_MAX } from '@holdfast/wire';

export const PROBLEMS: Json = {
  401: problem('The token is missing or invalid.'),
  503: problem('The cluster does not answer; see `outcome`.'),
};
export const CHANGE_PROBLEMS: Json = {
  ...PROBLEMS,
  400: problem('The request is malformed.'),
  403: problem('The token does not grant what the job does.'),
  409: problem('The state of the job does not allow this, or another caller was faster.'),
};
export const MISSING: Json = { 404: problem('There is none, or the caller may not see it.') };

export const listSchema = (name: string, items: Json, more: Json = {}): Json => ({
  type: 'object',
  required: [name],
  properties: { [name]: { type: 'array', items }, ...more },
});

export const IDEMPOTENCY_KEY: Json = parameter(
  'header',
  'Idempotency-Key',
  'Names this request. For a day, one with the same key starts no further job, and gets the first response.',
  { ...text, minLength: 1, maxLength: IDEMPOTENCY_KEY_BYTES_MAX },
);

/** @throws HoldfastError `HF_IDEMPOTENCY_KEY_INVALID` */
export function checkIdempotencyKey(key: string | undefined): string | undefined {
  if (key === undefined || (key.length > 0 && key.length <= IDEMPOTENCY_KEY_BYTES_MAX)) return key;
  throw new HoldfastError('HF_IDEMPOTENCY_KEY_INVALID');
}
