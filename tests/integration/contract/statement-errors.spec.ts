import { type Client, GatewayError } from '@holdfast/client';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { createApiKey } from '../../framework/api-keys.ts';
import { WAYS } from '../../framework/gateway-cluster.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

let cluster: InProcessCluster;

beforeAll(async () => {
  cluster = await InProcessCluster.start();
  await using db = await cluster.connect();
  for (const name of ['users', 'typed']) await db.keyspaces.create(name);
  await db.keyspaces.create('small', { keyBytesMax: 5, valueBytesMax: 20 });
  await db.keyspaces.create('crowded', { quotaBytes: 1 });
  await db.schemas.set('typed', { type: 'object', properties: { n: { minimum: 0 } } });
  await db.query('CREATE UNIQUE INDEX by_email ON users (email)');
  await db.keyspace('users').set('zoë', { email: 'z' });
  const fill = () => db.keyspace('crowded').set('a', 1);
  await vi.waitFor(() => expect(fill()).rejects.toThrow('HF_KEYSPACE_FULL'), 30_000);
});
afterAll(() => cluster[Symbol.asyncDispose]());

async function post(route: string, body: object, token = cluster.rootKey): Promise<Record<string, unknown>> {
  const response = await fetch(`${cluster.gatewayUrl}/v1/${route}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', authorization: `Bearer ${token}` },
    body: JSON.stringify(body),
  });
  return (await response.json()) as Record<string, unknown>;
}

const VALID = "INSERT INTO users (_key, email) VALUES ('a', 'a'), ('b', 'b')";
const toStatement = (text: string) => ({ text, parameters: [] });
const MISSING = 'there is no keyspace "nope"';

/** The commit finds these. The last row of each statement has the error. */
const OF_ROWS = [
  ['HF_NOT_UNIQUE', 'users', 'é', "(_key, email) VALUES ('c', 'c'), ('é', 'z')", 'index by_email'],
  ['HF_SCHEMA_VIOLATION', 'typed', 'd', "(_key, n) VALUES ('c', 1), ('d', -1)", 'the value at "/n"'],
  ['HF_KEY_TOO_LARGE', 'small', 'dddddd', "(_key) VALUES ('c'), ('dddddd')", 'the key has 6 bytes'],
  [
    'HF_VALUE_TOO_LARGE',
    'small',
    'd',
    `(_key, s) VALUES ('c', ''), ('d', '${'x'.repeat(20)}')`,
    'the value has 28 bytes',
  ],
  ['HF_KEYSPACE_FULL', 'crowded', 'c', "(_key) VALUES ('c')", 'the keys, values and messages'],
];

describe.each(WAYS)('over %s', (way) => {
  let db: Client;
  beforeAll(async () => {
    db = await cluster.connect(way);
  });
  afterAll(() => db.close());

  it.each(OF_ROWS)('%s names its statement, keyspace and row', async (code, keyspace, key, rest, reason) => {
    const text = `INSERT INTO ${keyspace} ${rest}`;
    const row = `the row "${key}" of "${keyspace}"`;
    await expect(db.query(text)).rejects.toThrow(`${row}: ${code}: ${reason}`);
    await expect(db.transact([VALID, text].map(toStatement))).rejects.toThrow(
      `${code}: statements.1: ${row}: ${reason}`,
    );
    for (const before of [[], [VALID]]) {
      const transaction = db.transaction(async (tx) => {
        for (const one of [...before, text]) await tx.query(one);
      });
      await expect(transaction).rejects.toThrow(`${code}: the statement "${text}": ${row}: ${reason}`);
    }
  });

  it('an error of a commit names the row of a plain write, and keeps its class and members', async () => {
    const error = await db
      .transaction(async (tx) => {
        await tx.query(VALID);
        tx.in(db.keyspace('users')).set('e', { email: 'z' });
      })
      .catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({
      message: 'HF_NOT_UNIQUE: the row "e" of "users": index by_email',
      conflict: { index: 'by_email' },
    });
    expect(error instanceof GatewayError && error.status).toBe(way === 'http://' && 409);
  });

  it.each([
    ['SELECT *\nFROM nope', 'line 2, column 6'],
    ["SELECT 'é😀' FROM users u JOIN nope n ON n._key = u._key", 'line 1, column 31'],
    ['SELECT 1 FROM users WHERE _key IN (SELECT a FROM nope)', 'line 1, column 50'],
    ['INSERT INTO nope (_key) SELECT _key FROM users', 'line 1, column 13'],
  ])('the missing keyspace of %j is at %s', async (text, position) => {
    await expect(db.query(text)).rejects.toThrow(`${position}: ${MISSING}`);
    await expect(db.transact([VALID, text].map(toStatement))).rejects.toThrow(
      `statements.1: ${position}: ${MISSING}`,
    );
  });

  it.each(['SELECT SUM(email) FROM users', "INSERT INTO typed (_key, n) SELECT 'a', SUM(email) FROM users"])(
    '%s names the keyspace of a row with the wrong type',
    async (text) => {
      await expect(db.query(text)).rejects.toThrow('the keyspace "users": in the row "zoë", email ');
    },
  );

  it.each([
    ['CREATE INDEX i ON nope (a)', MISSING],
    ['DROP INDEX i ON users', 'the index "i" of "users": '],
  ])('%s names what is missing', async (text, message) => {
    await expect(db.query(text)).rejects.toThrow(message);
  });
});

it('a list inside of a transaction names its statement', async () => {
  const statements = [{ query: 'SELECT 1 FROM users' }, { query: 'SELECT 1 FROM nope' }];
  const { detail } = await post('statements', { statements, transaction: { writes: [] } });
  expect(detail).toContain(`statements.1: line 1, column 15: ${MISSING}`);
});

it('a missing right names its keyspace or its row', async () => {
  const { key } = await createApiKey(
    cluster,
    { role: 'read', keyspace: 'typed' },
    { role: 'write', keyspace: 'users', prefix: 'a' },
  );
  const query = (text: string) => post('query', { query: text }, key);
  expect(await query('DELETE FROM typed WHERE TRUE')).toMatchObject({
    code: 'HF_FORBIDDEN',
    detail: 'line 1, column 13: this token may not write the keyspace "typed"',
  });
  expect((await query('CREATE INDEX i ON typed (n)')).detail).toContain('the index "i" of "typed"');
  expect((await query(VALID)).changes).toMatchObject({
    failures: [{ key: 'b', keyspace: 'users', detail: 'this token may not write this key' }],
  });
  // A hidden keyspace cannot be told from a missing one.
  const [hidden, missing] = [await query('SELECT 1 FROM small'), await query('SELECT 1 FROM other')];
  expect(hidden.detail).toBe(String(missing.detail).replace('other', 'small'));
});
