import type { Client, Keyspace, Transaction } from '@holdfast/client';
import { scaled } from '@holdfast/io/test-scale';
import { startTestCluster, type TestCluster } from '@holdfast/testing';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, it } from 'vitest';

type Value = number | { readonly n: number };
type State = Map<string, number>;

interface Call {
  /** Makes the call. The function that it returns awaits the result. */
  start(tx: Transaction, key: string, n: number): () => unknown;
  /** Applies the call to the sequential model, and returns its result. */
  apply(state: State, key: string, n: number): unknown;
}

let cluster: TestCluster;
let db: Client;
let rows: Keyspace<Value>;
beforeAll(async () => {
  cluster = await startTestCluster();
  db = cluster.connect();
  rows = db.keyspace<Value>('default');
});
afterAll(() => cluster.close());

const KEYS = ['a', 'b', 'counter'];
const toValue = (key: string, n: number): Value => (key === 'counter' ? n : { n });
const toNumber = (value?: Value): number | undefined => (typeof value === 'object' ? value.n : value);
const later =
  <T>(result: PromiseLike<T> | T, map: (result: T) => unknown = () => undefined) =>
  async (): Promise<unknown> =>
    map(await result);
const add: Call['apply'] = (state, key, n) => void state.set(key, (state.get(key) ?? 0) + n);

const CALLS = {
  get: {
    start: (tx, key) => later(tx.in(rows).get(key), (item) => toNumber(item?.value)),
    apply: (state, key) => state.get(key),
  },
  set: {
    start: (tx, key, n) => later(tx.in(rows).set(key, toValue(key, n))),
    apply: (state, key, n) => void state.set(key, n),
  },
  delete: {
    start: (tx, key) => later(tx.in(rows).delete(key)),
    apply: (state, key) => void state.delete(key),
  },
  update: {
    start: (tx, key, n) => later(tx.in(db.keyspace('default')).update(key, { n }, { create: true })),
    apply: (state, key, n) => void state.set(key, n),
  },
  patch: {
    start: (tx, key, value) =>
      later(tx.in(db.keyspace('default')).patch(key, [{ op: 'increment', path: '/n', value }])),
    apply: add,
  },
  increment: { start: (tx, key, n) => later(tx.in(rows).increment(key, n)), apply: add },
  SELECT: {
    start: (tx, key) =>
      later(tx.query<Value>('SELECT n FROM default WHERE _key = $1', [key]), ([row]) => toNumber(row)),
    apply: (state, key) => state.get(key),
  },
  UPDATE: {
    start: (tx, key, n) => later(tx.query('UPDATE default SET n = 2 * n + $2 WHERE _key = $1', [key, n])),
    apply: (state, key, n) => void (state.has(key) && add(state, key, state.get(key)! + n)),
  },
} satisfies Record<string, Call>;

/** A call is awaited after `delay` further calls, or at the end. */
const callsOf = (keys: readonly string[], ...names: (keyof typeof CALLS)[]) =>
  fc.record({
    name: fc.constantFrom(...names),
    key: fc.constantFrom(...keys),
    n: fc.nat(99),
    delay: fc.nat(4),
  });
const sequences = fc.array(
  fc.oneof(
    {
      weight: 3,
      arbitrary: callsOf(['a', 'b'], 'get', 'set', 'delete', 'update', 'patch', 'SELECT', 'UPDATE'),
    },
    { weight: 1, arbitrary: callsOf(['counter'], 'get', 'set', 'delete', 'increment') },
  ),
  { minLength: 4, maxLength: 12 },
);

it('the calls of a transaction take effect in their order, whenever they are awaited', async () => {
  const property = fc.property(sequences, async (calls) => {
    await rows.setMany(KEYS.map((key) => [key, toValue(key, 1)] as const));
    const state: State = new Map(KEYS.map((key) => [key, 1]));
    const expected: unknown[] = [];
    let fails = false;
    for (const { name, key, n } of calls) {
      fails ||= name === 'patch' && !state.has(key);
      expected.push(CALLS[name].apply(state, key, n));
    }
    const outcome = await db
      .transaction(async (tx) => {
        const started: (() => unknown)[] = [];
        for (const [now, { name, key, n }] of calls.entries()) {
          started.push(CALLS[name].start(tx, key, n));
          for (const [i, finish] of started.entries()) if (i + calls[i].delay === now) await finish();
        }
        return Promise.all(started.map((finish) => finish()));
      })
      .catch((error: unknown) => error);
    expect(outcome).toEqual(fails ? expect.objectContaining({ code: 'HF_KEY_NOT_FOUND' }) : expected);
    const stored = (await rows.getMany(KEYS)).map((item) => toNumber(item?.value));
    expect(stored).toEqual(KEYS.map((key) => (fails ? 1 : state.get(key))));
  });
  await fc.assert(property, { numRuns: scaled(1000) });
});

it('the gets of a transaction are concurrent, also behind a patch', async () => {
  await db.transaction(async (tx) => {
    const own = tx.in(rows);
    const counted = own.increment('own', 1, { returning: 'new' });
    // Only the first get needs a request, so the second one ends earlier unless it waits for that.
    const gets = ['stored', 'own'].map((key) => own.get(key).then(() => key));
    expect(await Promise.race(gets)).toBe('own');
    await Promise.all([counted, ...gets]);
  });
});
