import { Caller, type Grant, RequireToken, toGrant } from '@holdfast/access';
import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { createLogger } from '@holdfast/telemetry';
import { HoldfastError, OpKind } from '@holdfast/wire';
import { Controller, Get, Inject, type InjectionToken, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { describe, expect, it } from 'vitest';
import { CoreModule } from '../core-module.ts';
import { DEPENDENCIES } from '../dependencies.ts';
import { QueueMetrics } from '../queue-metrics.ts';
import { Readiness } from '../readiness.ts';
import { SlowQueryLog } from '../slow-query-log.ts';
import { CallerClient, type CallerOperation } from './caller-client.ts';
import { KeyspaceNames } from './keyspace-names.ts';
import { SERVICES, type Services } from './services.ts';

/** A handle over services that record every call, and fail it. */
function bind(...grants: readonly Grant[]): { readonly client: CallerClient; readonly calls: string[] } {
  const calls: string[] = [];
  const record = (path: string): unknown =>
    new Proxy(() => undefined, {
      get: (_, name) => record(`${path}.${String(name)}`),
      apply: () => {
        calls.push(path);
        if (path.endsWith('inOrder')) return record(path);
        throw new HoldfastError('HF_UNAVAILABLE');
      },
    });
  const caller = new Caller({ id: 'a', tenant: 'a', grants, limits: {} });
  const request = {
    caller,
    spendOperations: () => undefined,
    holdLarge: () => undefined,
    noteRefusal: () => undefined,
  };
  return { client: new CallerClient(record('') as Services, request), calls };
}

const codeOf = async (call: () => unknown): Promise<string> =>
  new Promise((resolve) => resolve(call())).then(
    () => 'allowed',
    ({ code }: HoldfastError) => code,
  );

function listMembers(target: object): string[] {
  const inherited = Object.getPrototypeOf(target) as object;
  const names = [
    ...Object.keys(target),
    ...(inherited === Object.prototype ? [] : Object.getOwnPropertyNames(inherited)),
  ];
  return names.filter((name) => name !== 'constructor');
}

const DENIED = ['HF_FORBIDDEN', 'HF_KEYSPACE_NOT_FOUND'];
const sink = { done: () => undefined, failed: () => undefined };
const get = (key = 'k'): CallerOperation => ({ kind: OpKind.get, keyspace: 'secret', key: utf8(key) });

describe('a caller without grants', () => {
  const calls: Readonly<Record<string, (client: CallerClient) => unknown>> = {
    submit: (client) => client.submit(get(), sink),
    execute: (client) => client.execute(get()),
    inOrder: (client) => client.inOrder().submit(get(), sink, 0),
    openInterval: (client) => client.openInterval(OpKind.scan, 'secret', EMPTY_BYTES, EMPTY_BYTES),
    openReadable: (client) => client.openReadable('secret'),
    openWatch: (client) => client.openWatch('secret', EMPTY_BYTES, EMPTY_BYTES),
    // Its other parts are those that the handle has itself.
    openMigrations: (client) => client.openMigrations(1000).tryLock('migrate', { keyspace: 'secret' }),
    readUsage: (client) => client.readUsage('other', '2026-01-01', '2026-01-02'),
    permitFence: (client) => client.permitFence({ keyspace: 'secret', name: 'lock', token: 1 }),
    runOnce: (client) =>
      client.runOnce(
        { idempotencyKey: utf8('k'), request: {}, permit: (caller) => caller.permitCluster('admin') },
        async () => 1,
      ),
    describeGateway: (client) => client.describeGateway(),
    asMonitor: (client) => client.asMonitor(),
    asAdministrator: (client) => client.asAdministrator(),
  };
  const parts = ['coordination', 'keyspaces', 'indexes', 'schemas'] as const;
  /** What these find decides which rights are needed. The tests of their routes cover them. */
  const checkedLater = [
    'openStatement',
    'readListPages',
    'transact',
    'findWrite',
    'findCall',

    'createToken',
    'dynamoDbCredentials',
    'executeDynamoDb',
  ];

  it('is tested with every member of its handle', () => {
    expect(listMembers(bind().client).toSorted()).toEqual(
      ['caller', ...Object.keys(calls), ...parts, ...checkedLater].toSorted(),
    );
  });

  it.each(Object.entries(calls))('reaches nothing through %s', async (_, call) => {
    const { client, calls: reached } = bind();
    expect(DENIED).toContain(await codeOf(() => call(client)));
    expect(reached.filter((path) => path !== '.client.inOrder')).toEqual([]);
  });

  it.each(parts)('reaches nothing through any method of %s', async (part) => {
    const { client, calls: reached } = bind();
    const target: object = client[part];
    // The list of keyspaces is filtered instead.
    const methods = listMembers(target).filter((name) => `${part}.${name}` !== 'keyspaces.list');
    const first = part === 'coordination' ? { keyspace: 'secret', name: 'n', cron: '@daily' } : 'secret';
    for (const name of methods) {
      const code = await codeOf(() =>
        (Reflect.get(target, name) as (first: unknown) => unknown).call(target, first),
      );
      expect(DENIED, name).toContain(code);
    }
    expect([methods.length >= 5, reached]).toEqual([true, []]);
  });
});

describe('a caller with a grant for a prefix', () => {
  const { client } = bind(toGrant({ role: 'write', keyspace: 'secret', prefix: 'b' }));
  const page = (start: string, end: string) => ({ kind: OpKind.scan, key: utf8(start), endKey: utf8(end) });

  it.each([
    ['b1', 'b2', 'HF_UNAVAILABLE'],
    ['b', 'c', 'HF_UNAVAILABLE'],
    ['a', 'b2', 'HF_FORBIDDEN'],
    ['b', 'c0', 'HF_FORBIDDEN'],
    ['b', '', 'HF_FORBIDDEN'],
  ])('reads the page from %j to %j with %s', async (start, end, code) => {
    const opened = [
      client.openReadable('secret'),
      client.openInterval(OpKind.scan, 'secret', utf8('b'), utf8('c')),
    ];
    for (const keys of opened) expect(await codeOf(() => keys.execute(page(start, end)))).toBe(code);
  });

  it('cannot delete an interval that it has opened for reading', async () => {
    const deletion = { ...page('b', 'c'), kind: OpKind.deleteRange };
    expect(await codeOf(() => client.openReadable('secret').execute(deletion))).toBe('HF_FORBIDDEN');
  });

  it('cannot send operations that are not about keys', async () => {
    for (const kind of [OpKind.lookup, OpKind.splitRange, OpKind.exportRows])
      expect(await codeOf(() => client.execute({ ...get('b'), kind } as never))).toBe('HF_FORBIDDEN');
  });
});

describe('a controller', () => {
  async function start(token: InjectionToken): Promise<void> {
    @Controller()
    class NewController {
      constructor(@Inject(token) readonly injected: unknown) {}

      @Get()
      @RequireToken()
      read(): void {}
    }
    @Module({ controllers: [NewController] })
    class NewModule {}
    const useValue = { client: {}, log: createLogger({ app: 'gateway', level: 'silent' }) };
    @Module({ imports: [CoreModule.forRoot([{ provide: DEPENDENCIES, useValue }]), NewModule] })
    class Root {}
    await (await NestFactory.createApplicationContext(Root, { logger: false, abortOnError: false })).close();
  }

  it('can inject what the core exports', async () => {
    await expect(start(Readiness)).resolves.toBeUndefined();
  });

  it.each([DEPENDENCIES, SERVICES, SlowQueryLog, QueueMetrics, KeyspaceNames])(
    'cannot inject %s, which reaches the cluster',
    async (token) => {
      await expect(start(token)).rejects.toThrow("can't resolve dependencies");
    },
  );
});
