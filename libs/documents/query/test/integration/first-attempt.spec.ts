import type { DirectClient } from '@holdfast/client/direct';
import { type Clock, utf8, Prng } from '@holdfast/io';
import { type CoordinatorOptions, QueryCoordinator, type StatementRequest } from '@holdfast/query';
import { ChangeRunner } from '@holdfast/transactions';
import { SimulatedCluster } from '@holdfast/sim';
import type { Operation, Transport } from '@holdfast/transport';
import { OpKind } from '@holdfast/wire';
import { beforeAll, describe, expect, it } from 'vitest';

const cluster = new SimulatedCluster({ nodes: 1 });
let client: DirectClient;
let clock: Clock;
let requests = 0;

beforeAll(() => {
  client = cluster.startAll().connect(0);
  ({ clock } = cluster.addClientMachine(0));
});

const within = <T>(work: Promise<T>): Promise<T> => cluster.settle(work);
const all = (text: string) => within(client.query(text).all());

async function create(name: string, rows: Readonly<Record<string, unknown>>): Promise<void> {
  await within(client.keyspaces.create(name));
  await within(client.keyspace(name).setMany(Object.entries(rows)));
}

function withKey(text: string, options: Partial<StatementRequest> = {}): StatementRequest {
  return { text, parameters: [], idempotencyKey: utf8(`request ${++requests}`), ...options };
}

/** @param intercept gets each operation, and a function that sends it */
function runner(intercept: (operation: Operation, send: () => void) => void, options?: CoordinatorOptions) {
  const submit: Transport['submit'] = (operation, sink, tag) => {
    intercept(operation, () => client.submit(operation, sink, tag));
  };
  const transport = { clock, submit, deadlineMs: 5_000, parts: () => undefined } as unknown as Transport;
  return new QueryCoordinator(transport, clock, {
    ...options,
    committer: new ChangeRunner(transport, new Prng(1)),
  });
}

const general = (request: StatementRequest) =>
  within(runner((_, send) => send(), { plans: 'general' }).page(request));

async function measure(request: StatementRequest): Promise<object> {
  const countEntries = (): number =>
    cluster.servers[0].node?.status().ranges.reduce((sum, { applied }) => sum + applied, 0) ?? Number.NaN;
  const kinds: OpKind[] = [];
  const before = countEntries();
  const { changes } = await within(
    runner(({ kind }, send) => {
      kinds.push(kind);
      send();
    }).page(request),
  );
  return { changed: changes?.changed, kinds, entries: countEntries() - before };
}

describe('the cost of a change', () => {
  beforeAll(async () => {
    await create('costs', { a: { n: 0 }, b: { n: 0 }, c: { n: 0 } });
    await all('CREATE INDEX by_n ON costs (n)');
  });

  it.each([
    ["UPDATE costs SET n = n + 1 WHERE _key = 'a'", 1],
    ["UPDATE costs SET at = NOW() WHERE n >= 0 AND NOW_MS() > 0 AND _key IN ('a', 'b') RETURNING n", 2],
    ["UPDATE costs SET n = 0 WHERE _key = 'missing'", 0],
    ["INSERT INTO costs (_key, n) VALUES ('d', 1)", 1],
    ["INSERT INTO costs (_key, n) VALUES ('e', 1) RETURNING *", 1],
    ["INSERT INTO costs (_key, n) VALUES ('a', 1), ('f', 1) ON CONFLICT DO NOTHING", 1],
    ["INSERT INTO costs (_key, n) VALUES ('a', 1) ON CONFLICT DO UPDATE SET n = n + excluded.n", 1],
    ["DELETE FROM costs WHERE _key = 'c' RETURNING n", 1],
  ])('is one request and one log entry for %s', async (text, changed) => {
    expect(await measure(withKey(text))).toEqual({ changed, kinds: [OpKind.transaction], entries: 1 });
    const { plan } = await within(client.statements.page(withKey(`EXPLAIN ${text}`)));
    expect(plan?.step).toBe('key write');
  });

  it('is a read and one log entry without named keys', async () => {
    const request = withKey("UPDATE costs SET m = 1 WHERE _key < 'c'", { idempotencyScope: 'long-call' });
    expect(await measure(request)).toEqual({
      changed: 2,
      kinds: [OpKind.query, OpKind.transaction],
      entries: 1,
    });
  });

  it('is only a first page for large changes that wait for their turn', async () => {
    await create(
      'crowd',
      Object.fromEntries(Array.from({ length: 1500 }, (_, i) => [`${i % 10}/${i}`, { n: 0 }])),
    );
    let [reads, readsBeforeCommit] = [0, 0];
    const coordinator = runner(({ kind }, send) => {
      if (kind === OpKind.query) reads++;
      if (kind === OpKind.transaction) readsBeforeCommit ||= reads;
      send();
    });
    const texts = Array.from({ length: 10 }, (_, i) => `UPDATE crowd SET n = n + 1 WHERE _key LIKE '${i}/%'`);
    await within(Promise.all(texts.map((text) => coordinator.page(withKey(text)))));
    // Four of them have a turn at once.
    expect((readsBeforeCommit - texts.length) / (reads - texts.length)).toBe(0.4);
    expect(await all('SELECT n, COUNT(*) AS c FROM crowd GROUP BY n')).toEqual([{ n: 1, c: 1500 }]);
  });
});

