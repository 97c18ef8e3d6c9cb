import {
  addTokenGate,
  Caller,
  toGrant,
  Public,
  RequireCluster,
  RequireKeyspace,
  RequireToken,
  RightsGuard,
  type Role,
} from '@holdfast/access';
import { ProblemFilter } from '@holdfast/http';
import { createLogger } from '@holdfast/telemetry';
import { HoldfastError } from '@holdfast/wire';
import { Controller, Get, Module, type Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { expect, it, onTestFinished } from 'vitest';

@Controller()
class ForgetfulController {
  @Get('forgotten')
  forgotten(): void {}
}

@Controller()
class DeclaredController {
  @Get('public')
  @Public()
  open(): void {}

  @Get('both')
  @Public()
  @RequireCluster('admin')
  both(): void {}

  @Get('token')
  @RequireToken()
  token(): void {}

  @Get('cluster')
  @RequireCluster('admin')
  cluster(): void {}

  @Get('keyspaces/:keyspace')
  @RequireKeyspace('write')
  keyspace(): void {}
}

/** A token is `<role> <keyspace> <prefix>`. */
function authenticate(authorization: string | undefined): Caller {
  if (authorization === undefined) throw new HoldfastError('HF_UNAUTHENTICATED');
  const [role, keyspace, prefix = ''] = authorization.split(' ');
  const grants = [toGrant({ role: role as Role, keyspace, prefix })];
  return new Caller({ id: 'a', tenant: 'a', grants, limits: {} });
}

async function create(controller: Type, hasGate = true): Promise<NestFastifyApplication> {
  @Module({ controllers: [controller] })
  class TestModule {}
  const adapter = new FastifyAdapter();
  if (hasGate) addTokenGate(adapter.getInstance(), { authenticator: { authenticate } });
  const options = { logger: false, abortOnError: false } as const;
  const app = await NestFactory.create<NestFastifyApplication>(TestModule, adapter, options);
  app.useGlobalGuards(new RightsGuard());
  app.useGlobalFilters(new ProblemFilter(createLogger({ app: 'gateway', level: 'silent' })));
  onTestFinished(() => app.close());
  return app;
}

it('a route without a declared right fails at start-up', async () => {
  const app = await create(ForgetfulController);
  await expect(app.init()).rejects.toThrow('The route GET /forgotten declares no right.');
});

it('a route that is added without a controller also has to declare a right', async () => {
  const fastify = (await create(DeclaredController)).getHttpAdapter().getInstance();
  expect(() => fastify.post('/raw', () => '')).toThrow('The route POST /raw declares no right.');
});

it('the guard denies a route without a declared right even if nothing has checked it at start-up', async () => {
  const app = await (await create(ForgetfulController, false)).init();
  expect((await app.inject({ url: '/forgotten' })).statusCode).toBe(403);
});

it.each([
  ['/public', undefined, 200],
  ['/both', undefined, 401],
  ['/both', 'read *', 403],
  ['/token', undefined, 401],
  ['/token', 'read carts', 200],
  ['/cluster', 'admin carts', 403],
  ['/cluster', 'write *', 403],
  ['/cluster', 'admin *', 200],
  ['/keyspaces/carts', 'admin users', 404],
  ['/keyspaces/carts', 'read carts', 403],
  ['/keyspaces/carts', 'write carts acme/', 403],
  ['/keyspaces/carts', 'write carts', 200],
])('%s answers the grant "%s" with %i', async (url, authorization, status) => {
  const app = await (await create(DeclaredController)).init();
  const headers = authorization === undefined ? {} : { authorization };
  expect((await app.inject({ url, headers })).statusCode).toBe(status);
});
