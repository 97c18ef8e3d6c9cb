import { text } from '@holdfast/client';
import { VALUE_BYTES_MAX, wallMsOfRevision } from '@holdfast/wire';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

let cluster: InProcessCluster;
beforeAll(async () => {
  cluster = await InProcessCluster.start();
});
afterAll(() => cluster[Symbol.asyncDispose]());

async function post(path: string, body: string | Buffer, headers = {}) {
  const answer = await cluster.http.request('POST', path, {
    body,
    headers: { 'content-type': 'application/json', ...headers },
  });
  return { ...answer, json: JSON.parse(answer.body.toString()) };
}
const putKeys = (body: string | Buffer, query = '', headers = {}) =>
  post(`/v1/keyspaces/default/keys${query}`, body, headers);
const read = async (key: string): Promise<string | undefined> => {
  const { status, body } = await cluster.http.get(key);
  return status === 200 ? body.toString() : undefined;
};

it('stores each member as it is written, at one revision', async () => {
  const { json } = await putKeys(
    '{ "w/b" : {"n": 1.50,\n"s":"é"} ,"w/\\u00e9\\n":12345678901234567890, "w/a":null }\n',
  );
  expect([await read('w/a'), await read('w/b'), await read('w/é\n')]).toEqual([
    'null',
    '{"n": 1.50,\n"s":"é"}',
    '12345678901234567890',
  ]);
  const { headers } = await cluster.http.get('w/b');
  expect(headers).toMatchObject({
    'content-type': 'application/json',
    'holdfast-revision': `${json.revision}`,
  });
});

it('writes nothing with if_absent if one key exists, and names that key', async () => {
  expect((await putKeys('{"n/m":1,"n/a":1}', '?if_absent=true')).status).toBe(200);
  const refused = await putKeys('{"n/z":2,"n/m":2,"n/b":2}', '?if_absent=true');
  expect(refused.json).toMatchObject({ code: 'HF_PRECONDITION_FAILED', detail: 'the row "n/m" exists' });
  expect([await read('n/b'), await read('n/m'), await read('n/z')]).toEqual([undefined, '1', undefined]);
});

it('gives every key the time to live', async () => {
  const { json } = await putKeys('{"t/a":1,"t/b":2}', '?ttl=1h');
  for (const key of ['t/a', 't/b']) {
    const expiresAt = (await cluster.http.get(key)).headers['holdfast-expires-at'];
    expect(Date.parse(String(expiresAt)) - wallMsOfRevision(json.revision)).toBeCloseTo(3_600_000, -4);
  }
});

it('applies a repeated request once, also after a split between its keys', async () => {
  const [body, headers] = ['{"r/z":1,"r/a":1}', { 'idempotency-key': 'load' }];
  const first = await putKeys(body, '', headers);
  await putKeys('{"r/z":2,"r/a":2}');
  await using db = await cluster.connect('http://');
  await db.cluster.split('default', 'r/m');
  const again = await putKeys(body, '', headers);
  expect(again.json).toEqual(first.json);
  expect(again.headers['idempotent-replayed']).toBe('true');
  expect([await read('r/a'), await read('r/z')]).toEqual(['2', '2']);
  expect((await putKeys('{"r/a":3,"r/z":3,"r/y":3}')).status).toBe(200);
  expect([await read('r/a'), await read('r/y'), await read('r/z')]).toEqual(['3', '3', '3']);
});

it('names the row that a schema refuses, and writes none', async () => {
  await using db = await cluster.connect('http://');
  await db.keyspaces.create('checked');
  await db.schemas.set('checked', { type: 'integer' });
  const { json } = await post('/v1/keyspaces/checked/keys', '{"c":1,"a":"one","b":2}');
  expect(json).toMatchObject({
    code: 'HF_SCHEMA_VIOLATION',
    detail: expect.stringMatching(/^the row "a": /),
  });
  expect(await db.keyspace('checked').get('c')).toBeUndefined();
});

