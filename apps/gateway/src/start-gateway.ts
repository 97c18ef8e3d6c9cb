import type { Server } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { HttpRequests, Https, listenWidely } from '@holdfast/http';
import { type Running, readTls } from '@holdfast/service';
import type { Logger } from '@holdfast/telemetry';
import { openGateway } from './open-gateway.ts';
import type { Settings } from './settings.ts';
import { serveHttp2 } from './gateway-app.ts';

/** Starts a gateway with its own HTTP server. */
export async function startGateway(settings: Settings, log: Logger): Promise<Running> {
  const { httpHost, httpPort, seeds, auth, idleMs, leaveMs, clientToken, nodeToken } = settings;
  const https = new Https(settings, log);
  const gateway = await openGateway(settings, log, { metrics: [https] });
  const server = gateway.app.getHttpServer() as Server;
  server.keepAliveTimeout = idleMs;
  const fastify = gateway.app.getHttpAdapter().getInstance();
  const endHttp2 = serveHttp2(gateway.app, idleMs);
  https.attach(fastify);
  await listenWidely(server, { port: httpPort, host: httpHost }, (address) => gateway.app.listen(address));
  const toNodes = { tls: readTls(settings) !== undefined, token: (clientToken ?? nodeToken) !== undefined };
  log.info({ http: `${httpHost}:${httpPort}`, https: https.isEnabled, auth, seeds, ...toNodes }, 'serving');
  const requests = gateway.app.get(HttpRequests);
  return {
    countRequests: () => requests.total,
    async stop() {
      gateway.leave();
      endHttp2();
      await sleep(leaveMs);
      await gateway.close();
      https.close();
    },
  };
}
