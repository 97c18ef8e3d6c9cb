import { Client, type Keyspace } from '@holdfast/client';
import { connect, type ConnectOptions } from '@holdfast/client/node';
import {
  type DynamicModule,
  Inject,
  type InjectionToken,
  type ModuleMetadata,
  type OnApplicationShutdown,
  type OptionalFactoryDependency,
  type Provider,
} from '@nestjs/common';
import { HoldfastHealth } from './holdfast-health.ts';

export interface HoldfastModuleOptions extends ConnectOptions {
  /** As for `connect`: `holdfast://host:port[,…]` or `http://gateway`. Default: `HOLDFAST_URL`. */
  readonly url?: string | undefined;
}

export interface HoldfastModuleAsyncOptions extends Pick<ModuleMetadata, 'imports'> {
  readonly inject?: (InjectionToken | OptionalFactoryDependency)[];
  readonly useFactory: (...injected: never[]) => HoldfastModuleOptions | Promise<HoldfastModuleOptions>;
}

const OPTIONS = Symbol('options of HoldfastModule');

/** Closes the client after the last request of the application. */
class Connection implements OnApplicationShutdown {
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  onApplicationShutdown(): Promise<void> {
    return this.#client.close();
  }
}

/**
 * One client for the application: inject `Client`, or a keyspace with {@link InjectKeyspace}. The application starts when the
 * cluster answers, and closes the client when it ends (`app.enableShutdownHooks()`).
 */
// Nest identifies a dynamic module by its class.
// oxlint-disable-next-line typescript/no-extraneous-class
export class HoldfastModule {
  static forRoot(options: HoldfastModuleOptions = {}): DynamicModule {
    return root({ provide: OPTIONS, useValue: options });
  }

  /** With options that other providers have, such as a `ConfigService`. */
  static forRootAsync({ imports, inject, useFactory }: HoldfastModuleAsyncOptions): DynamicModule {
    const provider: Provider = { provide: OPTIONS, useFactory, ...(inject !== undefined && { inject }) };
    return root(provider, imports);
  }

  /** Makes keyspaces with JSON values injectable. */
  static forFeature(keyspaces: readonly string[]): DynamicModule {
    const providers = keyspaces.map((name) => ({
      provide: readToken(name),
      inject: [Client],
      useFactory: (client: Client): Keyspace<unknown> => client.keyspace(name),
    }));
    return { module: HoldfastModule, providers, exports: providers.map(({ provide }) => provide) };
  }
}

/** `constructor(@InjectKeyspace('users') users: Keyspace<User>)`, for keyspaces of {@link HoldfastModule.forFeature}. */
export function InjectKeyspace(name: string): ParameterDecorator & PropertyDecorator {
  return Inject(readToken(name));
}

function readToken(keyspace: string): string {
  return `holdfast keyspace ${keyspace}`;
}

function root(options: Provider, imports: ModuleMetadata['imports'] = []): DynamicModule {
  const client: Provider = {
    provide: Client,
    inject: [OPTIONS],
    useFactory: ({ url, ...connecting }: HoldfastModuleOptions) => connect(url, connecting),
  };
  const connection: Provider = {
    provide: Connection,
    inject: [Client],
    useFactory: (made: Client) => new Connection(made),
  };
  const health: Provider = {
    provide: HoldfastHealth,
    inject: [Client],
    useFactory: (made: Client) => new HoldfastHealth(made),
  };
  return {
    module: HoldfastModule,
    global: true,
    imports,
    providers: [options, client, connection, health],
    exports: [Client, HoldfastHealth],
  };
}
