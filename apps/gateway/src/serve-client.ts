import { OpenAccess } from '@holdfast/access';
import type { DirectClient } from '@holdfast/client/direct';
import { DynamoDb } from '@holdfast/dynamodb';
import { createLogger } from '@holdfast/telemetry';
import { createGatewayApp, serveHttp2 } from './gateway-app.ts';
import { Readiness } from './core/readiness.ts';
import { DEPENDENCIES, type Dependencies } from './core/dependencies.ts';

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
export async function serveClient(client: DirectClient, port = 0): Promise<ServedClient> {
  const log = createLogger({ app: 'gateway', level: 'silent' });
  const dependencies: Dependencies = {
    client,
    log,
    dynamoDb: new DynamoDb(client),
    authenticator: new OpenAccess(),
  };
  const app = await createGatewayApp(log, [{ provide: DEPENDENCIES, useValue: dependencies }]);
  serveHttp2(app, IDLE_MS);
  await app.listen(port, '127.0.0.1');
  return {
    url: await app.getUrl(),
    async close() {
      app.get(Readiness).drain();
      await app.close();
    },
  };
}