it.each([
  ['an empty object', '{}', 'HF_BAD_REQUEST', /at least one key/],
  ['an array', '[1]', 'HF_BAD_REQUEST', /must be an object/],
  ['a repeated key', '{"x":1,"y":2,"\\u0078":3}', 'HF_BAD_REQUEST', /"x" twice/],
  ['a trailing comma', '{"x":1,}', 'HF_BAD_REQUEST', /not valid JSON/],
  ['text behind the object', '{"x":1}{"y":2}', 'HF_BAD_REQUEST', /not valid JSON/],
  ['a cut body', '{"x":1,"y":[', 'HF_BAD_REQUEST', /not valid JSON/],
  ['bytes that are not UTF-8', Buffer.from('{"x":"\xff"}', 'latin1'), 'HF_BAD_REQUEST', /UTF-8/],
  ['an empty key', '{"x":1,"":2}', 'HF_KEY_INVALID', /key 2 of the body is empty/],
  [
    'a lone surrogate in a key',
    '{"x":1,"\\ud800":2}',
    'HF_KEY_INVALID',
    /key 2 of the body is not valid Unicode/,
  ],
  ['a long key', `{"x":1,"${'é'.repeat(2049)}":2}`, 'HF_KEY_TOO_LARGE', /key 2 of the body has 4098 bytes/],
  [
    'a large value',
    `{"x":1,"y":"${'v'.repeat(VALUE_BYTES_MAX)}"}`,
    'HF_VALUE_TOO_LARGE',
    /"y" has \d+ bytes, and the limit is/,
  ],
  [
    'too many keys',
    `{"x":1${Array.from({ length: 10_000 }, (_, i) => `,"${i}":1`).join('')}}`,
    'HF_BATCH_TOO_LARGE',
    /10000 keys/,
  ],
])('refuses %s', async (_, body, code, reason) => {
  const { json } = await putKeys(body);
  expect(json.code).toBe(code);
  expect(json.detail ?? json.title).toMatch(reason);
  expect(await read('x')).toBeUndefined();
});

it.each([{ 'if-match': '"1"' }, { 'if-none-match': '*' }, { 'holdfast-lease': '1' }])(
  'refuses the condition %o instead of ignoring it',
  async (headers) => {
    expect((await putKeys('{"x":1}', '', headers)).status).toBe(400);
    expect(await read('x')).toBeUndefined();
  },
);

it('keeps the bytes of every key and value of setMany, whichever route they take', async () => {
  await using db = await cluster.connect('http://');
  const keyspace = db.keyspace('default', { ...text, contentType: 'application/json' });
  for (const [key, value] of [
    ['é', '1'],
    ['"', '1'],
    ['plain', ' 1'],
    ['last', '1\n'],
  ]) {
    const entries = Array.from({ length: 50 }, (_, i) => [
      `m/${i}${i === 7 ? key : ''}`,
      i === 7 ? value : '{}',
    ]);
    await keyspace.setMany(entries);
    expect(await read(`m/7${key}`)).toBe(value);
  }
});

it('needs the right to each key, and to none of those between them', async () => {
  await using db = await cluster.connect('http://');
  const grants = ['g/a/', 'g/c/'].map((prefix) => ({ role: 'write', keyspace: 'default', prefix }) as const);
  const { key } = await db.access.createKey({ tenant: 'shop', grants });
  const send = async (body: string, query = '') =>
    (await putKeys(body, query, { authorization: `Bearer ${key}` })).status;
  expect(await send('{"g/a/1":1,"g/a/2":1}')).toBe(200);
  expect(await send('{"g/a/1":2,"g/c/1":2}')).toBe(200);
  expect(await send('{"g/a/1":3,"g/b/1":3,"g/c/1":3}')).toBe(403);
  expect(await send('{"g/0":4,"g/c/1":4}', '?if_absent=true')).toBe(403);
  const large = [1, 2, 3, 4, 5].map((i) => `"g/b/${i}":"${'v'.repeat(1_000_000)}"`);
  expect(await send(`{${large.join()}}`, '?if_absent=true')).toBe(403);
  expect(await Promise.all(['g/0', 'g/a/1', 'g/b/1', 'g/c/1'].map(read))).toEqual([
    undefined,
    '2',
    undefined,
    '2',
  ]);
});

it('recognizes a repetition after the grants of its caller have changed', async () => {
  await using db = await cluster.connect('http://');
  const send = async (...prefixes: string[]) => {
    const grants = prefixes.map((prefix) => ({ role: 'write', keyspace: 'default', prefix }) as const);
    const { key } = await db.access.createKey({ tenant: 'shop', grants });
    const headers = { authorization: `Bearer ${key}`, 'idempotency-key': 'regranted' };
    return (await putKeys('{"regranted/a":1,"regranted/c":1}', '?if_absent=true', headers)).status;
  };
  expect([await send('regranted/a', 'regranted/c'), await send('regranted/')]).toEqual([200, 200]);
});

it('writes a body that is too large for one block', async () => {
  const value = `"${'v'.repeat(1_000_000)}"`;
  const { status } = await putKeys(
    `{${[1, 2, 3, 4, 5].map((i) => `"large/${i}":${value}`).join()}}`,
    '?if_absent=true',
  );
  expect([status, (await read('large/1')) === value, (await read('large/5')) === value]).toEqual([
    200,
    true,
    true,
  ]);
});
