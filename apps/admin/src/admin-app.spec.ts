import { type Access, createAccess, tokenSettings } from '@holdfast/access';
import { SystemClock } from '@holdfast/io-node';
import { createLogger } from '@holdfast/telemetry';
import { HoldfastError } from '@holdfast/wire';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { createAdminApp } from './admin-app.ts';
import type { BackupLedger } from './backups/backup-ledger.ts';
import type { Backups } from './backups/backups.ts';
import type { Jobs } from './jobs/jobs.ts';
import type { ScheduledJobs } from './jobs/scheduled-jobs.ts';
import { adminDocument } from './openapi/admin-document.ts';
import request from 'supertest';
import { SyntheticCluster } from '../testing/synthetic-cluster.ts';
import { Collector } from './console/collector.ts';
import { WebConsole } from './console/web-console.ts';
import { GatewayConnections } from './console/gateway-connections.ts';

const rootKey = 'the-root-key-of-a-test-with-many-characters';
const log = createLogger({ app: 'admin', level: 'silent' });

function access(): Access {
  const client = { execute: () => Promise.reject(new HoldfastError('HF_UNAVAILABLE')) };
  return createAccess(z.object(tokenSettings).parse({ rootKey }), client, new SystemClock(), log);
}

let app: NestFastifyApplication;
let http: ReturnType<typeof request>;
beforeAll(async () => {
  const work = {
    jobs: {} as Jobs,
    schedules: {} as ScheduledJobs,
    backups: {} as Backups,
    ledger: {} as BackupLedger,
  };
  const webConsole = new WebConsole({
    collector: new Collector(new SyntheticCluster(1, 1)),
    gateways: [],
    connections: new GatewayConnections(),
    webDirectory: import.meta.dirname,
  });
  app = await createAdminApp({ nodes: { list: [] }, access: access(), metrics: [], work, webConsole, log });
  await app.listen(0, '127.0.0.1');
  http = request(await app.getUrl());
});
afterAll(() => app.close());

it('requires a token, but not for health and metrics', async () => {
  for (const path of ['/healthz', '/readyz']) await http.get(path).expect(200);
  const { text } = await http.get('/metrics').expect(200);
  expect(text).toContain('process_start_time_seconds');
  const { body } = await http.get('/v1/nodes').expect(401).expect('www-authenticate', 'Bearer');
  expect(body).toMatchObject({ code: 'HF_UNAUTHENTICATED', outcome: 'not_applied' });
  await http.post('/v1/backups').send({}).expect(401);
  await http
    .get('/v1/nodes')
    .set('authorization', `Bearer ${rootKey}`)
    .expect(200, { nodes: [], ranges: [] });
});

it('an API key is no parameter of an address', async () => {
  await http.get(`/v1/nodes?access_token=${rootKey}`).expect(401);
});

it('names what is wrong with a body', async () => {
  const asRoot = (body: object | string) =>
    http
      .post('/v1/backups')
      .set('authorization', `Bearer ${rootKey}`)
      .set('content-type', 'application/json')
      .send(body);
  const { body } = await asRoot({ keep: { last: 0 } }).expect(400);
  expect(body).toMatchObject({ code: 'HF_BAD_REQUEST', detail: expect.stringContaining('keep.last') });
  await asRoot({ incremental: true, increment: 1 }).expect(400, /"detail":"Unrecognized key/);
  await asRoot('{').expect(400);
  await asRoot({ keep: 'x'.repeat(300_000) }).expect(413);
});

describe('the document', () => {
  const { paths } = adminDocument('0');
  const operations = Object.entries(paths).flatMap(([path, item]) =>
    Object.keys(item).map((method) => ({ method, path })),
  );

  it.each(operations)(
    'has $method $path, which asks for a token unless it is public',
    async ({ method, path }) => {
      const { status } = await http[method as 'get'](path.replaceAll(/\{\w+\}/g, 'x'));
      expect(status).toBe(path.startsWith('/v1/') ? 401 : 200);
    },
  );

  it.each(operations.filter(({ path }) => path.startsWith('/v1/')))(
    'has all parameters of $method $path: others are refused',
    async ({ method, path }) => {
      const target = `${path.replaceAll(/\{\w+\}/g, 'x')}?incremetal=true`;
      const { status, body } = await http[method as 'get'](target).set({
        authorization: `Bearer ${rootKey}`,
      });
      expect([status, body]).toEqual([
        400,
        expect.objectContaining({ detail: expect.stringContaining('"incremetal"') as string }),
      ]);
    },
  );

  it('is one that JSON Schema understands', () => {
    const ajv = new Ajv2020({ strict: false, validateFormats: false });
    for (const schema of Object.values(adminDocument('0').components.schemas)) {
      expect(ajv.validateSchema(schema), ajv.errorsText()).toBe(true);
    }
  });
});
