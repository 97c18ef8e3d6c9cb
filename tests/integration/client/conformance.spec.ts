import { setTimeout as delay } from 'node:timers/promises';
import {
  type BatchError,
  bytes,
  type Client,
  type Counted,
  type HoldfastError,
  OpKind,
} from '@holdfast/client';
import { nodeId, utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY, scaled } from '@holdfast/io/test-scale';
import { PROTOCOL_VERSION_MAX, wallMsOfRevision } from '@holdfast/wire';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { StoreNodes } from '../../framework/store-nodes.ts';
import { type RunningGateway, WAYS } from '../../framework/gateway-cluster.ts';
import { connect, connectToNodes } from '../../framework/patient-client.ts';

/** The default deadline is too short for thousands of writes on a machine with other work. */
const WAIT_MS_MAX = 30_000;

let cluster: StoreNodes;
let gateway: RunningGateway;

beforeAll(async () => {
  cluster = await StoreNodes.start();
  gateway = await cluster.serve();
});
afterAll(async () => {
  await gateway.stop();
  await cluster.stop();
});

/** What the client does, in the same cases over both transports. */
describe.each(WAYS)('over %s', (way) => {
  let db: Client;
  let target: string;
  beforeAll(async () => {
    target = way === 'http://' ? gateway.url : cluster.target;
    db = await connect(target, { deadlineMs: WAIT_MS_MAX });
    await db.keyspace('default').deleteRange({ prefix: '' });
  });
  afterAll(() => db.close());

  it('returns the white space of a JSON value from scans, transactions and watches', async () => {
    const stored = utf8(' {\r\n  "line": "a\u2028b"\n}\n');
    const raw = db.keyspace('default', bytes);
    const { revision } = await raw.set('spaced', stored, { contentType: 'application/json' });
    const read = await raw.atomic().get('spaced').commit();
    const values = [(read.results[0] as { readonly value: Uint8Array }).value];
    for await (const { value } of raw.scan({ prefix: 'spaced' })) values.push(value);
    for await (const event of raw.watch({ key: 'spaced', from: revision - 1 })) {
      if (event.type === 'put') values.push(event.value);
      break;
    }
    expect(values.map((value) => Uint8Array.from(value))).toEqual([stored, stored, stored]);
  });

  it('rejects a message or the value of a lock with duplicate members', async () => {
    // A queue for each transport, because the received message returns after its visibility timeout.
    const named = { keyspace: 'default', name: `duplicates-${way.replace('://', '')}` };
    const text = '[{"a":1,"\\u0061":2}]';
    const refusal = { code: 'HF_BAD_REQUEST', outcome: 'not_applied' };
    await expect(db.coordination.enqueue(named, [{ body: text }])).rejects.toMatchObject(refusal);
    await expect(db.coordination.acquire({ ...named, value: text })).rejects.toMatchObject(refusal);
    await db.coordination.enqueue(named, [{ body: ' [{"a":1},{"a":2}] ' }]);
    expect(await db.coordination.receive({ ...named, maxMessages: 2 })).toHaveLength(1);
  });

  describe('a transaction', () => {
    it(
      'commits every one of many functions that update one key at the same time',
      FULL_SCALE_ONLY,
      async () => {
        const counters = db.keyspace<number>('default');
        const add = (): Promise<void> =>
          db.transaction(async (tx) => {
            const keys = tx.in(counters);
            keys.set('tx-contended', ((await keys.get('tx-contended'))?.value ?? 0) + 1);
          });
        await Promise.all(Array.from({ length: 100 }, add));
        expect((await counters.get('tx-contended'))?.value).toBe(100);
      },
    );

    it(
      'runs a function that only reads at most twice, however often its keys change',
      FULL_SCALE_ONLY,
      async () => {
        const counters = db.keyspace<number>('default');
        let runs = 0;
        const difference = await db.transaction(async (tx) => {
          runs++;
          const first = await tx.in(counters).get('a-tx-read');
          await counters.atomic().increment('a-tx-read').increment('z-tx-read').commit();
          return ((await tx.in(counters).get('z-tx-read'))?.value ?? 0) - (first?.value ?? 0);
        });
        expect([difference, runs]).toEqual([0, 2]);
      },
    );

    it('applies all steps at one revision, or the `else` branch', async () => {
      const accounts = db.keyspace<number>('default');
      const { revision } = await accounts.set('tx-ada', 100);
      const done = await accounts
        .atomic()
        .check('tx-ada', { revision })
        .check('tx-bob', { exists: false })
        .set('tx-ada', 90)
        .set('tx-bob', 10)
        .increment('tx-transfers')
        .get('tx-ada')
        .otherwise((steps) => steps.get('tx-ada'))
        .commit();
      expect(done).toMatchObject({ committed: true, failedCheck: undefined, replayed: false });
      expect(done.results).toMatchObject([
        { existed: true },
        { existed: false },
        { value: 1 },
        { value: 90, revision: done.revision },
      ]);
      const items = await accounts.getMany(['tx-ada', 'tx-bob', 'tx-transfers']);
      expect(items.map((item) => [item?.value, item?.revision])).toEqual([
        [90, done.revision],
        [10, done.revision],
        [1, done.revision],
      ]);
      const refused = await accounts
        .atomic()
        .check('tx-bob', { value: 10 })
        .check('tx-ada', { revision })
        .delete('tx-bob')
        .otherwise((steps) => steps.get('tx-ada'))
        .commit();
      expect(refused).toMatchObject({ committed: false, failedCheck: 1, results: [{ value: 90 }] });
      expect((await accounts.get('tx-bob'))?.value).toBe(10);
    });

    it('has one revision in several ranges, as steps and as a function', async () => {
      const accounts = db.keyspace<number>('default');
      const texts = db.keyspace<string>('default');
      const done = await accounts.atomic().set('a-span', 1).in(texts).set('z-span', 'because').commit();
      expect(done).toMatchObject({ committed: true, results: [{ existed: false }, { existed: false }] });
      const found = await accounts.getMany(['a-span', 'z-span']);
      expect(found.map((item) => item?.revision)).toEqual([done.revision, done.revision]);
      const value = await db.transaction(async (tx) => {
        const [a, z] = [await tx.in(accounts).get('a-span'), await tx.in(texts).get('z-span')];
        tx.in(texts).set('m-span', `${a?.value} ${z?.value}`);
        return (await tx.in(texts).get('m-span'))?.value;
      });
      expect([value, (await texts.get('m-span'))?.value]).toEqual(['1 because', '1 because']);
    });

    it('is refused before anything happens when a step cannot be done', async () => {
      const accounts = db.keyspace<number>('default');
      await db.keyspace<string>('default').set('tx-text', 'words');
      const failing = accounts.atomic().set('tx-before', 1).increment('tx-text').commit();
      await expect(failing).rejects.toMatchObject({ code: 'HF_VALUE_NOT_INTEGER', outcome: 'not_applied' });
      expect(await accounts.get('tx-before')).toBeUndefined();
    });
  });

  describe('a write with an idempotency key', () => {
    it('happens once, gives its first answer again, and can be looked up', async () => {
      const counters = db.keyspace<number>('default');
      const options = { idempotencyKey: 'pay-1' };
      const first = await counters.increment('once', 5, options);
      expect(first).toMatchObject({ value: 5, replayed: false });
      await counters.increment('once', 100);
      expect(await counters.increment('once', 5, options)).toEqual({ ...first, replayed: true });
      await expect(counters.increment('once', 6, options)).rejects.toMatchObject({
        code: 'HF_IDEMPOTENCY_MISMATCH',
        outcome: 'not_applied',
      });
      expect((await counters.get('once'))?.value).toBe(105);
      expect(await db.operation('pay-1')).toMatchObject({
        kind: OpKind.increment,
        refusal: undefined,
        revision: first.revision,
        counter: 5,
      });
      expect(await db.operation('never')).toBeUndefined();
    });

    it('is remembered when it was refused, and as a whole when it is a transaction', async () => {
      const counters = db.keyspace<number>('default');
      const refused = { ifRevision: 1, idempotencyKey: 'cas-1' };
      const first = await counters.compareAndSet('once-cas', 1, refused);
      expect(first).toEqual({ swapped: false, revision: 0 });
      expect(await counters.compareAndSet('once-cas', 1, refused)).toEqual(first);
      expect(await db.operation('cas-1')).toMatchObject({ refusal: 'HF_PRECONDITION_FAILED' });
      const commit = () =>
        counters.atomic().increment('once-a').increment('once-b', 2).commit({ idempotencyKey: 'tx-1' });
      const done = await commit();
      expect(await commit()).toEqual({ ...done, replayed: true });
      expect((done.results as Counted[]).map(({ value }) => value)).toEqual([1, 2]);
      expect((await counters.get('once-b'))?.value).toBe(2);
    });

    it('is given a key by a client that promises exactly once', async () => {
      const careful = await connect(target, { exactlyOnce: true });
      const counters = careful.keyspace<number>('default');
      await Promise.all(Array.from({ length: 50 }, () => counters.increment('careful')));
      expect((await counters.get('careful'))?.value).toBe(50);
      await careful.close();
    });
  });

  describe('a batch', () => {
    it(
      'does what is on one key in the order in which it was written, reads among it',
      FULL_SCALE_ONLY,
      async () => {
        const numbers = db.keyspace<number>('default');
        // Often: without an order, each of these is a race that is lost now and then.
        for (let round = 0; round < 20; round++) {
          const results = await db
            .batch()
            .get(numbers, 'in-order')
            .set(numbers, 'in-order', 1)
            .get(numbers, 'in-order')
            .increment(numbers, 'in-order', 5)
            .get(numbers, 'in-order', { consistency: 'eventual' })
            .delete(numbers, 'in-order')
            .get(numbers, 'in-order')
            .send();
          const [before, , written, counted, later, removed, after] = results;
          expect([before, written?.value, counted.value, later?.value, removed.existed, after]).toEqual([
            undefined,
            1,
            6,
            6,
            true,
            undefined,
          ]);
        }
        await numbers.setMany(Array.from({ length: 50 }, (_, i) => ['last', i] as const));
        expect((await numbers.get('last'))?.value).toBe(49);
      },
    );
  });

  describe('a value with a time to live', () => {
    it('returns its expiry, is hidden at once then, and blocks no condition', async () => {
      const sessions = db.keyspace<string>('default');
      const before = Date.now();
      await sessions.set('ttl', 'here', { ttlMs: 60_000 });
      const item = await sessions.get('ttl');
      expect(item?.value).toBe('here');
      expect(item?.expiresAtMs).toBeGreaterThanOrEqual(before + 60_000);
      const [read] = (await sessions.atomic().get('ttl').commit()).results;
      expect(read).toMatchObject({ value: 'here', revision: item!.revision, expiresAtMs: item!.expiresAtMs });
      const soonest = Date.now() + 100;
      await sessions.set('ttl', 'brief', { ttlMs: 100 });
      while ((await sessions.get('ttl')) !== undefined) await delay(5);
      expect(Date.now()).toBeGreaterThanOrEqual(soonest);
      expect(await sessions.count({ prefix: 'ttl' })).toBe(0);
      expect((await sessions.compareAndSet('ttl', 'again', { ifAbsent: true })).swapped).toBe(true);
      expect((await sessions.get('ttl'))?.expiresAtMs).toBeUndefined();
    });

    it('is removed for good by the leader, on every node', FULL_SCALE_ONLY, async () => {
      const sessions = db.keyspace<string>('default');
      // What the other way left behind is not counted.
      const prefix = way === 'http://' ? 'swept-http-' : 'swept-node-';
      const keys = Array.from({ length: 1200 }, (_, i) => `${prefix}${i}`);
      await sessions.setMany(
        keys.map((key) => [key, 'x'] as const),
        { ttlMs: 100 },
      );
      await sessions.set(`${prefix}stays`, 'x', { ttlMs: 60_000 });
      await sessions.set(`${prefix}0`, 'renewed');
      const stored = async (node: number): Promise<number> => {
        let count = 0;
        for await (const { key } of cluster.nodes[node].tree.scan()) {
          if (new TextDecoder('latin1').decode(key).includes(prefix)) count++;
        }
        return count;
      };
      // Two keys, and when one of them goes.
      for (const node of [0, 1, 2]) await expect.poll(() => stored(node)).toBe(3);
      expect((await sessions.get(`${prefix}0`))?.value).toBe('renewed');
      expect(await sessions.count({ prefix })).toBe(2);
    });

    it('keeps its end when a counter goes on', async () => {
      const counters = db.keyspace<number>('default');
      await counters.set('ttl-count', 1, { ttlMs: 60_000 });
      const { expiresAtMs } = (await counters.get('ttl-count'))!;
      await counters.increment('ttl-count');
      expect(await counters.get('ttl-count')).toMatchObject({ value: 2, expiresAtMs });
    });
  });

  describe('reads of the past', () => {
    it('show a key and an interval as they were', async () => {
      const numbers = db.keyspace<number>('default');
      const keys = ['past-a', 'past-b', 'past-c'];
      const written = await numbers.setMany(keys.map((key) => [key, 1] as const));
      const then = Math.max(...written.map(({ revision }) => revision));
      await numbers.set('past-a', 2);
      await numbers.delete('past-b');
      expect((await numbers.get('past-a', { revision: then }))?.value).toBe(1);
      expect((await numbers.get('past-b', { revision: then }))?.value).toBe(1);
      const rows = await Array.fromAsync(numbers.scan({ prefix: 'past-', revision: then }));
      expect(rows).toMatchObject(written.map(({ revision }) => ({ value: 1, revision })));
      expect(await numbers.count({ prefix: 'past-', revision: then })).toBe(3);
      expect(await numbers.count({ prefix: 'past-' })).toBe(2);
      await expect(numbers.get('past-a', { revision: 1 })).rejects.toMatchObject({ code: 'HF_COMPACTED' });
      const future = Number.MAX_SAFE_INTEGER;
      await expect(numbers.get('past-a', { revision: future })).rejects.toMatchObject({
        code: 'HF_BAD_REQUEST',
      });
    });

    it('can name a time in place of a revision', async () => {
      const numbers = db.keyspace<number>('default');
      const writtenMs = wallMsOfRevision((await numbers.set('timed', 1)).revision);
      while (wallMsOfRevision((await numbers.set('timed-clock', 0)).revision) === writtenMs);
      await numbers.delete('timed');
      const [at, before] = [new Date(writtenMs), new Date(writtenMs - 1)];
      expect((await numbers.get('timed', { at }))?.value).toBe(1);
      expect(await numbers.get('timed', { at: before })).toBeUndefined();
      expect((await db.batch().get(numbers, 'timed', { at }).send())[0]?.value).toBe(1);
      expect(await numbers.count({ start: 'timed', end: 'timed-', at })).toBe(1);
      expect((await numbers.scan({ prefix: 'timed', at }).next()).value).toMatchObject({ key: 'timed' });
      expect(await db.query("SELECT _key FROM default WHERE _key = 'timed'", [], { at })).toHaveLength(1);
      await expect(numbers.get('timed', { at: new Date(0) })).rejects.toThrow('HF_COMPACTED');
      for (const options of [{ at, revision: 1 }, { at: new Date(Number.NaN) }, { at: new Date('2200') }])
        await expect(numbers.get('timed', options)).rejects.toThrow('HF_BAD_REQUEST');
      const change = db.query("DELETE FROM default WHERE _key = 'timed-clock'", [], { at });
      await expect(change.changes()).rejects.toThrow(/HF_BAD_REQUEST|HF_QUERY_INVALID/);
    });

    it(
      'are what all pages of a snapshot are, across ranges, whatever is written meanwhile',
      FULL_SCALE_ONLY,
      async () => {
        const numbers = db.keyspace<number>('default');
        const keys = ['b', 'd', 'm', 't'].flatMap((letter) =>
          Array.from({ length: 20 }, (_, i) => `${letter}-snap-${String(i).padStart(2, '0')}`),
        );
        await numbers.setMany(keys.map((key) => [key, 0] as const));
        let round = 0;
        let writing = true;
        const writer = (async () => {
          while (writing) {
            round++;
            // In the order of the scan: a scan that mixes moments sees a later round behind an earlier one.
            for (const letter of ['b', 'd', 'm', 't']) await numbers.set(`${letter}-snap-00`, round);
          }
        })();
        for (let scan = 0; scan < 20; scan++) {
          const rounds: number[] = [];
          for await (const { key, value } of numbers.scan({ snapshot: true, pageSize: 7 })) {
            if (key?.endsWith('-snap-00') === true) rounds.push(value);
          }
          expect(rounds.length).toBe(4);
          expect(rounds).toEqual(rounds.toSorted((a, b) => b - a));
          expect(rounds[0] - rounds[3]).toBeLessThanOrEqual(1);
        }
        writing = false;
        await writer;
      },
    );
  });

  describe('a deletion of a range', () => {
    it('removes an interval across ranges, counts, and obeys its limit', async () => {
      const numbers = db.keyspace<number>('default');
      const beyondLimit = scaled(2400);
      const keysOf = (letter: string, length: number): string[] =>
        Array.from({ length }, (_, i) => `${letter}-gone-${i}`);
      const others = ['e', 'n', 'x'].flatMap((letter) => keysOf(letter, scaled(600)));
      await numbers.setMany([...keysOf('b', 100 + beyondLimit), ...others].map((key) => [key, 1] as const));
      expect(await numbers.deleteRange({ prefix: 'b-gone-', limit: 100 })).toBe(100);
      expect(await numbers.count({ prefix: 'b-gone-' })).toBe(beyondLimit);
      await numbers.set('b-gone.', 1);
      expect(await numbers.deleteRange({ prefix: 'b-gone-' })).toBe(beyondLimit);
      expect(await numbers.deleteRange({ prefix: 'b-gone-' })).toBe(0);
      expect((await numbers.get('b-gone.'))?.value).toBe(1);
      const kept = await numbers.count({ end: 'b-gone-' });
      expect(await numbers.deleteRange({ start: 'b-gone-' })).toBeGreaterThan(others.length);
      expect(await numbers.count()).toBe(kept);
      await numbers.deleteRange({ prefix: '' });
      expect(await numbers.count()).toBe(0);
    });
  });

  describe('a write that asks', () => {
    it('returns whether the key existed', async () => {
      const numbers = db.keyspace<number>('default');
      expect(await numbers.set('asked', 1, { returnExisted: true })).toMatchObject({ existed: false });
      expect(await numbers.set('asked', 2, { returnExisted: true })).toMatchObject({ existed: true });
      expect(await numbers.set('asked', 3)).not.toHaveProperty('existed');
      expect((await numbers.delete('asked')).existed).toBe(true);
      expect((await numbers.delete('asked')).existed).toBe(false);
    });
  });

  describe('single keys', () => {
    it('counts, lets values expire, and reads the past and weaker levels', async () => {
      const numbers = db.keyspace<number>('default');
      expect((await numbers.increment('n', 5)).value).toBe(5);
      const { value, revision } = await numbers.increment('n', -7);
      expect(value).toBe(-2);
      await numbers.set('n', 9);
      expect((await numbers.get('n', { revision }))?.revision).toBe(revision);
      const { revision: newest } = await numbers.set('weak', 1);
      const weak = { consistency: 'eventual', minRevision: newest } as const;
      expect((await numbers.get('weak', weak))?.value).toBe(1);
      const bounded = { consistency: 'bounded', maxStalenessMs: 60_000, minRevision: newest } as const;
      expect((await numbers.get('weak', bounded))?.value).toBe(1);
      await numbers.set('brief', 1, { ttlMs: 1 });
      await expect.poll(() => numbers.get('brief')).toBeUndefined();
    });

    it('takes keys of any bytes', async () => {
      const keyspace = db.keyspace('default', bytes);
      const key = Uint8Array.of(0xff, 0, 0x2f);
      await keyspace.set(key, Uint8Array.of(1, 2));
      expect((await keyspace.get(key))?.value).toEqual(Uint8Array.of(1, 2));
    });

    it('does all of a transaction or nothing', async () => {
      const texts = db.keyspace<string>('default');
      const open = (): Promise<{ committed: boolean; failedCheck: number | undefined }> =>
        texts
          .atomic()
          .check('account/1', { exists: false })
          .set('account/1', 'open')
          .increment('accounts', 1)
          .commit();
      expect(await open()).toMatchObject({ committed: true });
      expect((await texts.get('account/1'))?.value).toBe('open');
      expect(await open()).toMatchObject({ committed: false, failedCheck: 0 });
      const closed = await texts.atomic().check('account/1', { value: 'open' }).delete('account/1').commit();
      expect(closed.committed).toBe(true);
      expect(await texts.get('account/1')).toBeUndefined();
    });
  });

  describe('many operations in one call', () => {
    it(
      'write and read more keys than one request holds, with the results of single calls',
      FULL_SCALE_ONLY,
      async () => {
        const numbers = db.keyspace<number>('default');
        const keys = Array.from({ length: 1100 }, (_, i) => `many/${i}`);
        const written = await numbers.setMany(
          keys.map((key, i) => [key, i] as const),
          { ttlMs: 600_000 },
        );
        const items = await numbers.getMany([...keys, 'many/absent']);
        expect(items.map((item) => item?.value)).toEqual([...keys.keys(), undefined]);
        expect(items.slice(0, -1).map((item) => item?.revision)).toEqual(
          written.map(({ revision }) => revision),
        );
        expect(items[7]).toEqual(await numbers.get('many/7'));
        expect(items[7]?.expiresAtMs).toBeGreaterThan(Date.now());
        await numbers.deleteRange({ prefix: 'many/' });
      },
    );

    it('keep every byte of keys and values, and their types', async () => {
      const raw = db.keyspace('default', bytes);
      const entries = [
        [Uint8Array.of(0xff, 1), Buffer.from(' {\n"n": 1.0 }\n'), 'application/json'],
        [Uint8Array.of(0xff, 2), Buffer.from('\ufeffé\r\n'), 'text/plain'],
        [Uint8Array.of(0xff, 3), Buffer.alloc(0), ''],
        [Uint8Array.of(0xff, 4), Buffer.alloc(100_000, 0xfe), 'image/png'],
      ] as const;
      const batch = db.batch();
      for (const [key, value, contentType] of entries) batch.set(raw, key, value, { contentType });
      await batch.send();
      const items = await raw.getMany(entries.map(([key]) => key));
      expect(
        items.map((item) => [Buffer.from(item?.value ?? 'absent').toString('hex'), item?.contentType]),
      ).toEqual(
        entries.map(([, value, contentType]) => [
          value.toString('hex'),
          contentType || 'application/octet-stream',
        ]),
      );
    });

    it.each(['json', 'text/', 'a b/c', 'text/plain '])(
      'refuse the type "%s", as every write does',
      async (contentType) => {
        const raw = db.keyspace('default', bytes);
        const value = Uint8Array.of(1);
        const writes = [
          async () => raw.set('typed', value, { contentType }),
          async () => db.batch().set(raw, 'typed', value, { contentType }).send(),
          async () => raw.atomic().set('typed', value, { contentType }).commit(),
        ];
        for (const write of writes) await expect(write()).rejects.toThrow(/must be a media type/);
        expect(await raw.get('typed')).toBeUndefined();
      },
    );

    it('read more than one response holds', FULL_SCALE_ONLY, async () => {
      const raw = db.keyspace('default', bytes);
      await raw.set('large', new Uint8Array(1024 * 1024));
      const items = await raw.getMany(new Array<string>(14).fill('large'));
      expect(items.map((item) => item?.value.length)).toEqual(new Array<number>(14).fill(1024 * 1024));
      await raw.delete('large');
    });

    it('have their own conditions, levels and failures', async () => {
      const numbers = db.keyspace<number>('default');
      const { revision } = await numbers.set('own/a', 1);
      const { revision: newer } = await numbers.set('own/a', 2);
      await numbers.setMany([
        ['own/b', 1],
        ['own/c', 1],
      ]);
      const failure: unknown = await db
        .batch()
        .get(numbers, 'own/a', { revision })
        .get(numbers, 'own/b')
        .compareAndSet(numbers, 'own/a', 3, { ifRevision: revision })
        .compareAndSet(numbers, 'own/b', 3, { ifAbsent: true })
        .compareAndSet(numbers, 'own/new', 3, { ifAbsent: true })
        .delete(numbers, 'own/c')
        .delete(numbers, 'own/never')
        .set(db.keyspace('nowhere'), 'k', 1)
        .send()
        .catch((error: unknown) => error);
      expect((failure as BatchError).results).toMatchObject([
        { value: 1, revision, servedLevel: 'strong' },
        { value: 1 },
        { swapped: false, revision: newer },
        { swapped: false },
        { swapped: true },
        { existed: true },
        { existed: false },
        { code: 'HF_KEYSPACE_NOT_FOUND', outcome: 'not_applied' },
      ]);
      const weak = await numbers.getMany(['own/a', 'own/never'], {
        consistency: 'eventual',
        minRevision: newer,
      });
      expect(weak).toMatchObject([{ value: 2, servedLevel: 'eventual' }, undefined]);
    });

    it('share their idempotency keys with single calls', async () => {
      const numbers = db.keyspace<number>('default');
      const [a, b] = ['a', 'b'].map((name) => ({ idempotencyKey: `shared-${name}-${way}` }));
      const single = await numbers.increment('shared/a', 5, a);
      const [again, put] = await db
        .batch()
        .increment(numbers, 'shared/a', 5, a)
        .set(numbers, 'shared/b', 1, b)
        .send();
      expect(again).toEqual({ ...single, replayed: true });
      expect(await numbers.set('shared/b', 1, b)).toEqual({ revision: put.revision, replayed: true });
      expect(await db.operation(b.idempotencyKey)).toMatchObject({ revision: put.revision });
    });
  });

  describe('keyspaces', () => {
    it('are made, used, changed and deleted, and every client learns of it', async () => {
      await using direct = await connectToNodes(cluster.target);
      const other = await connect(target);
      const made = await db.keyspaces.create('orders', { defaultTtlMs: 60_000, valueBytesMax: 100 });
      expect(made).toMatchObject({ name: 'orders', state: 'active', replication: 'raft' });
      expect(await db.keyspaces.create('orders', { defaultTtlMs: 60_000, valueBytesMax: 100 })).toEqual(made);
      await expect(db.keyspaces.create('orders')).rejects.toMatchObject({ code: 'HF_KEYSPACE_EXISTS' });
      const orders = other.keyspace<string>('orders');
      await orders.set('1', 'book');
      expect((await orders.get('1'))?.expiresAtMs).toBeGreaterThan(Date.now());
      expect(await other.keyspace<string>('default').get('1')).toBeUndefined();
      await expect(orders.set('2', 'x'.repeat(200))).rejects.toMatchObject({ code: 'HF_VALUE_TOO_LARGE' });
      const changed = await db.keyspaces.update('orders', { valueBytesMax: 0, defaultTtlMs: undefined });
      expect(changed).toMatchObject({ valueBytesMax: 0, defaultTtlMs: 60_000 });
      // A client has the limits of its map, and the node that gives it may hear of the change a little later.
      const codeOfFresh = async (): Promise<string> => {
        await using fresh = await connect(cluster.target);
        const write = fresh.keyspace<string>('orders').set('2', 'x'.repeat(200));
        return await write.then(
          () => 'written',
          (error: HoldfastError) => error.code,
        );
      };
      await expect.poll(codeOfFresh).toBe('written');
      expect((await db.keyspaces.list()).map(({ name }) => name)).toEqual(['default', 'orders']);
      expect(await db.keyspaces.delete('orders')).toMatchObject({ id: made.id, state: 'deleting' });
      expect(await db.keyspaces.describe('orders')).toBeUndefined();
      expect(await direct.keyspaces.deleted()).toMatchObject([{ name: 'orders', id: made.id }]);
      expect(await direct.keyspaces.purge('orders')).toBe(2);
      expect(await direct.keyspaces.purge('orders')).toBe(0);
      expect(await direct.keyspaces.deleted()).toEqual([]);
      expect(await db.keyspaces.describe('orders')).toBeUndefined();
      const late = await connect(target);
      await expect(late.keyspace('orders').get('1')).rejects.toMatchObject({ code: 'HF_KEYSPACE_NOT_FOUND' });
      const again = await db.keyspaces.create('orders');
      expect(again.id).toBeGreaterThan(made.id);
      await db.keyspaces.delete('orders');
      await direct.keyspaces.purge('orders');
      await Promise.all([other.close(), late.close()]);
    });

    it('refuse what cannot be', async () => {
      for (const name of ['', '.hidden', 'a/b', 'ключ', 'x'.repeat(200)]) {
        await expect(db.keyspaces.create(name)).rejects.toMatchObject({ code: 'HF_KEYSPACE_INVALID' });
      }
      await expect(
        db.keyspaces.create('later', { replication: { mode: 'leaderless', factor: 3, write: 4 } }),
      ).rejects.toMatchObject({
        code: 'HF_KEYSPACE_INVALID',
      });
      await expect(db.keyspaces.create('odd', { keyBytesMax: -1 })).rejects.toMatchObject({
        code: 'HF_KEYSPACE_INVALID',
      });
      await expect(db.keyspaces.delete('default')).rejects.toMatchObject({ code: 'HF_KEYSPACE_INVALID' });
      await expect(db.keyspaces.update('nobody', {})).rejects.toMatchObject({
        code: 'HF_KEYSPACE_NOT_FOUND',
      });
    });

    // Repeated, because only some updates find a replica that lags behind the record.
    it(
      'without a leader keep omitted levels, and apply changed ones at once',
      { repeats: scaled(10) },
      async () => {
        const name = `levels-${way.slice(0, 4)}`;
        const replication = {
          mode: 'leaderless',
          factor: 2,
          write: 2,
          read: 1,
          values: 'concurrent',
        } as const;
        await db.keyspaces.create(name, { replication });
        const keys = db.keyspace<string>(name);
        await keys.set('a', 'one');
        for (const read of [2, 1, 2]) {
          const changed = await db.keyspaces.update(name, { replication: { mode: 'leaderless', read } });
          expect(changed.replication).toMatchObject({ ...replication, read });
          expect(await keys.get('a')).toMatchObject({ servedLevel: read === 2 ? 'all' : 'one' });
        }
        const tooHigh = db.keyspaces.update(name, { replication: { mode: 'leaderless', write: 3 } });
        await expect(tooHigh).rejects.toMatchObject({ code: 'HF_KEYSPACE_INVALID' });
        await db.keyspaces.delete(name);
        await using direct = await connectToNodes(cluster.target);
        await direct.keyspaces.purge(name);
      },
    );

    it('without a leader have replicas, which are repaired, and concurrent values', async () => {
      await using direct = await connectToNodes(cluster.target);
      const name = `carts-${way.slice(0, 4)}`;
      const replication = { mode: 'leaderless', factor: 3, write: 3, read: 1, values: 'concurrent' } as const;
      const made = await db.keyspaces.create(name, { replication: { ...replication, mode: 'async' } });
      expect(made.replication).toMatchObject({ ...replication, replicas: [{}, {}, {}] });
      // It has no snapshots, so even a transaction that only reads is refused.
      const unordered = db.keyspace(name);
      const refused = { code: 'HF_UNSUPPORTED', outcome: 'not_applied' };
      await expect(db.transaction((tx) => tx.in(unordered).get('a'))).rejects.toMatchObject(refused);
      await expect(db.transaction((tx) => tx.in(unordered).scan().next())).rejects.toMatchObject(refused);
      expect(await direct.keyspaces.describe(name)).toMatchObject(made);
      const carts = db.keyspace<string>(name);
      const [first] = await carts.setMany([
        ['a', 'one'],
        ['b', 'one'],
      ]);
      await carts.set('a', 'two', { context: first.context! });
      expect(await carts.getMany(['a', 'b'], { consistency: 'all' })).toMatchObject([
        { value: 'two', servedLevel: 'all' },
        { value: 'one' },
      ]);
      await carts.set('b', 'two');
      await expect(carts.getMany(['a', 'b'], { consistency: 'all' })).rejects.toMatchObject({
        code: 'HF_CONCURRENT_VALUES',
      });
      expect(await db.keyspaces.repair(name)).toEqual({ differences: 0, unreachable: [] });
      const other = { isConnected: true, compared: { differences: 0, tookMs: expect.any(Number) as number } };
      const state = { failure: undefined, report: { isComplete: true, keys: 2, others: [other, other] } };
      expect(await db.keyspaces.replicas(name)).toMatchObject([state, state, state]);
      await expect(db.keyspaces.replicas('default')).rejects.toMatchObject({ code: 'HF_UNSUPPORTED' });
      await db.keyspaces.delete(name);
      await direct.keyspaces.purge(name);
    });
  });

  describe('the cluster', () => {
    it('shows its members and leaders, and changes them', async () => {
      const members = cluster.members.map((member) => ({ ...member, state: 'voter' }));
      expect(await db.cluster.members()).toEqual(members);
      const status = await db.cluster.status();
      expect(status).toMatchObject({ members, formats: PROTOCOL_VERSION_MAX });
      expect(status.ranges.length).toBeGreaterThan(0);
      const { id } = members[2];
      await db.cluster.change({ drain: [id] });
      expect((await db.cluster.members())[2]).toMatchObject({ id, drained: true });
      await db.cluster.change({ undrain: [id] });
      await db.cluster.settled();
      expect(await db.cluster.members()).toEqual(members);
    });

    it('rejects changes that cannot be', async () => {
      const refusal = { code: 'HF_BAD_REQUEST', outcome: 'not_applied' };
      await expect(db.cluster.removeNode(nodeId(9))).rejects.toMatchObject(refusal);
      await expect(db.cluster.cancelChange()).rejects.toMatchObject(refusal);
    });
  });
});

