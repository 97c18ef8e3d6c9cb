import { bytes, text as textCodec } from '@holdfast/client';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { WAYS } from '../../framework/gateway-cluster.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

const FORM = 'application/x-www-form-urlencoded';
const DOCUMENT = ' {"email": "ada@example.com"}';

let cluster: InProcessCluster;
beforeAll(async () => {
  cluster = await InProcessCluster.start();
  const db = await cluster.connect('http://');
  for (const name of ['plain', 'indexed']) await db.keyspaces.create(name);
  await db.keyspaces.create('loose', { replication: { mode: 'leaderless', factor: 1 } });
  await db.query('CREATE UNIQUE INDEX by_email ON indexed (email)');
});
afterAll(() => cluster[Symbol.asyncDispose]());

const toHeaders = (type: string): Record<string, string> => (type === '' ? {} : { 'content-type': type });

let count = 0;
/** The ways to write a value. Each returns the response. */
const WRITES = {
  put: (keyspace, key, type, body) =>
    cluster.http.request('PUT', `/v1/keyspaces/${keyspace}/keys/${key}`, {
      body,
      headers: toHeaders(type),
    }),
  'put that keeps its expiry': (keyspace, key, type, body) =>
    cluster.http.request('PUT', `/v1/keyspaces/${keyspace}/keys/${key}?ttl=keep`, {
      body,
      headers: toHeaders(type),
    }),
  'transaction across ranges': (keyspace, key, type, text) => {
    const steps = [
      { op: 'put', keyspace, key, text, content_type: type },
      { op: 'put', keyspace: 'default', key: 'a', value: 1 },
    ];
    const body = `{"then": ${JSON.stringify(steps)}}`;
    return cluster.http.request('POST', '/v1/transactions', {
      body,
      headers: { 'content-type': 'application/json' },
    });
  },
};

it.each([
  ['plain', FORM, DOCUMENT, false],
  ['plain', `${FORM}; charset=UTF-8`, '[1]', false],
  ['loose', FORM, DOCUMENT, false],
  ['indexed', 'text/plain;charset=UTF-8', DOCUMENT, false],
  ['indexed', 'Text/Plain', '[]', false],
  ['indexed', 'text/json', DOCUMENT, false],
  ['indexed', '*/*', DOCUMENT, false],
  ['indexed', 'application/x-json', DOCUMENT, false],
  ['plain', 'application/x-json', DOCUMENT, true],
  ['plain', 'multipart/form-data', DOCUMENT, false],
  ['plain', FORM, `\ufeff${DOCUMENT}`, false],
  ['indexed', '', DOCUMENT, false],
  ['plain', '', DOCUMENT, true],
  ['indexed', '', '{ no JSON', true],
  ['plain', 'text/plain', DOCUMENT, true],
  ['plain', FORM, 'email=ada', true],
  ['indexed', FORM, '42', true],
  ['indexed', 'text/plain', '[info] started', true],
  ['indexed', 'application/octet-stream', DOCUMENT, true],
])('in the keyspace %s, %s with %s is stored: %s', async (keyspace, type, body, isStored) => {
  for (const [name, write] of Object.entries(WRITES)) {
    if (keyspace === 'loose' && name !== 'put') continue;
    // A step always has a type.
    if (type === '' && name.startsWith('transaction')) continue;
    const key = `key-${count++}`;
    const answer = await write(keyspace, key, type, body);
    expect([name, answer.status]).toEqual([name, isStored ? 200 : 400]);
    if (!isStored)
      expect(answer.problem).toMatchObject({
        outcome: 'not_applied',
        detail: expect.stringContaining('--json'),
      });
    expect((await cluster.http.request('GET', `/v1/keyspaces/${keyspace}/keys/${key}`)).status).toBe(
      isStored ? 200 : 404,
    );
  }
});

it('refuses JSON without a type in a pipeline, and as text in a batch', async () => {
  const post = async (path: string, json: object): Promise<string> => {
    const request = { body: JSON.stringify(json), headers: toHeaders('application/json') };
    return (await cluster.http.request('POST', path, request)).body.toString();
  };
  const put = { method: 'PUT', target: '/v1/keyspaces/indexed/keys/piped', text: DOCUMENT };
  expect(await post('/v1/pipeline', { requests: [put] })).toContain('no media type');
  const operation = { op: 'put', keyspace: 'indexed', key: 'batched', text: DOCUMENT };
  expect(await post('/v1/batch', { operations: [operation] })).toContain('a type of text');
});

it.each(WAYS)('stores JSON that a client writes as bytes, over %s', async (way) => {
  const rows = (await cluster.connect(way)).keyspace('indexed', bytes);
  await rows.set('bytes', Buffer.from(DOCUMENT));
  expect((await rows.get('bytes'))?.contentType).toBe('application/octet-stream');
});

it('does not complete a unique index over JSON that was stored without its type', async () => {
  const db = await cluster.connect();
  await db.keyspaces.create('older');
  await db.keyspace('older', textCodec).set('text', DOCUMENT);
  await WRITES.put('older', 'untyped', '', '{"email": "grace@example.com"}');
  await db.keyspace('older', bytes).set('bytes', Buffer.from(DOCUMENT));
  const describeBuilt = async (name: string) => {
    for (;;) {
      const index = await db.indexes.describe('older', name);
      if (index.state !== 'building') return index;
      await cluster.advance(100);
    }
  };
  const fields = [{ path: 'email' }];
  await db.indexes.create('older', 'by_email', fields, { unique: true });
  const failure = {
    state: 'failed',
    reason: expect.stringMatching(/^the rows "text", "untyped": .*application\/json/),
  };
  expect(await describeBuilt('by_email')).toMatchObject(failure);
  await db.indexes.rebuild('older', 'by_email');
  expect(await describeBuilt('by_email')).toMatchObject(failure);

  // As a restore creates an index of 0.1.0.
  await db.indexAdmin.createStaged({ schema: undefined, checksTypes: false }, 'older', 'old', fields, {
    unique: true,
  });
  expect((await describeBuilt('old')).state).toBe('ready');
  await db.indexes.rebuild('older', 'old');
  const { state, reason } = await describeBuilt('old');
  expect([state, reason]).toEqual(['ready', undefined]);

  for (const key of ['text', 'untyped']) await db.keyspace('older').set(key, { email: key });
  await db.indexes.rebuild('older', 'by_email');
  expect((await describeBuilt('by_email')).state).toBe('ready');
});
