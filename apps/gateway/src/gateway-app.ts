import type { Server } from 'node:http';
import { type AccessManagement, type Authenticator, takeTokenFromAddress } from '@holdfast/access';
import type { Cluster } from '@holdfast/client';
import {
  addEdgeHook,
  type DirectService,
  HttpRequests,
  httpEdgeOptions,
  limitConnections,
  replyProblem,
  sendBeforeClose,
} from '@holdfast/service';
import { FrameworkLog, type Logger, type MetricSource } from '@holdfast/telemetry';
import { VALUE_BYTES_MAX } from '@holdfast/wire';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import type { FastifyHttpOptions } from 'fastify';
import { addAccessGate } from './access/access-gate.ts';
import { addBatchRoute } from './batch/batch-routes.ts';
import { type CursorSecret, PROCESS_CURSOR_SECRET } from './cursors/cursor-secret.ts';
import { readBody } from './exchange/read-body.ts';
import { FastPath } from './fast-path/fast-path.ts';
import { Faults } from './faults.ts';
import { GatewayModule } from './gateway-module.ts';
import { prepareBody } from './json-body.ts';
import { ConnectOperations } from './kv-connect/connect-operations.ts';
import { addConnectRoutes } from './kv-connect/connect-routes.ts';
import { DirectConnect } from './kv-connect/direct-connect.ts';
import type { KeyspaceManagement } from './keyspaces/keyspace-module.ts';
import { addKeyRoutes } from './key-routes.ts';
import { KeyspaceNames } from './operations/keyspace-names.ts';
import { addOperationRoute } from './operations/operation-routes.ts';
import { addRangeRoutes } from './listing/range-routes.ts';
import { ROUTE_INPUTS } from './route-inputs.ts';
import type { Readiness } from './readiness.ts';
import { errorAtRoute } from './routing-error.ts';
import type { StoreClient, WatchClient } from './store-client.ts';
import { addStatementRoute } from './statements/statement-routes.ts';
import type { RequestTraces } from './tracing/request-traces.ts';
import { addWatchRoute } from './watch/watch-routes.ts';
import { addTransactionRoute } from './transactions/transaction-routes.ts';

declare module 'fastify' {
  interface FastifyInstance {
    /** For `addHttp2`. */
    readonly direct: DirectService;
    /** For `allowOrigins`. */
    readonly fastPath: FastPath;
  }
}

export interface GatewayOptions {
  /** Default: cursors are valid in this process only. */
  readonly cursors?: CursorSecret;
  /** Metrics of other parts of the process. */
  readonly metrics?: readonly MetricSource[];
  /** Default: no request is traced. */
  readonly traces?: RequestTraces;
}

/**
 * Creates the HTTP application for a client, without listening. The routes for API keys require `management`, those for
 * keyspaces `keyspaces`, and those for nodes `cluster`.
 */
export async function createGatewayApp(
  client: StoreClient & WatchClient,
  readiness: Readiness,
  log: Logger,
  authenticator: Authenticator,
  management?: AccessManagement,
  keyspaces?: KeyspaceManagement,
  cluster?: Cluster,
  { metrics = [], traces, cursors = PROCESS_CURSOR_SECRET }: GatewayOptions = {},
): Promise<NestFastifyApplication> {
  const options: FastifyHttpOptions<Server> = {
    ...httpEdgeOptions(),
    bodyLimit: VALUE_BYTES_MAX,
    rewriteUrl: takeTokenFromAddress,
    frameworkErrors: (error, request, reply) => replyProblem(reply, errorAtRoute(error, request, reply)),
  };
  const adapter = new FastifyAdapter({ ...options, skipMiddie: true });
  const fastify = adapter.getInstance();
  const requests = new HttpRequests();
  const faults = new Faults(log);
  fastify.decorate('faults', faults);
  const connections = limitConnections(fastify);
  addEdgeHook(fastify);
  fastify.addHook('onRequest', ({ raw }, reply, done) => {
    if (readiness.isDraining && raw.httpVersionMajor === 1) reply.header('connection', 'close');
    done();
  });
  const exchanges = addAccessGate(fastify, authenticator, management);
  traces?.follow(fastify);
  ROUTE_INPUTS.check(fastify);
  requests.follow(fastify, traces && ((answered, ms, { trace }) => traces.ended(answered, ms, trace)));
  const fastPath = new FastPath({
    client,
    authenticator,
    connections,
    exchanges,
    requests,
    traces,
    faults,
    readiness,
  });
  fastify.decorate('fastPath', fastPath);
  fastPath.attach(fastify.server);
  fastify.addHook('preClose', () => fastPath.close());
  const operations = new ConnectOperations(client, fastify.longWork);
  const directParts = { operations, authenticator, exchanges, requests, traces, faults };
  fastify.decorate('direct', new DirectConnect(directParts));
  sendBeforeClose(fastify);
  // Values are bytes of any media type.
  fastify.removeAllContentTypeParsers();
  fastify.addContentTypeParser('*', (request, payload, done) => {
    readBody(request, payload, (error, body) => {
      if (body === undefined) done(error);
      else prepareBody(request, body, done);
    });
  });
  // The data path uses Fastify routes without NestJS.
  void fastify.register((routes, _options, done) => {
    addKeyRoutes(routes, client);
    addRangeRoutes(routes, client, cursors);
    addBatchRoute(routes, client);
    addTransactionRoute(routes, client);
    addOperationRoute(
      routes,
      client,
      new KeyspaceNames(async () => (await keyspaces?.keyspaces.list()) ?? []),
    );
    if (keyspaces !== undefined) addStatementRoute(routes, keyspaces.statements, cursors);
    addWatchRoute(routes, client);
    addConnectRoutes(routes, client, operations);
    done();
  });
  return NestFactory.create<NestFastifyApplication>(
    GatewayModule.of({
      client,
      readiness,
      metrics: [requests, faults, ...metrics],
      log,
      management,
      keyspaces,
      cluster,
    }),
    adapter,
    { logger: new FrameworkLog(log), bodyParser: false, abortOnError: false },
  );
}
