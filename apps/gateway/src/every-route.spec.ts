import type { KeyspaceInfo, Operation, OpResult, OpSink, WatchHandle, WatchSink } from '@holdfast/client';
import { EMPTY_BYTES, keyspaceId, revision } from '@holdfast/io';
import { headerName } from '@holdfast/http';
import type { Json } from '@holdfast/http/openapi';
import { Consistency, HoldfastError, isWrite, OpKind, ScanRowsReader } from '@holdfast/wire';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import request from 'supertest';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { StoreClient } from './core/store-client.ts';
import { PATHS } from './rest/openapi/api-document.ts';
import { createApp, type KeyStore } from '../test/create-app.ts';

/** Accepts every operation. */
class WillingClient implements KeyStore {
  inOrder(): this {
    return this;
  }

  cancel(): void {}

  watch(_query: unknown, sink: WatchSink): WatchHandle {
    setImmediate(() => sink.ended(new HoldfastError('HF_COMPACTED', { revision: revision(5) })));
    return { taken: () => undefined, cancel: () => undefined };
  }

  submit({ kind }: Operation, sink: OpSink): undefined {
    setImmediate(() => sink.done(resultOf(kind), 0));
  }

  execute(operation: Operation): Promise<OpResult> {
    return new Promise((resolve, reject) => {
      this.submit(operation, { done: resolve, failed: reject });
    });
  }
}

const resultOf = (kind: OpKind): OpResult => ({
  outcome: isWrite(kind) ? 'applied' : 'not_applied',
  found: true,
  revision: revision(7),
  context: new Uint8Array(0),
  contentType: EMPTY_BYTES,
  value: kind === OpKind.increment ? new Uint8Array(8) : EMPTY_BYTES,
  replayed: false,
  servedLevel: Consistency.strong,
  stalenessMs: 0,
  role: 'leader',
  expiresAtMs: 0,
  count: 0,
  succeeded: true,
  rowCount: 0,
  resumeKey: undefined,
  transaction: () => ({ failedCheck: undefined, results: [] }),
  record: () => ({
    kind: OpKind.put,
    keys: [],
    refusal: undefined,
    revision: revision(7),
    counter: 0,
    existed: false,
    succeeded: false,
    expiresAtMs: 0,
    payload: EMPTY_BYTES,
  }),
  rows: () => new ScanRowsReader(EMPTY_BYTES, 0),
});

const KEYSPACE: KeyspaceInfo = {
  name: 'x',
  id: keyspaceId(9),
  state: 'active',
  replication: 'raft',
  defaultTtlMs: 0,
  keyBytesMax: 0,
  valueBytesMax: 0,
  retentionMs: 0,
  revision: revision(7),
};
const deleted: string[] = [];
/** A cluster with one keyspace. */
const keyspaces = {
  create: async () => KEYSPACE,
  list: async () => [KEYSPACE],
  describe: async () => KEYSPACE,
  update: async () => KEYSPACE,
  delete: async (name: string) => {
    deleted.push(name);
    return { ...KEYSPACE, state: 'deleting' };
  },
} as unknown as StoreClient['keyspaces'];

const INDEX = {
  name: 'x',
  fields: [{ path: 'city', order: 'asc' }],
  state: 'ready',
  rows: 1,
  ranges: 1,
  rangesReady: 1,
} as const;
const indexes = {
  create: async () => INDEX,
  list: async () => [INDEX],
  describe: async () => INDEX,
  delete: async () => undefined,
  rebuild: async () => INDEX,
  verify: async () => ({ revision: 7, rows: 1, entries: 1, missing: [], foreign: [] }),
} as unknown as StoreClient['indexes'];
const CHECKED = { rows: 1, invalidRows: 0, violations: [] };
const SCHEMA = { ...CHECKED, source: '{}', state: 'valid', version: 7, enforced: true, complete: true };
const schemas = {
  set: async () => SCHEMA,
  describe: async () => SCHEMA,
  delete: async () => undefined,
  validate: async () => SCHEMA,
  check: async () => CHECKED,
} as unknown as StoreClient['schemas'];
const statements: StoreClient['statements'] = {
  page: async () => ({ rows: ['{"_key":"k"}'], revision: revision(7) }),
};
const lists = {
  transact: async () => ({ results: [{ rows: ['{"_key":"k"}'] }], revision: revision(7), replayed: false }),
} as unknown as StoreClient['lists'];

