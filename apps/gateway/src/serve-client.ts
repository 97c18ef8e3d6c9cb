import { OpenAccess } from '@holdfast/access';
import type { Client } from '@holdfast/client';
import { addHttp2 } from '@holdfast/http';
import { createLogger } from '@holdfast/telemetry';
import { createGatewayApp } from './gateway-app.ts';
import { Readiness } from './readiness.ts';

const IDLE_MS = 60_000;

/** A gateway in the process of its caller. */
export interface ServedClient {
  /** `http://127.0.0.1:port` */
  readonly url: string;
  close(): Promise<void>;
}

/**
 * Serves HTTP in front of a client that the caller has, for tests. Every request has all rights, with any token.
 *
 * @param port 0: any that is free
 */
export async function serveClient(client: Client, port = 0): Promise<ServedClient> {
  const { keyspaces, indexes, statements, cluster } = client;
  const log = createLogger({ app: 'gateway', level: 'silent' });
  // Keys of deleted keyspaces stay: nothing of a test lasts.
  const management = { keyspaces, indexes, statements, purger: { wake: () => undefined }, jwts: undefined };
  const readiness = new Readiness(client);
  const app = await createGatewayApp(
    client,
    readiness,
    log,
    new OpenAccess(),
    undefined,
    management,
    cluster,
  );
  const fastify = app.getHttpAdapter().getInstance();
  addHttp2(fastify, IDLE_MS, fastify.direct);
  await app.listen(port, '127.0.0.1');
  return {
    url: await app.getUrl(),
    async close() {
      readiness.drain();
      await app.close();
    },
  };
}
