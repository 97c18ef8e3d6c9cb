import type { FactoryProvider, OnApplicationShutdown, Provider } from '@nestjs/common';

/**
 * Provides a service of a library that does not know NestJS, and closes it after the last response. NestJS runs shutdown hooks in the
 * reverse order of injection, so a service has closed before those that it injects.
 *
 * The hook is a provider of its own. On the service itself, it would run once for each token under which the service is provided.
 */
export function provideService<T extends { close(): unknown } | undefined>(
  provider: FactoryProvider<T>,
): Provider[] {
  return [
    provider,
    {
      provide: Symbol('ShutdownHook'),
      inject: [provider.provide],
      useFactory: (service: T): OnApplicationShutdown => ({ onApplicationShutdown: () => service?.close() }),
    },
  ];
}