/** The query that a path needs for a successful response. */
const QUERIES: Readonly<Record<string, string>> = {
  'get /v1/keyspaces/{keyspace}/keys': '?prefix=x',
  'delete /v1/keyspaces/{keyspace}/keys': '?prefix=x',
  'get /v1/keyspaces/{name}': '?settings',
  'delete /v1/keyspaces/{name}': '?confirm=x',
  'get /v1/keyspaces/{keyspace}/indexes/{name}': '?settings',
  'delete /v1/keyspaces/{keyspace}/indexes/{name}': '?confirm=x',
  'delete /v1/keyspaces/{keyspace}/schema': '?confirm=x',
};
const BODIES: Readonly<Record<string, object>> = {
  '/v1/batch': { operations: [{ op: 'get', key: 'k' }] },
  '/v1/pipeline': { requests: [{ method: 'GET', target: '/v1/keyspaces/x/keys/k' }] },
  '/v1/transactions': { then: [{ op: 'delete', key: 'k' }] },
  '/v1/keyspaces': { name: 'x' },
  '/v1/keyspaces/{name}': {},
  '/v1/keyspaces/{keyspace}/indexes/{name}': { fields: ['city'] },
  '/v1/keyspaces/{keyspace}/schema': {},
  '/v1/keyspaces/{keyspace}/keys': { k: 1 },
  '/v1/keyspaces/{keyspace}/keys/{key}:change': { add: ['pen'] },
  '/v1/query': { query: 'SELECT _key FROM x' },
  '/v1/statements': { statements: [{ query: 'SELECT _key FROM x' }] },
};
const operations = Object.entries(PATHS).flatMap(([path, item]) =>
  Object.entries(item).map(([method, operation]) => ({ method, path, operation })),
);

const ABSENT =
  /api-keys|credentials|secrets|tokens|usage|audit|cluster(?!\/gateway)|feeds|leases|locks|elections|queues|schedules|rate-limits|webhooks|migrations/;
const targetOf = (path: string): string => path.replaceAll(/\{\w+\}/g, 'x');

let app: NestFastifyApplication;
let http: ReturnType<typeof request>;
beforeAll(async () => {
  const client = new WillingClient();
  app = await createApp(
    Object.assign(client, {
      keyspaces,
      indexes,
      schemas,
      statements,
      lists,
    }),
  );
  await app.listen(0, '127.0.0.1');
  http = request(await app.getUrl());
});
afterAll(() => app.close());
beforeEach(() => {
  deleted.length = 0;
});

describe('every response states whether it can be cached', () => {
  it.each(operations)('$method $path', async ({ method, path }) => {
    const call = http[method as 'get' | 'put'](targetOf(path) + (QUERIES[`${method} ${path}`] ?? ''));
    const takesBody = BODIES[path] !== undefined && ['post', 'patch', 'put'].includes(method);
    if (method === 'patch' && path.endsWith('{key}')) call.type('application/merge-patch+json').send('{}');
    const { status, headers } = await (takesBody ? call.send(BODIES[path]) : call);
    const isValue = path.endsWith('/{key}') && path.includes('/keys/') && ['get', 'head'].includes(method);
    const isStream = status === 200 && headers['content-length'] === undefined;
    expect(headers['cache-control']).toBe(
      isValue ? 'private, no-cache' : isStream ? 'no-store, no-transform' : 'no-store',
    );
    // This gateway has no routes for access, the cluster and coordination, and its keyspaces are strong.
    expect(status < 300).toBe(!ABSENT.test(path) && !/replicas|repair/.test(path));
  });

  it('a 304 has the header fields of the full response', async () => {
    const { headers } = await http
      .get('/v1/keyspaces/default/keys/k')
      .set('if-none-match', '"7"')
      .expect(304);
    expect(headers).toMatchObject({ 'cache-control': 'private, no-cache', etag: '"7"' });
  });
});

