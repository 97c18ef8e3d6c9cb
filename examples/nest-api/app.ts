/**
 * A Nest API whose processes share a cache and a rate limit. Outside of this repository, the adapters are
 * `@holdfast/client/keyv` and `@holdfast/client/nest`.
 *
 * ```
 * npm install keyv @nestjs/cache-manager @nestjs/throttler …
 * HOLDFAST_URL=holdfast://127.0.0.1:7711,127.0.0.1:7712 HOLDFAST_TOKEN_FILE=.holdfast/development-key node main.js
 * ```
 */
import 'reflect-metadata';
import { createKeyv } from '@holdfast/adapters/keyv';
import { Client } from '@holdfast/client';
import { HoldfastModule, HoldfastThrottlerStorage } from '@holdfast/nest';
import { CacheInterceptor, CacheModule } from '@nestjs/cache-manager';
import { Controller, Get, type INestApplication, Module, Param, UseInterceptors } from '@nestjs/common';
import { APP_GUARD, NestFactory } from '@nestjs/core';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { ThrottlerGuard, ThrottlerModule } from '@nestjs/throttler';

const MINUTE_MS = 60_000;
/** Requests of one address per minute, in all processes together. */
const REQUESTS_MAX = 20;

@Controller('reports')
class ReportsController {
  #computed = 0;

  /** Takes long, so its result is cached for a minute. */
  @Get(':year')
  @UseInterceptors(CacheInterceptor)
  report(@Param('year') year: string): object {
    this.#computed++;
    return { year, computed: this.#computed, process: crypto.randomUUID() };
  }
}

@Module({
  imports: [
    HoldfastModule.forRoot(),
    CacheModule.registerAsync({
      isGlobal: true,
      inject: [Client],
      useFactory: (client: Client) => ({
        ttl: MINUTE_MS,
        stores: [createKeyv(undefined, { client })],
      }),
    }),
    ThrottlerModule.forRootAsync({
      inject: [Client],
      useFactory: (client: Client) => ({
        throttlers: [{ ttl: MINUTE_MS, limit: REQUESTS_MAX }],
        storage: new HoldfastThrottlerStorage(client),
      }),
    }),
  ],
  controllers: [ReportsController],
  providers: [{ provide: APP_GUARD, useClass: ThrottlerGuard }],
})
class AppModule {}

export async function startApi(port: number): Promise<INestApplication> {
  const app = await NestFactory.create(AppModule, new FastifyAdapter(), { logger: ['error'] });
  app.enableShutdownHooks();
  await app.listen(port, '127.0.0.1');
  return app;
}
