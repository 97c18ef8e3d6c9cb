import { hash } from 'node:crypto';
import { HoldfastError } from '@holdfast/wire';
import type { FastifyRequest } from 'fastify';
import { z } from 'zod';
import { readJsonBody } from '../core/json-body.ts';

/** Supported versions of the protocol, the best one first. */
const VERSIONS = [3, 2, 1] as const;
const METADATA_BYTES_MAX = 1024;
/** How long clients may use the metadata, in milliseconds. Within an hour of the end, they fetch them all the time. */
const VALID_MS = 24 * 60 * 60 * 1000;

const requestSchema = z.object({ supportedVersions: z.array(z.int()).max(100) });

/** The consistency of an endpoint. */
export type EndpointLevel = 'strong' | 'eventual';

/**
 * The response to a client that connects. Both endpoints are paths below the requested one, so that they are right behind
 * any proxy. They contain a name for this client.
 *
 * @param client its name: letters and digits
 * @throws HoldfastError HF_BAD_REQUEST when there is no common version.
 */
export function metadataFor(
  request: FastifyRequest,
  keyspace: string,
  client: string,
  nowMs: number,
): string {
  const { headers, raw, host, protocol } = request;
  const version = commonVersion(request);
  const path = (raw.url ?? '').replace(/[?#].*$/s, '');
  // A relative URL replaces the last part of the path, which is empty after a slash.
  const last = path.endsWith('/') ? '' : `${path.slice(path.lastIndexOf('/') + 1)}/`;
  // Clients of version 1 do not resolve relative URLs.
  const base = version === 1 ? `${protocol}://${host}${path.slice(0, path.lastIndexOf('/') + 1)}` : './';
  const buildEndpoint = (level: EndpointLevel) => ({
    url: `${base}${last}${level}/${client}`,
    consistency: level,
  });
  return JSON.stringify({
    version,
    databaseId: deriveDatabaseId(keyspace),
    endpoints: [buildEndpoint('strong'), buildEndpoint('eventual')],
    // The same token: it must outlive these metadata, because clients use an old one after long pauses.
    token: /^Bearer +(\S+)$/i.exec(headers.authorization ?? '')?.[1] ?? 'none',
    expiresAt: new Date(nowMs + VALID_MS).toISOString(),
  });
}

function commonVersion(request: FastifyRequest): (typeof VERSIONS)[number] {
  const hasBody = request.body instanceof Uint8Array && request.body.length > 0;
  const { supportedVersions } = hasBody
    ? readJsonBody(request, requestSchema, { bytesMax: METADATA_BYTES_MAX })
    : { supportedVersions: [1] };
  const version = VERSIONS.find((known) => supportedVersions.includes(known));
  if (version !== undefined) return version;
  throw new HoldfastError('HF_BAD_REQUEST', { detail: 'this server supports versions 1 to 3 of KV Connect' });
}

/** A UUID of version 8 (RFC 9562, section 5.8): always the same for a keyspace. */
function deriveDatabaseId(keyspace: string): string {
  const digits = hash('sha256', `kv ${keyspace}`, 'hex');
  const variant = ((Number.parseInt(digits[16], 16) & 3) | 8).toString(16);
  return [
    digits.slice(0, 8),
    digits.slice(8, 12),
    `8${digits.slice(13, 16)}`,
    `${variant}${digits.slice(17, 20)}`,
    digits.slice(20, 32),
  ].join('-');
}
