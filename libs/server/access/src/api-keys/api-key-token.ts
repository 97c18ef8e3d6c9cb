import { randomBytes } from 'node:crypto';

const API_KEY = /^hf_([0-9a-f]{16})_[A-Za-z0-9_-]{43}$/;
const API_KEY_ID_BYTES = 8;
const SECRET_BYTES = 32;

/** The public part of an API key: `hf_<id>_<secret>`; undefined for any other token. */
export function apiKeyId(token: string): string | undefined {
  return API_KEY.exec(token)?.[1];
}

/** A new API key and its public id. @param id for a new secret of an existing key */
export function newApiKey(id: string = randomBytes(API_KEY_ID_BYTES).toString('hex')): {
  readonly id: string;
  readonly token: string;
} {
  return { id, token: `hf_${id}_${randomBytes(SECRET_BYTES).toString('base64url')}` };
}