describe('requests that are repeated over HTTP', () => {
  const send = (
    method: string,
    path: string,
    headers: Record<string, string>,
    body: string | null = null,
  ): Promise<Response> =>
    fetch(`${gateway.url}/v1/${path}`, {
      method,
      headers: { 'content-type': 'application/json', ...headers },
      body,
    });

  it(
    'do not apply a transaction again after one of its keyspaces was recreated',
    FULL_SCALE_ONLY,
    async () => {
      await using db = await connect(cluster.target, { deadlineMs: WAIT_MS_MAX });
      for (const name of ['accounts', 'receipts', 'later']) await db.keyspaces.create(name);
      // Newer keyspaces are in another range, which has no record of the transaction.
      await db.cluster.split('later', 'a');
      const steps = ['accounts', 'receipts'].map((keyspace) => ({ op: 'increment', keyspace, key: 'paid' }));
      const headers = { 'idempotency-key': 'payment', 'holdfast-repeated-since': '0' };
      const pay = async (): Promise<number> =>
        (await send('POST', 'transactions', headers, `{"then":${JSON.stringify(steps)}}`)).status;
      expect([await pay(), await pay()]).toEqual([200, 200]);
      await db.keyspaces.delete('receipts');
      await db.keyspaces.create('receipts');
      expect(await pay()).toBe(404);
      expect(await db.keyspace('accounts').get('paid')).toMatchObject({ value: 1 });

      const key = 'keyspaces/receipts/keys';
      const others = [
        ['PUT', `${key}/a`, '1'],
        ['DELETE', `${key}/a`],
        ['POST', `${key}/a:increment`, '{}'],
        ['DELETE', `${key}?prefix=`],
        ['POST', 'query', '{"query":"DELETE FROM receipts WHERE TRUE"}'],
        ['POST', 'batch', '{"operations":[{"op":"delete","keyspace":"receipts","key":"a"}]}'],
      ];
      const { revision } = await db.keyspace('receipts').set('new', 1);
      for (const [i, [method, path, body]] of others.entries()) {
        const repeat = async (since: number): Promise<string> =>
          (
            await send(
              method,
              path,
              { 'idempotency-key': `other-${i}`, 'holdfast-repeated-since': String(since) },
              body,
            )
          ).text();
        expect(await repeat(0)).toContain('HF_KEYSPACE_NOT_FOUND');
        expect(await repeat(revision + 4096 * 2000)).not.toContain('HF_');
      }
    },
  );

  it(
    'have the outcome unknown until the deletion of a range has reached its end',
    FULL_SCALE_ONLY,
    async () => {
      await using db = await connect(cluster.target, { deadlineMs: WAIT_MS_MAX });
      await db.keyspace('default').setMany(['a', 'b', 'c'].map((key) => [`partial/${key}`, 1]));
      const outcomeWith = async (limit: number): Promise<unknown> => {
        const key = `delete-${limit}`;
        await send('DELETE', `keyspaces/default/keys?prefix=partial/&limit=${limit}`, {
          'idempotency-key': key,
        });
        return (await send('GET', `operations/${key}`, {})).json();
      };
      expect(await outcomeWith(1)).toMatchObject({ outcome: 'unknown', value: 1 });
      expect(await outcomeWith(10)).toMatchObject({ outcome: 'applied', value: 2 });
      const other = await send(
        'PUT',
        'keyspaces/default/keys/partial%2Fa',
        { 'idempotency-key': 'delete-10' },
        '1',
      );
      expect(other.status).toBe(422);
    },
  );
});
