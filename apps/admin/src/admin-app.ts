import type { Server } from 'node:http';
import { addTokenGate, SERVICE_ROUTE, takeTokenFromAddress } from '@holdfast/access';
import {
  addEdgeHook,
  HttpRequests,
  httpEdgeOptions,
  limitConnections,
  RouteInputs,
  refuseUnknownRoutes,
} from '@holdfast/service';
import { FrameworkLog } from '@holdfast/telemetry';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import type { FastifyHttpOptions } from 'fastify';
import { CallerLimits } from './access/caller-limits.ts';
import { AdminModule, type AdminParts } from './admin-module.ts';
import { PATHS } from './openapi/admin-document.ts';

const BODY_BYTES_MAX = 256 * 1024;
/** The page and its files are public. Their data come from routes that require a token. */
const PAGE_ROUTE = /^\/(assets\/.*)?$/;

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
  addTokenGate(fastify, {
    authenticator: parts.access.authenticator,
    isPublic: (route) => SERVICE_ROUTE.test(route) || PAGE_ROUTE.test(route),
    admit: new CallerLimits(parts.access).admit,
  });
  new RouteInputs(PATHS, ['holdfast-deadline-ms']).check(fastify);
  for (const area of parts.routes) area.addTo(fastify);
  return NestFactory.create<NestFastifyApplication>(
    AdminModule.of({ ...parts, metrics: [requests, ...parts.metrics] }),
    adapter,
    {
      logger: new FrameworkLog(parts.log),
      bodyParser: false,
      abortOnError: false,
    },
  );
}
