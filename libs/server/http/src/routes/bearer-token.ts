import { hash, timingSafeEqual } from 'node:crypto';

/**
 * Longest accepted token in characters.
 *
 * JWTs with many claims have a few thousand.
 */
export const TOKEN_LENGTH_MAX = 8192;

const SCHEME = 'Bearer ';
const TOKEN = /^[\x21-\x7e]+$/;

/** A digest of a token, 32 bytes. */
export type TokenDigest = Buffer;

/**
 * SHA-256, without salt and stretching: secrets here are 256 random bits, so there is no dictionary to try and nothing
 * that a slow hash would make harder; and each request pays for it.
 */
export function digestToken(token: string): TokenDigest {
  return hash('sha256', token, 'buffer');
}

/** The duration does not depend on the position of the first difference. */
export function sameDigest(a: TokenDigest, b: TokenDigest): boolean {
  return timingSafeEqual(a, b);
}

/** The token of an `Authorization: Bearer …` header; undefined when there is none in a valid form. */
export function bearerToken(authorization: string | undefined): string | undefined {
  if (authorization === undefined || authorization.length > SCHEME.length + TOKEN_LENGTH_MAX)
    return undefined;
  const scheme = authorization.slice(0, SCHEME.length);
  if (scheme !== SCHEME && scheme.toLowerCase() !== SCHEME.toLowerCase()) return undefined;
  const token = authorization.slice(SCHEME.length);
  return TOKEN.test(token) ? token : undefined;
}
