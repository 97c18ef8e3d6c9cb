import 'reflect-metadata';
import { Client, type Keyspace } from '@holdfast/client';
import { HoldfastHealth, HoldfastModule, HoldfastThrottlerStorage, InjectKeyspace } from '@holdfast/nest';
import { Controller, Get, Inject, type INestApplication, Module, Param } from '@nestjs/common';
import { APP_GUARD, NestFactory } from '@nestjs/core';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { HealthCheckService, TerminusModule } from '@nestjs/terminus';
import { ThrottlerGuard, ThrottlerModule } from '@nestjs/throttler';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { sharedProcess, type LaunchedCluster } from '../../framework/launched-cluster.ts';

const LIMIT = 3;

@Controller()
class PagesController {
  constructor(
    @InjectKeyspace('default') private readonly pages: Keyspace<{ title: string }>,
    private readonly holdfast: HoldfastHealth,
    @Inject(HealthCheckService) private readonly health: HealthCheckService,
  ) {}

  @Get('pages/:id')
  async page(@Param('id') id: string): Promise<unknown> {
    return (await this.pages.get(id))?.value ?? 'none';
  }

  @Get('health')
  check(): Promise<unknown> {
    return this.health.check([() => this.holdfast.isHealthy()]);
  }
}

let cluster: LaunchedCluster;
let apps: INestApplication[];
let urls: string[];
beforeAll(async () => {
  cluster = await sharedProcess();

  @Module({
    imports: [
      HoldfastModule.forRootAsync({ useFactory: () => ({ url: cluster.nodesUrl, token: cluster.rootKey }) }),
      HoldfastModule.forFeature(['default']),
      TerminusModule.forRoot({ logger: false }),
      ThrottlerModule.forRootAsync({
        inject: [Client],
        useFactory: (client: Client) => ({
          throttlers: [{ ttl: 60_000, limit: LIMIT }],
          storage: new HoldfastThrottlerStorage(client),
        }),
      }),
    ],
    controllers: [PagesController],
    providers: [{ provide: APP_GUARD, useClass: ThrottlerGuard }],
  })
  class AppModule {}

  apps = await Promise.all(
    [1, 2].map(() => NestFactory.create(AppModule, new FastifyAdapter(), { logger: false })),
  );
  await Promise.all(apps.map((app) => app.listen(0, '127.0.0.1')));
  urls = await Promise.all(apps.map((app) => app.getUrl()));
});
afterAll(async () => {
  await Promise.all(apps.map((app) => app.close()));
});

it('injects the client and keyspaces', async () => {
  await apps[0].get(Client).keyspace('default').set('home', { title: 'Welcome' });
  expect(await (await fetch(`${urls[1]}/pages/home`)).json()).toEqual({ title: 'Welcome' });
});

it('is healthy while the cluster answers', async () => {
  const response = await fetch(`${urls[0]}/health`);
  expect(await response.json()).toMatchObject({ status: 'ok', info: { holdfast: { status: 'up' } } });
  const holdfast = apps[0].get(HoldfastHealth);
  expect(await holdfast.isHealthy('missing', 'no such keyspace')).toEqual({
    missing: { status: 'down', code: 'HF_KEYSPACE_NOT_FOUND' },
  });
});

it('shares rate limits between the processes of an application', async () => {
  const storage = new HoldfastThrottlerStorage(apps[0].get(Client), { prefix: 'limits/' });
  const other = new HoldfastThrottlerStorage(apps[1].get(Client), { prefix: 'limits/' });
  const hit = (by: HoldfastThrottlerStorage) => by.increment('ada', 60_000, LIMIT, 400, 'default');
  expect((await hit(storage)).totalHits).toBe(1);
  expect(await hit(other)).toMatchObject({ totalHits: 2, isBlocked: false });
  const results = await Promise.all([hit(storage), hit(other), hit(storage)]);
  expect(results.filter(({ isBlocked }) => isBlocked)).toHaveLength(2);
  // The block ends, and a new window begins.
  await expect.poll(async () => (await hit(other)).isBlocked).toBe(false);
});

it('answers 429 beyond the limit', async () => {
  const statuses: number[] = [];
  for (let i = 0; i <= LIMIT; i++) statuses.push((await fetch(`${urls[i % 2]}/pages/limited`)).status);
  expect(statuses.at(-1)).toBe(429);
});
