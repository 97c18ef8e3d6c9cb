import type { Json } from '@holdfast/http/openapi';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { PATHS } from './openapi/api-document.ts';
import { FastPath } from './fast-path/fast-path.ts';

/** How long a browser may cache the permission, in seconds: the maximum of Chromium. */
const PREFLIGHT_SECONDS = 7200;

/** Header fields of any response, in addition to those that the API document lists per operation. */
const COMMON_FIELDS = [
  'Allow',
  'Location',
  'RateLimit',
  'RateLimit-Policy',
  'Retry-After',
  'WWW-Authenticate',
];

/** The header fields of the API that scripts of other origins can read. */
const EXPOSED_FIELDS: readonly string[] = [
  ...new Set([
    ...Object.values(PATHS)
      .flatMap((item) => Object.values(item))
      .flatMap(({ responses }) => Object.values(responses as Readonly<Record<string, { headers?: Json }>>))
      .flatMap(({ headers = {} }) => Object.keys(headers)),
    ...COMMON_FIELDS,
  ]),
].toSorted();

/**
 * Allows scripts of these origins to call the gateway (Fetch Standard, section 3.3); `*` allows every origin. Callers
 * are identified by their token and never by cookies, so an allowed origin has no rights of its own.
 */
export function allowOrigins(app: NestFastifyApplication, origins: readonly string[]): void {
  app.get(FastPath).variesByOrigin = true;
  app.enableCors({
    origin: [...origins],
    methods: ['GET', 'HEAD', 'PUT', 'POST', 'PATCH', 'DELETE'],
    exposedHeaders: [...EXPOSED_FIELDS],
    maxAge: PREFLIGHT_SECONDS,
    strictPreflight: false,
  });
}
