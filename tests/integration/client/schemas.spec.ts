import { type Client, type Keyspace, text } from '@holdfast/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { WAYS } from '../../framework/gateway-cluster.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

const TICKET = z.toJSONSchema(
  z.object({
    status: z.enum(['open', 'closed']),
    votes: z.int().max(3).optional(),
    email: z.email().optional(),
  }),
);
const OPEN = { status: 'open' };

let cluster: InProcessCluster;
beforeAll(async () => {
  cluster = await InProcessCluster.start();
});
afterAll(() => cluster[Symbol.asyncDispose]());

const violates = (pointer: string, rule: string): object => ({
  code: 'HF_SCHEMA_VIOLATION',
  outcome: 'not_applied',
  schemaViolation: { pointer, rule },
});

describe.each(WAYS)('schemas through %s', (way) => {
  let db: Client;
  let count = 0;
  beforeAll(async () => {
    db = await cluster.connect(way);
  });
  afterAll(() => db.close());

  /** A keyspace of two ranges, divided at `m`. */
  async function create(schema?: object): Promise<{ name: string; rows: Keyspace<unknown> }> {
    const name = `schemas_${way.replace('://', '')}_${count++}`;
    await db.keyspaces.create(name);
    await db.cluster.split(name, 'm');
    if (schema !== undefined) await db.schemas.set(name, schema);
    return { name, rows: db.keyspace(name) };
  }

  it('refuse a violation on every path, and write nothing', async () => {
    const { name, rows } = await create(TICKET);
    await rows.set('a', { ...OPEN, votes: 3 });
    const status = violates('/status', 'enum');
    await expect(rows.set('z', { status: 'clsoed' })).rejects.toMatchObject(status);
    await expect(rows.set('z', {})).rejects.toMatchObject(violates('/status', 'required'));
    await expect(rows.update('a', { status: 'clsoed' })).rejects.toMatchObject(status);
    await expect(rows.patch('a', [{ op: 'increment', path: '/votes', value: 1 }])).rejects.toMatchObject(
      violates('/votes', 'maximum'),
    );
    await expect(rows.increment('n', 1)).rejects.toMatchObject(violates('', 'type'));
    await expect(db.keyspace(name, text).set('t', '{"status":"open"}')).rejects.toMatchObject(
      violates('', 'json'),
    );
    for (const [valid, invalid] of ['bc', 'bz', 'zb'])
      await expect(rows.atomic().set(valid, OPEN).set(invalid, { status: 1 }).commit()).rejects.toMatchObject(
        violates('/status', 'type'),
      );
    await expect(db.query(`UPDATE ${name} SET status = 'clsoed' WHERE TRUE`)).rejects.toMatchObject(status);
    await expect(
      db.query(`INSERT INTO ${name} (_key, status) VALUES ('b', 'open'), ('z', 'x')`),
    ).rejects.toMatchObject(status);
    expect(await db.query(`SELECT _key, status, votes FROM ${name}`)).toEqual([
      { _key: 'a', ...OPEN, votes: 3 },
    ]);
  });

  it('refuse a violation in a keyspace with a unique index, and leave its value free', async () => {
    const { name, rows } = await create(TICKET);
    await db.query(`CREATE UNIQUE INDEX by_email ON ${name} (email)`);
    await expect(rows.set('a', { email: 'a@example.com' })).rejects.toMatchObject(
      violates('/status', 'required'),
    );
    await rows.set('z', { ...OPEN, email: 'a@example.com' });
  });

  it('make statements reject a field that the schema does not list', async () => {
    const { name, rows } = await create();
    await rows.set('a', { ...OPEN, old: 1 });
    await db.schemas.set(name, TICKET);
    await db.query(`UPDATE ${name} REMOVE _value.old WHERE _value.old = 1`);
    const rejected = [
      `SELECT _key FROM ${name} WHERE staus = 'open'`,
      `SELECT staus FROM ${name} ORDER BY staus`,
      `SELECT _key FROM ${name} ORDER BY status.code`,
      `SELECT _key FROM "default" WHERE _key IN (SELECT staus FROM ${name})`,
      `SELECT t.staus FROM "default" d JOIN ${name} t ON t._key = d.anything`,
      `DELETE FROM ${name} WHERE staus IS NULL`,
      `SELECT _key FROM ${name} WHERE ANY e IN staus SATISFIES e.v = 1 END`,
      `SELECT e.v FROM ${name}, UNNEST(staus) AS e`,
      `INSERT INTO ${name} (_key, status) VALUES ('a', 'open') ON CONFLICT (_key) DO UPDATE SET status = excluded.staus`,
    ];
    for (const statement of rejected)
      await expect(db.query(statement), statement).rejects.toMatchObject({
        code: 'HF_QUERY_INVALID',
        detail: expect.stringContaining(`the schema of ${name} has no field sta`) as string,
      });
    const grouped = `SELECT status AS s, COUNT(*) AS n FROM ${name} GROUP BY s HAVING n > 0 ORDER BY n`;
    expect(await db.query(grouped)).toEqual([{ s: 'open', n: 1 }]);
    await db.schemas.delete(name);
    expect(await db.query(rejected[0])).toEqual([]);
  });

  it('check only the result of a transaction', async () => {
    const { rows } = await create(TICKET);
    await rows.atomic().set('a', {}).update('a', OPEN).commit();
    expect((await rows.get('a'))?.value).toEqual(OPEN);
  });

  it('list existing violations, and become valid when those are repaired', async () => {
    const { name, rows } = await create();
    await Promise.all([
      rows.set('a', OPEN),
      rows.set('b', { status: 'new' }),
      rows.set('z', { ...OPEN, extra: 1 }),
    ]);
    const violations = [
      { key: 'b', pointer: '/status', rule: 'enum', message: 'it must be one of ["open","closed"]' },
      { key: 'z', pointer: '/extra', rule: 'additionalProperties', message: 'it is not allowed' },
    ];
    const found = { rows: 3, invalidRows: 2, violations };
    expect(await db.schemas.check(name, { schema: TICKET })).toEqual(found);
    expect(await db.schemas.describe(name)).toBeUndefined();
    expect(await db.schemas.set(name, TICKET)).toMatchObject({
      state: 'validating',
      enforced: true,
      complete: true,
      ...found,
    });
    await rows.update('b', OPEN);
    await rows.delete('z');
    expect(await db.schemas.validate(name)).toMatchObject({ state: 'valid', rows: 2, violations: [] });
    expect((await db.schemas.describe(name))?.schema).toEqual(TICKET);
  });

  it('list all violations page by page', async () => {
    const { name, rows } = await create();
    const keys = Array.from({ length: 130 }, (_, i) => `k${1000 + i}`);
    await Promise.all(keys.map((key) => rows.set(key, 1)));
    const { invalidRows, violations } = await db.schemas.set(name, TICKET);
    expect([invalidRows, violations.length]).toEqual([130, 100]);
    const first = await db.schemas.check(name);
    const second = await db.schemas.check(name, { after: first.next });
    expect([...first.violations, ...second.violations].map(({ key }) => key)).toEqual(keys);
    expect(second.next).toBeUndefined();
  });

  it('stay in force through splits and merges, until they are removed', async () => {
    const { name, rows } = await create(TICKET);
    await db.cluster.split(name, 't');
    await db.cluster.merge(name, 'm');
    for (const key of ['a', 'n', 'z'])
      await expect(rows.set(key, 1)).rejects.toMatchObject(violates('', 'type'));
    await db.schemas.delete(name);
    for (const key of ['a', 'n', 'z']) await rows.set(key, 1);
    await expect(db.schemas.validate(name)).rejects.toMatchObject({ code: 'HF_SCHEMA_NOT_FOUND' });
  });

  it('keep the digits of their numbers', async () => {
    const { name } = await create();
    const source = '{"maximum":9007199254740993}';
    expect(await db.schemas.set(name, source)).toMatchObject({ source, state: 'valid' });
    await db.query(`INSERT INTO ${name} (_key, _value) VALUES ('a', 9007199254740993)`);
    await expect(
      db.query(`INSERT INTO ${name} (_key, _value) VALUES ('b', 9007199254740994)`),
    ).rejects.toMatchObject(violates('', 'maximum'));
  });

  it('are refused with a keyword that is not enforced, and for a leaderless keyspace', async () => {
    const { name } = await create(TICKET);
    await expect(db.schemas.set(name, { properties: { a: { minimun: 1 } } })).rejects.toMatchObject({
      code: 'HF_SCHEMA_INVALID',
      detail: expect.stringContaining('"/properties/a/minimun"') as string,
    });
    expect((await db.schemas.describe(name))?.schema).toEqual(TICKET);
    await db.keyspaces.create(`${name}_l`, { replication: { mode: 'leaderless' } });
    await expect(db.schemas.set(`${name}_l`, TICKET)).rejects.toMatchObject({ code: 'HF_UNSUPPORTED' });
  });
});
