import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { decodeFile } from '@holdfast/io';
import { z } from 'zod';

/** Longest wait for a response of the issuer, in milliseconds. */
const FETCH_MS_MAX = 3000;
/** Largest key set or OpenID configuration of an issuer, in bytes. */
const ISSUER_DOCUMENT_BYTES_MAX = 1024 * 1024;

/** Where the text of a JSON Web Key Set comes from. Durations are in milliseconds. */
export interface KeySource {
  /** For the log. */
  readonly name: string;
  /** What it had at the start, if that is known without waiting. */
  readonly initialText?: string;
  /** Between two reads. */
  readonly refreshMs: number;
  /** Least time between two reads after a failure, or for tokens with an unknown key. */
  readonly retryMs: number;
  /** How long after the last successful read its keys are still used. */
  readonly ageMsMax: number;
  read(): Promise<string>;
}

/** @throws Error when the file cannot be read */
export function keysOfFile(path: string): KeySource {
  return {
    name: path,
    initialText: decodeFile(readFileSync(path), path),
    refreshMs: 1000,
    retryMs: 500,
    ageMsMax: Number.POSITIVE_INFINITY,
    read: async () => decodeFile(await readFile(path), path),
  };
}

export function keysOfUrl(url: string, ageMsMax: number): KeySource {
  // Several attempts fit into the greatest age, however short it is.
  const refreshMs = Math.min(5 * 60_000, ageMsMax / 4);
  return { name: url, refreshMs, retryMs: 5000, ageMsMax, read: () => download(url) };
}

const discoverySchema = z.object({ issuer: z.string(), jwks_uri: z.url() });

/** The keys of an issuer that publishes their location (OpenID Connect Discovery 1.0, section 4). */
export function keysOfIssuer(issuer: string, ageMsMax: number): KeySource {
  const url = `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;
  return {
    ...keysOfUrl(issuer, ageMsMax),
    async read() {
      const found = discoverySchema.parse(JSON.parse(await download(url)));
      if (found.issuer !== issuer) throw new Error(`${url} describes another issuer: ${found.issuer}`);
      return download(found.jwks_uri);
    },
  };
}

async function download(url: string): Promise<string> {
  const response = await fetch(url, { signal: AbortSignal.timeout(FETCH_MS_MAX), redirect: 'error' });
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of (response.body ?? []) as AsyncIterable<Uint8Array>) {
    bytes += chunk.length;
    if (bytes > ISSUER_DOCUMENT_BYTES_MAX)
      throw new Error(`${url} has more than ${ISSUER_DOCUMENT_BYTES_MAX} bytes`);
    chunks.push(chunk);
  }
  if (!response.ok) throw new Error(`${url} responds with ${response.status}`);
  return Buffer.concat(chunks).toString();
}
