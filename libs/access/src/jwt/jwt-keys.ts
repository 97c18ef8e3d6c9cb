import { createRemoteJWKSet, type JWTVerifyGetKey } from 'jose';
import { z } from 'zod';

/** Longest wait for an answer of the issuer, in milliseconds. */
const FETCH_MS_MAX = 3000;
/** A token with an unknown key reloads the keys, but at most once in this time, in milliseconds. */
const COOLDOWN_MS = 30_000;

const discoverySchema = z.object({ issuer: z.string(), jwks_uri: z.url() });

/** The public keys behind a URL, read when they are needed and again when an unknown one appears. */
export function keysOfUrl(url: URL): JWTVerifyGetKey {
  return createRemoteJWKSet(url, { timeoutDuration: FETCH_MS_MAX, cooldownDuration: COOLDOWN_MS });
}

/** The public keys of an issuer that publishes their location (OpenID Connect Discovery 1.0, section 4). */
export function keysOfIssuer(issuer: string): JWTVerifyGetKey {
  let keys: Promise<JWTVerifyGetKey> | undefined;
  const discover = async (): Promise<JWTVerifyGetKey> => {
    const url = `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;
    const response = await fetch(url, { signal: AbortSignal.timeout(FETCH_MS_MAX), redirect: 'error' });
    if (!response.ok) throw new Error(`${url} answers ${response.status}`);
    const found = discoverySchema.parse(await response.json());
    if (found.issuer !== issuer) throw new Error(`${url} describes another issuer`);
    return keysOfUrl(new URL(found.jwks_uri));
  };
  return async (header, token) => {
    keys ??= discover().catch((error: unknown) => {
      keys = undefined;
      throw error;
    });
    return (await keys)(header, token);
  };
}
