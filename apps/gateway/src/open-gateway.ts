import type { Logger } from '@holdfast/telemetry';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { allowOrigins } from './rest/cors.ts';
import { createGatewayApp } from './gateway-app.ts';
import { addApiPages } from './rest/openapi/api-pages.ts';
import { Readiness } from './core/readiness.ts';
import type { Settings } from './settings.ts';
import { listProcessProviders, type ProcessOptions, VERSION } from './process-providers.ts';

/** A gateway without a listening socket. */
export interface Gateway {
  readonly app: NestFastifyApplication;
  /** From this call on, `/readyz` returns 503, and connections end with their next response. */
  leave(): void;
  /** Stops accepting requests, ends those in progress, and closes all connections. */
  close(): Promise<void>;
}

/** Creates a gateway as its settings describe it. */
export async function openGateway(
  settings: Settings,
  log: Logger,
  options: ProcessOptions = {},
): Promise<Gateway> {
  const app = await createGatewayApp(log, listProcessProviders(settings, log, options));
  if (settings.corsOrigins !== undefined) allowOrigins(app, settings.corsOrigins);
  addApiPages(app, VERSION);
  const readiness = app.get(Readiness);
  return {
    app,
    leave: () => readiness.drain(),
    async close() {
      readiness.drain();
      await app.close();
    },
  };
}
