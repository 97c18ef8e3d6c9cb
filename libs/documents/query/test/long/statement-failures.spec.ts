import type { QueryOptions } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { type Clock, decodeUtf8, Prng, utf8 } from '@holdfast/io';
import { QueryCoordinator, type StatementRequest } from '@holdfast/query';
import { ChangeRunner } from '@holdfast/transactions';
import { SimulatedCluster } from '@holdfast/sim';
import type { Operation, OpSink, Transport } from '@holdfast/transport';
import { HoldfastError, OpKind } from '@holdfast/wire';
import { beforeAll, describe, expect, it } from 'vitest';

const cluster = new SimulatedCluster({ skewMsMax: 50 });
let client: DirectClient;
let clock: Clock;

beforeAll(() => {
  client = cluster.startAll().connect(0);
  ({ clock } = cluster.addClientMachine(0));
});

const within = <T>(work: Promise<T>): Promise<T> => cluster.settle(work);
const failure = (work: Promise<unknown>): Promise<unknown> => within(work.catch((error: unknown) => error));
const all = (text: string) => within(client.query(text).all());
const change = (text: string, options: QueryOptions = {}) =>
  within(client.query(text, [], options).changes());
const containing = (text: string): unknown => expect.stringContaining(text);

/** Creates a keyspace with two ranges, which meet at the key `m`. */
async function create(name: string, rows: Readonly<Record<string, unknown>> = {}): Promise<void> {
  await within(client.keyspaces.create(name));
  await within(client.cluster.split(name, 'm'));
  await within(client.keyspace(name).setMany(Object.entries(rows)));
}

/** Runs a page over a network on which some operations get no response before their deadline. */
function pageWithout(
  isLost: (operation: Operation) => boolean,
  request: Omit<StatementRequest, 'parameters'>,
) {
  const submit = (operation: Operation, sink: OpSink, tag: number): undefined => {
    const late = new HoldfastError('HF_DEADLINE_EXCEEDED');
    if (isLost(operation)) clock.schedule(operation.deadlineMs ?? 0, () => sink.failed(late, tag));
    else client.submit(operation, sink, tag);
  };
  const transport = { clock, submit, deadlineMs: 5_000, parts: () => undefined } as unknown as Transport;
  return new QueryCoordinator(transport, clock, { committer: new ChangeRunner(transport, new Prng(1)) }).page(
    { ...request, parameters: [] },
  );
}

describe('atomicity', () => {
  const readsSecondRange = ({ kind, key, endKey }: Operation): boolean =>
    kind === OpKind.query && endKey !== undefined && decodeUtf8(key) === 'm';

  it('does not depend on the deadline, and can be given up', async () => {
    await create('slow', { a: { n: 1 }, z: { n: 1 } });
    const text = 'UPDATE slow SET n = n + 1 WHERE n > 0';
    expect(await failure(pageWithout(readsSecondRange, { text }))).toMatchObject({
      code: 'HF_DEADLINE_EXCEEDED',
      outcome: 'not_applied',
      detail: containing('atomic to false'),
    });
    expect(await all('SELECT n FROM slow')).toEqual([{ n: 1 }, { n: 1 }]);
    const { changes, cursor } = await within(pageWithout(readsSecondRange, { text, atomic: false }));
    expect(changes).toMatchObject({ changed: 1, atomic: false });
    await within(client.statements.page({ text, parameters: [], atomic: false, cursor }));
    expect(await all('SELECT n FROM slow')).toEqual([{ n: 2 }, { n: 2 }]);
  });

  it('cannot be given up by a statement that needs it', async () => {
    await create('needed', { a: { n: 1 }, z: {} });
    const text = 'UPDATE needed SET n = n + 1 WHERE TRUE';
    const refused = client.query(`${text} RETURNING n`, [], { atomic: false }).all();
    expect(await failure(refused)).toMatchObject({ code: 'HF_BAD_REQUEST' });
    expect(await change(text, { atomic: false })).toMatchObject({ changed: 0, failed: 1, atomic: false });
  });

  it('does not depend on the size of a page, which limits only batches', async () => {
    await create('exact', { a: { n: 0 }, b: { n: 0 }, z: { n: 0 } });
    const request = { text: 'UPDATE exact SET n = n + 1 WHERE TRUE', parameters: [], rowsMax: 2 };
    expect((await within(client.statements.page(request))).changes).toMatchObject({
      changed: 3,
      atomic: true,
    });
    const first = await within(client.statements.page({ ...request, atomic: false }));
    expect(first.changes).toMatchObject({ changed: 2, atomic: false });
    await within(client.statements.page({ ...request, cursor: first.cursor }));
    expect(await all('SELECT DISTINCT n FROM exact')).toEqual([{ n: 2 }]);
  });

  it('is refused with the limit that the rows exceed', async () => {
    const keys = Array.from({ length: 300 }, (_, i) => `${'r'.repeat(4000)}${i}`);
    await create('long_keys', Object.fromEntries(keys.map((key) => [key, { n: 0 }])));
    expect(await failure(client.query('DELETE FROM long_keys WHERE TRUE RETURNING n').all())).toMatchObject({
      code: 'HF_QUERY_TOO_LARGE',
      detail: containing('the keys of its 300 rows have 1200790 bytes, and the limit is about 1048576:'),
    });
  });
});

