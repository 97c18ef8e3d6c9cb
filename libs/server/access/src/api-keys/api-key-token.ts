import { randomBytes } from 'node:crypto';

const API_KEY = /^hf_([0-9a-f]{16})_[A-Za-z0-9_-]{43}$/;
const API_KEY_ID_BYTES = 8;
const SECRET_BYTES = 32;

/** The public part of an API key: `hf_<id>_<secret>`; undefined for any other token. */
export function apiKeyId(token: string): string | undefined {
  return API_KEY.exec(token)?.[1];
}

/** A new API key and its public id. */
export function newApiKey(): { readonly id: string; readonly token: string } {
  const id = randomBytes(API_KEY_ID_BYTES).toString('hex');
  return { id, token: `hf_${id}_${randomBytes(SECRET_BYTES).toString('base64url')}` };
}

/** Whether the id of a principal is that of an API key. No other kind of id is hexadecimal. */
export function isApiKeyId(id: string): boolean {
  return /^[0-9a-f]+$/.test(id);
}
