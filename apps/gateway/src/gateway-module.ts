import { RightsGuard } from '@holdfast/access';
import { ProblemFilter, RouteInputs, SchemaPipe } from '@holdfast/http';
import type { Logger } from '@holdfast/telemetry';
import { type DynamicModule, Module, type Provider } from '@nestjs/common';
import { APP_FILTER, APP_GUARD, APP_PIPE } from '@nestjs/core';
import { CoreModule } from './core/core-module.ts';
import { ConnectModule } from './deno-kv/connect-module.ts';
import { FastPathModule } from './rest/fast-path/fast-path-module.ts';
import { RESOURCE_MODULES } from './rest/resource-modules.ts';
import { errorAtRoute } from './rest/routing-error.ts';
import { DynamoDbModule } from './dynamodb/dynamodb-module.ts';
import { ROUTE_INPUTS } from './rest/route-inputs.ts';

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
      // The inputs are derived from all resource modules, so none of those can import them.
      global: true,
      exports: [RouteInputs],
      imports: [CoreModule.forRoot(dependencies)],
      providers: [
        { provide: APP_FILTER, useValue: new ProblemFilter(log, errorAtRoute) },
        { provide: RouteInputs, useValue: ROUTE_INPUTS },
      ],
    };
  }
}
