import { OpenAccess } from '@holdfast/access';
import { createLogger } from '@holdfast/telemetry';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { DEPENDENCIES, type Dependencies } from '../src/core/dependencies.ts';
import type { StoreClient } from '../src/core/store-client.ts';
import { createGatewayApp } from '../src/gateway-app.ts';
import type { Services } from '../src/core/caller/services.ts';

/** What a stand-in for the cluster has to implement for requests on keys. */
export type KeyStore = Pick<StoreClient, 'submit' | 'inOrder' | 'execute' | 'watch'>;

/** For the handles of callers, in front of the part of a client that a test needs. */
export function createServices(client: { readonly [Name in keyof StoreClient]?: unknown } = {}): Services {
  return { client } as Services;
}

/** A gateway in front of the part of a client that a test needs. By default, it logs nothing and gives everybody all rights. */
export function createApp(
  client: { readonly [Name in keyof StoreClient]?: unknown },
  others: Partial<Omit<Dependencies, 'client'>> = {},
): Promise<NestFastifyApplication> {
  const { log = createLogger({ app: 'gateway', level: 'silent' }) } = others;
  const useValue = { client, log, authenticator: new OpenAccess(), ...others };
  return createGatewayApp(log, [{ provide: DEPENDENCIES, useValue }]);
}
