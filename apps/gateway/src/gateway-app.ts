import type { Server } from 'node:http';
import { takeTokenFromAddress } from '@holdfast/access';
import {
  addEdgeHook,
  addHttp2,
  applyRouteOptions,
  httpEdgeOptions,
  HttpRequests,
  limitConnections,
  replyProblem,
  requireMetricsToken,
  sendBeforeClose,
} from '@holdfast/http';
import { FrameworkLog, type Logger } from '@holdfast/telemetry';
import { VALUE_BYTES_MAX } from '@holdfast/wire';
import type { Provider } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import type { FastifyHttpOptions } from 'fastify';
import { Admission } from './core/admission.ts';
import { addAccessGate } from './core/access-gate.ts';
import { readBody } from './core/exchange/read-body.ts';
import { FastPath } from './rest/fast-path/fast-path.ts';
import { Faults } from './core/faults.ts';
import { GatewayModule } from './gateway-module.ts';
import { prepareBody } from './core/json-body.ts';
import { DirectConnect } from './deno-kv/direct-connect.ts';
import { Readiness } from './core/readiness.ts';
import { ROUTE_INPUTS } from './rest/route-inputs.ts';
import { errorAtRoute } from './rest/routing-error.ts';
import { DEPENDENCIES, type Dependencies } from './core/dependencies.ts';
import { Exchanges } from './core/exchange/exchanges.ts';
import { LongWork } from './core/exchange/long-work.ts';
import { KEY_ROUTE } from './rest/keys/key-target.ts';
import { routeRootRequest, SignatureGate } from './dynamodb/signature-gate.ts';

/**
 * Creates the HTTP application, without listening.
 *
 * @param dependencies providers, of which one has the token `DEPENDENCIES`
 */
export async function createGatewayApp(
  log: Logger,
  dependencies: readonly Provider[],
): Promise<NestFastifyApplication> {
  const options: FastifyHttpOptions<Server> = {
    ...httpEdgeOptions(),
    bodyLimit: VALUE_BYTES_MAX,
    rewriteUrl: (request) => routeRootRequest(request) ?? takeTokenFromAddress(request),
    frameworkErrors: (error, request, reply) => replyProblem(reply, errorAtRoute(error, request, reply)),
  };
  const adapter = new FastifyAdapter({ ...options, skipMiddie: true });
  const app = await NestFactory.create<NestFastifyApplication>(
    GatewayModule.forRoot(log, dependencies),
    adapter,
    {
      logger: new FrameworkLog(log),
      bodyParser: false,
      abortOnError: false,
    },
  );
  addHooks(app);
  return app;
}

/** Also serves HTTP/2 on the port of the application. @returns see `addHttp2` */
export function serveHttp2(app: NestFastifyApplication, idleMs: number): () => void {
  const [direct, signatures] = [app.get(DirectConnect), app.get(SignatureGate)];
  return addHttp2(app.getHttpAdapter().getInstance(), idleMs, {
    authenticate: (request, connection) =>
      signatures.identifyStream(request) ?? direct.authenticate(request, connection),
    collects: direct.collects.bind(direct),
    serve: direct.serve.bind(direct),
    onException: direct.onException.bind(direct),
  });
}

/** The steps before the guard, in their order. NestJS adds the routes later, when the application is initialized. */
function addHooks(app: NestFastifyApplication): void {
  const fastify = app.getHttpAdapter().getInstance();
  const dependencies = app.get<Dependencies>(DEPENDENCIES);
  const { metricsTokens, traces } = dependencies;
  const readiness = app.get(Readiness);
  fastify.decorate('faults', app.get<Faults>(Faults));
  fastify.decorate('longWork', app.get<LongWork>(LongWork));
  const connections = limitConnections(fastify);
  addEdgeHook(fastify, () => readiness.isDraining);
  addAccessGate(fastify, {
    ...dependencies,
    exchanges: app.get(Exchanges),
    admission: app.get(Admission),
    requests: app.get(HttpRequests),
    inputs: ROUTE_INPUTS,
  });
  app.get(SignatureGate).attach(fastify);
  if (metricsTokens !== undefined) requireMetricsToken(fastify, metricsTokens);
  traces?.follow(fastify, KEY_ROUTE);
  const fastPath = app.get(FastPath);
  fastPath.attach(fastify.server, connections);
  fastify.addHook('preClose', () => fastPath.close());
  sendBeforeClose(fastify);
  // Values are bytes of any media type.
  fastify.removeAllContentTypeParsers();
  fastify.addContentTypeParser('*', (request, payload, done) => {
    readBody(request, payload, (error, body) => {
      if (body === undefined) done(error);
      else prepareBody(request, body, done);
    });
  });
  applyRouteOptions(fastify);
}