describe('a repetition', () => {
  it.each([
    ['best', "n = n + 1 WHERE _key IN ('a', 'z') RETURNING _key, n"],
    ['general', "n = n + 1 WHERE _key IN ('a', 'z') RETURNING _key, n"],
    ['best', 'n = n + 1 WHERE n = 0'],
  ])('returns the first result after a split, with another plan than the %s one: %s', async (plans, rest) => {
    const name = `repeated_${requests}`;
    await create(name, { a: { n: 0 }, z: { n: 0 } });
    const request = withKey(`UPDATE ${name} SET ${rest}`);
    const best = () => within(client.statements.page(request));
    const { rows, changes, revision } = await (plans === 'best' ? best() : general(request));
    await within(client.cluster.split(name, 'm'));
    await within(client.keyspace(name).set('b', { n: 0 }));
    expect(await (plans === 'best' ? general(request) : best())).toMatchObject({ rows, changes, revision });
    expect(await all(`SELECT n FROM ${name}`)).toEqual([{ n: 1 }, { n: 0 }, { n: 1 }]);
  });

  it('is refused if it is atomic, and the first request has begun batches', async () => {
    await create('begun', { a: { n: 0 }, b: { n: 0 } });
    const request = withKey('UPDATE begun SET n = n + 1 WHERE TRUE');
    await within(client.statements.page({ ...request, atomic: false, rowsMax: 1 }));
    await expect(within(client.statements.page(request))).rejects.toMatchObject({
      code: 'HF_IDEMPOTENCY_MISMATCH',
    });
    expect(await all('SELECT n FROM begun')).toEqual([{ n: 1 }, { n: 0 }]);
  });

  it('does not change a row that has appeared since the statement matched nothing', async () => {
    await create('empty', {});
    const changes = ["_key = 'a'", 'n = 0'].map((where) => withKey(`UPDATE empty SET n = 1 WHERE ${where}`));
    for (const request of changes) await within(client.statements.page(request));
    await within(client.keyspace('empty').set('a', { n: 0 }));
    for (const request of changes)
      expect((await within(client.statements.page(request))).changes?.changed).toBe(0);
  });

  it('inserts one row although its key depends on the time, and lies in another range by then', async () => {
    await create('events', {});
    const request = withKey('INSERT INTO events (_key, n) VALUES (CAST(NOW_MS() AS TEXT), 1)');
    await within(client.statements.page(request));
    const [{ _key: key }] = await all('SELECT _key FROM events');
    await within(client.cluster.split('events', `${String(key)}0`));
    await cluster.pass(1000);
    await within(client.statements.page(request));
    expect(await all('SELECT _key FROM events')).toEqual([{ _key: key }]);
  });

  it('keeps a delayed key write from being applied after the general plan has reported a failure', async () => {
    await create('delayed', { a: { u: 1 }, b: { u: 2 } });
    await all('CREATE UNIQUE INDEX by_u ON delayed (u)');
    const request = withKey("UPDATE delayed SET u = 1 WHERE _key = 'b'");
    const held = Promise.withResolvers<() => void>();
    let sent = 0;
    const late = runner((_, send) => (sent++ === 0 ? held.resolve(send) : send())).page(request);
    const release = await within(held.promise);
    const { changes } = await within(client.statements.page(request));
    expect(changes).toMatchObject({ changed: 0, failures: [{ code: 'HF_NOT_UNIQUE' }] });
    await within(client.keyspace('delayed').delete('a'));
    release();
    expect(await within(late)).toMatchObject({ changes });
    expect(await all('SELECT u FROM delayed')).toEqual([{ u: 2 }]);
  });

  it('returns rows that are too large for the record of a key write', async () => {
    await create('large', { a: { n: 0, pad: 'x'.repeat(70_000) } });
    const request = withKey("UPDATE large SET n = n + 1 WHERE _key = 'a' RETURNING n");
    for (let i = 0; i < 2; i++)
      expect((await within(client.statements.page(request))).rows).toEqual(['{"n":1}']);
  });

  it('returns its result after a new schema has made the statement invalid', async () => {
    await create('narrowed', { a: { n: 0, old: true } });
    const request = withKey("UPDATE narrowed SET n = n + 1 REMOVE old WHERE _key = 'a' AND old RETURNING n");
    await within(client.statements.page(request));
    await within(client.schemas.set('narrowed', { properties: { n: {} }, additionalProperties: false }));
    await cluster.pass(3000);
    await expect(within(client.statements.page(withKey(request.text)))).rejects.toThrow('has no field old');
    expect((await within(client.statements.page(request))).rows).toEqual(['{"n":1}']);
  });
});

it('refuses a key write whose rows need too much work in indexes, as the general plan does', async () => {
  const keys = Array.from({ length: 500 }, (_, i) => `k${i}`);
  await create('wide', Object.fromEntries(keys.map((key) => [key, {}])));
  for (const field of ['a', 'b', 'c']) await all(`CREATE INDEX by_${field} ON wide (${field})`);
  const parameters = [keys, Array.from({ length: 250 }, (_, i) => i)].map((one) => JSON.stringify(one));
  const text = 'UPDATE wide SET a = $2, b = $2, c = $2 WHERE _key IN $1 LIMIT 500';
  await expect(within(client.statements.page({ text, parameters }))).rejects.toThrow(
    'steps of work in indexes',
  );
});
