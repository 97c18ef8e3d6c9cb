import { RightsGuard } from '@holdfast/access';
import { ProblemFilter, SchemaPipe } from '@holdfast/http';
import type { Logger } from '@holdfast/telemetry';
import { type DynamicModule, Module, type Provider } from '@nestjs/common';
import { APP_FILTER, APP_GUARD, APP_PIPE } from '@nestjs/core';
import { CoreModule } from './core/core-module.ts';
import { ConnectModule } from './deno-kv/connect-module.ts';
import { FastPathModule } from './rest/fast-path/fast-path-module.ts';
import { RESOURCE_MODULES } from './rest/resource-modules.ts';
import { errorAtRoute } from './rest/routing-error.ts';
import { DynamoDbModule } from './dynamodb/dynamodb-module.ts';

/** The root module: the core, the protocols, and the guard, pipe and filter of all routes. */
@Module({
  imports: [...RESOURCE_MODULES, FastPathModule, ConnectModule, DynamoDbModule],
  providers: [
    { provide: APP_GUARD, useClass: RightsGuard },
    { provide: APP_PIPE, useClass: SchemaPipe },
  ],
})
export class GatewayModule {
  /** @param dependencies see {@link CoreModule.forRoot} */
  static forRoot(log: Logger, dependencies: readonly Provider[]): DynamicModule {
    return {
      module: GatewayModule,
      imports: [CoreModule.forRoot(dependencies)],
      providers: [{ provide: APP_FILTER, useValue: new ProblemFilter(log, errorAtRoute) }],
    };
  }
}
