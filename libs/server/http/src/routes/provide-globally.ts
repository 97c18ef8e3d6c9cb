import type { DynamicModule, InjectionToken } from '@nestjs/common';

// oxlint-disable-next-line typescript/no-extraneous-class -- NestJS identifies a module by a class.
class DependenciesModule {}

/** A module that offers the objects of a composition root to all other modules. Undefined objects are left out. */
export function provideGlobally(values: readonly (readonly [InjectionToken, unknown])[]): DynamicModule {
  const providers = values
    .filter(([, value]) => value !== undefined)
    .map(([provide, useValue]) => ({ provide, useValue }));
  return { module: DependenciesModule, global: true, providers, exports: providers };
}
