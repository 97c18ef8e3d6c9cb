import { afterAll, beforeAll, expect, it } from 'vitest';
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

let count = 0;
/** The ways to write a value. Each returns the response. */
const WRITES = {
  put: (keyspace, key, type, body) =>
    cluster.http.request('PUT', `/v1/keyspaces/${keyspace}/keys/${key}`, {
      body,
      headers: { 'content-type': type },
    }),
  'put that keeps its expiry': (keyspace, key, type, body) =>
    cluster.http.request('PUT', `/v1/keyspaces/${keyspace}/keys/${key}?ttl=keep`, {
      body,
      headers: { 'content-type': type },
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
  ['plain', FORM, `\ufeff${DOCUMENT}`, false],
  ['plain', 'text/plain', DOCUMENT, true],
  ['plain', FORM, 'email=ada', true],
  ['indexed', FORM, '42', true],
  ['indexed', 'text/plain', '[info] started', true],
  ['indexed', 'application/octet-stream', DOCUMENT, true],
])('in the keyspace %s, %s with %s is stored: %s', async (keyspace, type, body, isStored) => {
  for (const [name, write] of Object.entries(WRITES)) {
    if (keyspace === 'loose' && name !== 'put') continue;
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
