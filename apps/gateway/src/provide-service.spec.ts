import { setImmediate } from 'node:timers/promises';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { expect, it } from 'vitest';
import { provideService } from './provide-service.ts';

@Module({})
class ServicesModule {}

it('closes a service completely before the services that it injects', async () => {
  const events: string[] = [];
  const provide = (name: string, ...inject: string[]) =>
    provideService({
      provide: name,
      inject,
      useFactory: () => ({
        async close() {
          events.push(`closing ${name}`);
          await setImmediate();
          events.push(`closed ${name}`);
        },
      }),
    });
  const providers = [provide('cluster', 'spans'), provide('auditor', 'cluster'), provide('spans')].flat();
  const app = await NestFactory.createApplicationContext(
    { module: ServicesModule, providers },
    { logger: false },
  );
  await app.close();
  expect(events).toEqual(
    ['auditor', 'cluster', 'spans'].flatMap((name) => [`closing ${name}`, `closed ${name}`]),
  );
});