it('finishes a large change once it has begun, although its node is down for longer than a deadline', async () => {
  const latency = { minMs: 10, meanMs: 1, spikes: 0, bandwidth: 100_000 };
  const slow = new SimulatedCluster({ nodes: 1, latency }).startAll();
  const [db, [server]] = [slow.connect(0), slow.servers];
  const keys = ['a', 'b', 'c', 'd', 'e'];
  const results = new Set<unknown>();
  for (let runsMs = 5; runsMs < 200; runsMs += 15) {
    await slow.settle(db.keyspace('default').setMany(keys.map((key) => [key, { n: 0 }] as const)));
    const ended = db
      .query('UPDATE "default" SET n = n + 1 WHERE TRUE', [], { pageSize: 2, atomic: false })
      .changes()
      .then(
        ({ changed }) => changed,
        (error: HoldfastError) => error.outcome,
      );
    await slow.pass(runsMs);
    slow.kill(server, 'kill');
    await slow.pass(8_000);
    slow.start(server);
    const result = await slow.settle(ended);
    results.add(result);
    const counts = await slow.settle(db.query('SELECT DISTINCT n FROM "default"').all());
    expect(counts).toEqual([{ n: result === 'not_applied' ? 0 : 1 }]);
  }
  expect(results).toEqual(new Set(['not_applied', keys.length]));
});

describe('an error after the write', () => {
  const LARGE = '{"id":12345678901234567891}';
  const insertLarge = (name: string) =>
    all(`INSERT INTO ${name} (_key, id) VALUES ('a', 12345678901234567891)`);

  it('has the rows that the client cannot read', async () => {
    await create('unreadable');
    await insertLarge('unreadable');
    expect(await failure(client.query('DELETE FROM unreadable WHERE TRUE RETURNING id').all())).toMatchObject(
      {
        name: 'UnreadableRowsError',
        outcome: 'applied',
        rows: [LARGE],
      },
    );
    expect(await all('SELECT _key FROM unreadable')).toEqual([]);
  });

  it('keeps a transaction from committing, even if it is caught', async () => {
    await create('pending');
    await insertLarge('pending');
    const caught = client.transaction((tx) =>
      tx.query('DELETE FROM pending WHERE TRUE RETURNING id').catch(String),
    );
    expect(await failure(caught)).toMatchObject({ code: 'HF_BAD_REQUEST', outcome: 'not_applied' });
    expect(await all('SELECT _key FROM pending')).toEqual([{ _key: 'a' }]);
  });
});

