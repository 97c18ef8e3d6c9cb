/**
 * The floor of a gateway: handlers without validation or cursors, below more and more of the real stack. The setting `LAYER`
 * chooses how much. It runs the compiled libraries, as the gateway does.
 */
import { createServer } from 'node:http';
import { connectToNodes } from '@holdfast/client/node';
import { readSettings } from '@holdfast/service';
import { createLogger } from '@holdfast/telemetry';
import { Condition, OpKind } from '@holdfast/wire';
import { All, Controller, Module, Req } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { openGateway } from '../../../apps/gateway/dist/open-gateway.js';
import { settingsSchema } from '../../../apps/gateway/dist/settings.js';
import type { CallerClient } from '../../../apps/gateway/dist/core/caller/caller-client.js';

interface Request {
  readonly url: string;
  readonly body: unknown;
  readonly exchange?: { readonly client: CallerClient } | undefined;
}

type Steps = readonly { readonly key: string; readonly value: unknown }[];

const JSON_TYPE = Buffer.from('application/json');
const keyspace = 'default';
const settings = readSettings(settingsSchema, process.env);
const db = await connectToNodes(`holdfast://${process.env['HOLDFAST_SEEDS']}`, { exactlyOnce: false });
const decoder = new TextDecoder();

async function handle({ url, body }: Request, client: Pick<CallerClient, 'execute'> = db): Promise<string> {
  if (url.endsWith('/transactions')) {
    const json = (body instanceof Buffer ? JSON.parse(body.toString()) : body) as Readonly<
      Record<string, Steps>
    >;
    const checks = json['checks'].map(({ key }) => ({ key: Buffer.from(key), condition: Condition.exists }));
    const success = json['then'].map(({ key, value }) => ({
      kind: OpKind.put,
      key: Buffer.from(key),
      value: Buffer.from(JSON.stringify(value)),
      contentType: JSON_TYPE,
    }));
    const { succeeded, revision } = await client.execute({
      kind: OpKind.transaction,
      keyspace,
      key: checks[0].key,
      transaction: { checks, success, failure: [] },
    });
    return JSON.stringify({ succeeded, revision });
  }
  const key = Buffer.from(/\w+$/.exec(url)?.[0] ?? '');
  if (!url.includes('?'))
    return decoder.decode((await client.execute({ kind: OpKind.get, keyspace, key })).value);
  const rows = (await client.execute({ kind: OpKind.scan, keyspace, key, limit: 50, pinned: true })).rows();
  const source = Buffer.from(rows.bytes).toString('latin1');
  const texts: string[] = [];
  while (rows.next())
    texts.push(
      `{"key":"${source.slice(rows.keyStart, rows.keyEnd)}","value":${source.slice(rows.valueStart, rows.valueEnd)}}`,
    );
  return `{"rows":[${texts.join(',')}]}`;
}

async function serveBehindHooks(handler: (request: Request) => Promise<string>): Promise<void> {
  const { app } = await openGateway(settings, createLogger({ app: 'gateway', level: 'warn' }));
  app
    .getHttpAdapter()
    .getInstance()
    .all('/floor/*', { config: { right: { scope: 'token' } } }, handler);
  await app.listen(settings.httpPort, '127.0.0.1');
}

const LAYERS: Readonly<Record<string, () => unknown>> = {
  http: () =>
    createServer((request, response) => {
      const chunks: Buffer[] = [];
      request.on('data', (chunk: Buffer) => chunks.push(chunk));
      request.on(
        'end',
        () =>
          void handle({ url: request.url ?? '', body: Buffer.concat(chunks) }).then((text) =>
            response.end(text),
          ),
      );
    }).listen(settings.httpPort, '127.0.0.1'),
  async nest() {
    // Node.js strips types, but does not compile decorators.
    class Floor {
      handle(request: Request): Promise<string> {
        return handle(request);
      }
    }
    Req()(Floor.prototype, 'handle', 0);
    All('*')(Floor.prototype, 'handle', Object.getOwnPropertyDescriptor(Floor.prototype, 'handle') ?? {});
    Controller('floor')(Floor);
    class FloorModule {}
    Module({ controllers: [Floor] })(FloorModule);
    const app = await NestFactory.create(FloorModule, new FastifyAdapter(), { logger: false });
    await app.listen(settings.httpPort, '127.0.0.1');
  },
  hooks: () => serveBehindHooks((request) => handle(request)),
  rights: () => serveBehindHooks((request) => handle(request, request.exchange?.client)),
};
await LAYERS[process.env['LAYER'] ?? 'http']();
