import type { Server } from 'node:http';
import {
  actAsCaller,
  auditProblems,
  addTokenGate,
  type Authenticator,
  identifyStream,
  takeTokenFromAddress,
} from '@holdfast/access';
import {
  addEdgeHook,
  addHttp2,
  applyRouteOptions,
  httpEdgeOptions,
  HttpRequests,
  limitConnections,
  refuseUnknownRoutes,
  requireMetricsToken,
  RouteInputs,
} from '@holdfast/http';
import { FrameworkLog, type Logger } from '@holdfast/telemetry';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import type { FastifyHttpOptions } from 'fastify';
import { CallerLimits } from './access/caller-limits.ts';
import { refuseReplays } from './access/refuse-replays.ts';
import { AdminModule, type AdminParts } from './admin-module.ts';
import { addBodyParser } from './body-parser.ts';
import { PATHS } from './openapi/admin-document.ts';

const BODY_BYTES_MAX = 256 * 1024;

/** Creates the HTTP application without listening. */
export async function createAdminApp(parts: AdminParts): Promise<NestFastifyApplication> {
  const options: FastifyHttpOptions<Server> = {
    ...httpEdgeOptions(),
    bodyLimit: BODY_BYTES_MAX,
    rewriteUrl: takeTokenFromAddress,
  };
  const adapter = new FastifyAdapter({ ...options, skipMiddie: true });
  const fastify = adapter.getInstance();
  limitConnections(fastify);
  addEdgeHook(fastify);
  refuseUnknownRoutes(fastify);
  const requests = new HttpRequests();
  requests.follow(fastify);
  if (parts.auditor !== undefined) {
    fastify.addHook('preHandler', actAsCaller);
    // The gateway records the requests that are forwarded to it.
    auditProblems(fastify, parts.auditor, (route) => !route.startsWith('/v1/gateway/'));
  }
  addTokenGate(fastify, {
    authenticator: parts.access.authenticator,
    admit: new CallerLimits(parts.access).admit,
    inputs: new RouteInputs(PATHS, ['holdfast-deadline-ms']),
  });
  if (parts.nonces !== undefined) refuseReplays(fastify, parts.nonces);
  if (parts.metricsTokens !== undefined) requireMetricsToken(fastify, parts.metricsTokens);
  addBodyParser(fastify);
  applyRouteOptions(fastify);
  return NestFactory.create<NestFastifyApplication>(
    AdminModule.forRoot({ ...parts, metrics: [requests, ...parts.metrics] }),
    adapter,
    {
      logger: new FrameworkLog(parts.log),
      bodyParser: false,
      abortOnError: false,
    },
  );
}

/** Also serves HTTP/2. All requests take the routes. */
export function addAdminHttp2(app: NestFastifyApplication, authenticator: Authenticator, log: Logger): void {
  const fastify = app.getHttpAdapter().getInstance();
  addHttp2(fastify, fastify.server.keepAliveTimeout, {
    authenticate: (request, connection) => identifyStream(authenticator, request, connection),
    readsPublicBody: ({ method, url }) => method === 'POST' && url === '/auth/session',
    collects: () => false,
    serve: () => false,
    onException: (error) => log.error({ err: error }, 'an HTTP/2 request has failed'),
  });
}