describe('names', () => {
  it('accepts excluded in any case', async () => {
    await create('cased', { a: { n: 1 } });
    const rows = await all(`INSERT INTO cased (_key, n) VALUES ('a', 40) ON CONFLICT
      DO UPDATE SET n = COALESCE(EXCLUDED.n, 0), id = Excluded._key WHERE EXCLUDED.n > n RETURNING n, id`);
    expect(rows).toEqual([{ n: 40, id: 'a' }]);
  });

  it('reads members named old and new outside of RETURNING, and after value', async () => {
    await create('aged', { a: { old: { n: 1 } } });
    expect(
      await all('DELETE FROM aged WHERE old.n = 1 RETURNING _value.old.n, old ORDER BY old.n LIMIT 1'),
    ).toEqual([{ n: 1, old: { n: 1 } }]);
  });

  const UPSERT = "INSERT INTO t AS a (_key) VALUES ('a') ON CONFLICT DO UPDATE SET n =";
  it.each([
    [`${UPSERT} EXCLUDED._KEY`, 'write excluded._key'],
    [`${UPSERT} excluded._Value.n`, 'write excluded._value'],
    [`${UPSERT} A.n`, 'is written as a.name'],
    [`${UPSERT} T.n`, 'is written as a.name'],
    [`${UPSERT} 1 RETURNING A.n`, 'is written as a.name'],
    [`${UPSERT} 1 RETURNING EXCLUDED.n`, 'use excluded'],
    ["INSERT INTO t (_key) VALUES ('a') RETURNING excluded.n", 'cannot use excluded'],
    ['DELETE FROM t WHERE TRUE RETURNING T.n', 'is written as t.name'],
    ['DELETE FROM t WHERE TRUE RETURNING OLD.n', 'cannot use OLD'],
    ['UPDATE t SET n = 1 WHERE TRUE RETURNING new.n', 'cannot use new'],
    ['DELETE FROM t WHERE ANY item IN items SATISFIES Item.n IS NULL END', 'write item'],
  ])('rejects %s', async (text, reason) => {
    expect(await failure(client.query(text).all())).toMatchObject({
      code: 'HF_QUERY_INVALID',
      detail: containing(reason),
    });
  });
});

it('fails a transaction that has not run one of its writing statements', async () => {
  await create('forgotten');
  const run = (text: string): Promise<void> =>
    client.transaction((tx) => {
      tx.in(client.keyspace('forgotten')).set('debit', 1);
      void tx.query(text);
    });
  expect(await failure(run("INSERT INTO forgotten (_key, n) VALUES ('credit', 1)"))).toMatchObject({
    outcome: 'not_applied',
    detail: containing('await them'),
  });
  expect(await all('SELECT _key FROM forgotten')).toEqual([]);
  await within(run('SELECT * FROM forgotten'));
});

describe('the failure of a statement', () => {
  it('names the row that violates a unique index, and the other row if the caller can read it', async () => {
    await create('blamed', { owner: { e: 14 } });
    await within(client.indexes.create('blamed', 'u', ['e'], { unique: true }));
    while ((await within(client.indexes.describe('blamed', 'u'))).state !== 'ready') await cluster.pass(100);
    const rows = Array.from({ length: 15 }, (_, i) => `('k${10 + i}', ${i})`);
    const conflict = { index: 'u', keyspace: 'blamed', key: 'owner' };
    for (const values of [rows, rows.slice(-1)]) {
      const text = `INSERT INTO blamed (_key, e) VALUES ${values.join()}`;
      expect(await failure(client.query(text).all())).toMatchObject({
        conflict: { ...conflict, key: utf8('owner') },
        changes: { failed: 1, failures: [{ key: 'k24', code: 'HF_NOT_UNIQUE', conflict }] },
      });
      const permit = () => ({ keyspace: 'blamed', keys: [{ start: utf8('k'), end: utf8('l') }] });
      const { changes } = await within(client.statements.page({ text, parameters: [], permit }));
      expect(changes?.failures[0].conflict).toEqual({ index: 'u', keyspace: 'blamed' });
    }
  });

  it.each([undefined, 'once'])('names the row and the limit of its keyspace: key %s', async (once) => {
    const name = `limited_${once}`;
    await within(client.keyspaces.create(name, { keyBytesMax: 5, valueBytesMax: 40 }));
    for (const [key, text, reason] of [
      ['b', 'x'.repeat(50), 'the value has 52 bytes, the limit of its keyspace is 40'],
      ['bbbbbb', 'x', 'the key has 6 bytes, the limit of its keyspace is 5'],
    ]) {
      const detail = containing(reason);
      const insert = `INSERT INTO ${name} (_key, _value) VALUES ('a', 1), ('${key}', '${text}'), ('c', 1)`;
      const changes = await change(insert, { idempotencyKey: once && `insert ${key}` });
      expect(changes).toMatchObject({ failed: 1, failures: [{ key, detail }] });
      const put = client.keyspace(name).set(key, text, { idempotencyKey: once && `put ${key}` });
      expect(await failure(put)).toMatchObject({ detail });
    }
  });
});