describe('every route refuses a parameter that it does not take', () => {
  const known = operations.filter(({ path }) => path.startsWith('/v1/') && !ABSENT.test(path));
  it.each(known)('$method $path', async ({ method, path }) => {
    const { status, body } = await http[method as 'get' | 'put'](`${targetOf(path)}?tll=30m`);
    expect(status).toBe(400);
    if (method !== 'head') {
      expect(body).toMatchObject({
        detail: expect.stringContaining('there is no parameter "tll"') as string,
      });
    }
  });

  it('and the error suggests the right name', async () => {
    const { body } = await http.put('/v1/keyspaces/default/keys/k?tll=30m').send('x');
    expect(body).toMatchObject({ detail: 'there is no parameter "tll": did you mean ttl?' });
  });
});

describe('a path that lost its end', () => {
  /** The path of a key after the removal of dot segments, as by httpx, Go and Traefik. */
  const shortened = (key: string): string => {
    const parts: string[] = [];
    for (const part of `/v1/keyspaces/default/keys/${key}`.split('/')) {
      if (part === '..') parts.pop();
      else if (part !== '.') parts.push(part);
    }
    return parts.join('/');
  };

  it.each(['.', '..', 'a/..', '../../x', '../x/..'])('of the key %s reaches nothing else', async (key) => {
    for (const query of ['', '?key_encoding=base64url']) {
      for (const method of ['get', 'delete'] as const) {
        const { status, body } = await http[method](`${shortened(key)}${query}`);
        expect({ status, body }).toMatchObject({ status: 400, body: { code: 'HF_BAD_REQUEST' } });
      }
    }
    expect(deleted).toEqual([]);
  });

  it('a listing without parameters is requested by its media type', async () => {
    const accept = 'application/x-ndjson';
    await http
      .get('/v1/keyspaces/default/keys')
      .set('accept', accept)
      .expect(200)
      .expect('content-type', accept);
  });

  it('the deletion of a keyspace requires its name twice', async () => {
    await http.delete('/v1/keyspaces/x?confirm=y').expect(400);
    expect(deleted).toEqual([]);
    await http.delete('/v1/keyspaces/x?confirm=x').expect(202);
    expect(deleted).toEqual(['x']);
  });
});

it('the document spells header fields as responses do', () => {
  const names = operations.flatMap(({ operation }) =>
    Object.values(operation['responses'] as Readonly<Record<string, { readonly headers?: Json }>>).flatMap(
      ({ headers = {} }) => Object.keys(headers),
    ),
  );
  expect(names).toContain('ETag');
  expect([...new Set(names)].filter((name) => headerName(name.toLowerCase()) !== name)).toEqual([]);
});

it.each([
  ['delete', '/v1/keyspaces/default/keys?prefix=', 'If-Match'],
  ['post', '/v1/transactions', 'If-None-Match'],
  ['post', '/v1/batch', 'Holdfast-TTL'],
  ['put', '/v1/keyspaces/default/keys/a', 'holdfast-ttl-ms'],
  ['post', '/v1/query', 'Holdfast-Keyspace-Id'],
  ['post', '/v1/batch', 'Holdfast-Fence'],
  ['post', '/v1/transactions', 'Holdfast-Lease'],
  ['delete', '/v1/keyspaces/default/keys?prefix=', 'Holdfast-Fence'],
  ['delete', '/v1/keyspaces/default/keys/a', 'Holdfast-Lease'],
  ['get', '/v1/keyspaces/default/keys/a', 'Holdfast-Fence'],
] as const)('%s %s rejects %s instead of ignoring it', async (method, target, header) => {
  const { status, body } = await http[method](target).set(header, '1');
  expect([status, body]).toMatchObject([400, { detail: `this request does not support ${header}` }]);
});

it('a deletion rejects a body instead of ignoring its bounds', async () => {
  const { status, body } = await http.delete('/v1/keyspaces/default/keys?prefix=l').send({ end: 'l2' });
  expect([status, body]).toMatchObject([400, { detail: 'this request does not support a body' }]);
});

it('a deletion rejects a chunked body', async () => {
  const deletion = http.delete('/v1/keyspaces/default/keys?prefix=l').set('transfer-encoding', 'chunked');
  deletion.write('{"end":"l2"}');
  expect((await deletion).body).toMatchObject({ detail: 'this request does not support a body' });
});

it('a write rejects a transfer coding that would not be removed', async () => {
  const put = http.put('/v1/keyspaces/default/keys/a').set('transfer-encoding', 'gzip, chunked');
  put.write('compressed');
  expect((await put).status).toBe(400);
});
