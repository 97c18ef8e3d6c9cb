import { AsyncLocalStorage } from 'node:async_hooks';
import { decodeUtf8, EMPTY_BYTES, Prng } from '@holdfast/io';
import type { StatementRequest } from '@holdfast/query';
import {
  type Operation,
  type OpResult,
  type OpSink,
  type Ticket,
  toRowsTransaction,
} from '@holdfast/transport';
import { HoldfastError, OpKind } from '@holdfast/wire';
import { beforeEach, describe, expect, it } from 'vitest';
import { VirtualClock } from '../../testing/virtual-clock.ts';
import { FLOW_OPERATION_BYTES, FLOW_WINDOW_BYTES } from '../base/limits.ts';
import type { BatchError } from './batch-error.ts';
import { Client, type ClientParts } from './client.ts';
import type { Keyspace } from './keyspace.ts';

const DEADLINE_MS = 5000;
/** An upper bound for the small operations in the first window. */
const WINDOW_OPS = FLOW_WINDOW_BYTES.initial / FLOW_OPERATION_BYTES;
const RESULT = { revision: 1, found: false, context: EMPTY_BYTES, succeeded: true } as OpResult;
const OVERLOADED = new HoldfastError('HF_OVERLOADED');

/** What happens to an operation: an answer after so many milliseconds, an error, or nothing until its deadline. */
type Fate = number | HoldfastError | 'silence';

/** A transport whose operations meet the fate that the test chooses. */
class ScriptedTransport {
  readonly clock = new VirtualClock();
  readonly deadlineMs = DEADLINE_MS;
  readonly sent: Operation[] = [];
  readonly #open = new Map<Ticket, (end: OpResult | HoldfastError) => void>();
  fate: (key: string) => Fate = () => 'silence';

  get pendingOps(): number {
    return this.#open.size;
  }

  get keys(): readonly string[] {
    return this.sent.map(({ key }) => decodeUtf8(key)!);
  }

  submit(operation: Operation, sink: OpSink, tag: number): Ticket {
    // The puts of a `setMany` share a block.
    const { transaction } = operation.kind === OpKind.putRows ? toRowsTransaction(operation) : operation;
    const steps = transaction?.success ?? [];
    this.sent.push(...(steps.length > 1 ? steps : [operation]));
    const ticket = { serial: 0 };
    const fate = this.fate(decodeUtf8((steps.length > 1 ? steps[0] : operation).key)!);
    const end = (result: OpResult | HoldfastError): void => {
      cancel();
      this.#open.delete(ticket);
      if (result instanceof HoldfastError) sink.failed(result, tag);
      else sink.done(result, tag);
    };
    const cancel =
      fate === 'silence'
        ? this.clock.schedule(operation.deadlineMs ?? DEADLINE_MS, () => end(new HoldfastError('HF_TIMEOUT')))
        : this.clock.schedule(typeof fate === 'number' ? fate : 1, () =>
            end(typeof fate === 'number' ? RESULT : fate),
          );
    this.#open.set(ticket, end);
    return ticket;
  }

  cancel(ticket: Ticket): void {
    this.#open.get(ticket)?.(new HoldfastError('HF_CANCELLED', { outcome: 'unknown' }));
  }

  close(): void {
    for (const ticket of this.#open.keys()) this.cancel(ticket);
  }
}

let transport: ScriptedTransport;
let clock: VirtualClock;
let db: Client;
let keys: Keyspace<number>;

function open(parts: object = {}): void {
  db = new Client({ transport, random: new Prng(1), ...parts } as unknown as ClientParts);
  keys = db.keyspace<number>('default');
}

beforeEach(() => {
  transport = new ScriptedTransport();
  ({ clock } = transport);
  open();
});

const times = <T>(length: number, create: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => create(i));
const entries = (count: number): [string, number][] => times(count, (i) => [`k${i}`, i]);
const describeEnd = (end: unknown): string =>
  end instanceof HoldfastError ? `${end.code} ${end.outcome}` : 'ok';
const toEnd = (call: Promise<unknown>): Promise<string> => call.then(describeEnd, describeEnd);
const burst = (count: number, options = {}): Promise<string[]> =>
  Promise.all(times(count, (i) => toEnd(keys.set(`k${i}`, i, options))));
const finish = <T>(work: Promise<T>): Promise<T> => clock.settle(work, 200_000);
const failureOf = (call: Promise<unknown>): Promise<BatchError> => clock.failure(call) as Promise<BatchError>;

/** Of the writes to `k0`, `k1` and so on, exactly those that have reached the transport are `unknown`. */
function expectEnds(ends: readonly string[], ofSent: string, ofUnsent: string): void {
  const sent = new Set(transport.keys);
  expect(sent.size).toBeLessThan(ends.length);
  expect(ends).toEqual(
    ends.map((_, i) => (sent.has(`k${i}`) ? `${ofSent} unknown` : `${ofUnsent} not_applied`)),
  );
}

describe('a call beyond the window', () => {
  it('waits for longer than the default deadline while the queue moves', async () => {
    transport.fate = () => 3000;
    expect(new Set(await finish(burst(600)))).toEqual(new Set(['ok']));
    expect(clock.monotonicMs()).toBeGreaterThan(2 * DEADLINE_MS);
    expect(transport.sent.filter(({ deadlineMs }) => deadlineMs !== undefined)).toEqual([]);
    expect(db.pendingOps).toBe(0);
  });

  it('fails as not applied when the queue has stood still for a deadline', async () => {
    const ends = burst(600);
    expect(db.pendingOps).toBe(600);
    expectEnds(await clock.settle(ends, DEADLINE_MS + 200), 'HF_TIMEOUT', 'HF_DEADLINE_EXCEEDED');
  });

  it('counts an explicit deadline from the call', async () => {
    transport.fate = () => 700;
    const ends = await clock.settle(burst(600, { deadlineMs: 1000 }), 1500);
    const deadlines = transport.sent.map(({ deadlineMs }) => deadlineMs);
    expect([deadlines[0], deadlines[WINDOW_OPS + 10]]).toEqual([1000, 300]);
    expect(ends).toContain('HF_DEADLINE_EXCEEDED not_applied');
  });

  it.each(['abort', 'close'])('ends as not applied after %s(), unlike those that were sent', async (how) => {
    const controller = new AbortController();
    const ends = burst(600, { signal: controller.signal });
    if (how === 'abort') controller.abort();
    else await db.close();
    expectEnds(await clock.settle(ends, 1), 'HF_CANCELLED', 'HF_CANCELLED');
    expect(db.pendingOps).toBe(0);
  });

  it('is sent in the asynchronous context of its caller', async () => {
    const context = new AsyncLocalStorage<string>();
    const strangers: string[] = [];
    transport.fate = (key) => {
      if (context.getStore() !== key) strangers.push(key);
      return 1;
    };
    await finish(Promise.all(times(600, (i) => context.run(`k${i}`, () => keys.set(`k${i}`, i)))));
    expect(strangers).toEqual([]);
  });

  it('is sent at once by a client that acts for others', () => {
    open({ isProxy: true });
    void burst(600);
    expect(transport.sent).toHaveLength(600);
  });
});

describe('a window that is full of unanswered writes', () => {
  beforeEach(async () => {
    transport.fate = (key) => (key.startsWith('k') ? 'silence' : 1);
    void burst(600);
    await clock.run(500);
  });

  it('does not delay a read', async () => {
    await expect(clock.settle(keys.get('other'), 2)).resolves.toBeUndefined();
  });

  it('lets a later write pass as a probe', async () => {
    await expect(clock.settle(keys.set('other', 1), 200)).resolves.toMatchObject({ revision: 1 });
  });

  it('does not delay a transaction that acknowledges a message', () => {
    const delivery = { keyspace: 'default', name: 'jobs', receipt: 'r' };
    keys.atomic().set('k', 1).acknowledge(delivery).commit().catch(describeEnd);
    expect(transport.sent.at(-1)?.transaction?.acknowledge).toEqual([delivery]);
  });
});

describe('a refused call', () => {
  it('is not sent again if it may have been applied', async () => {
    transport.fate = () => new HoldfastError('HF_OVERLOADED', { outcome: 'unknown' });
    expect([await finish(burst(1)), transport.keys]).toEqual([['HF_OVERLOADED unknown'], ['k0']]);
  });

  it('does not move the queue', async () => {
    transport.fate = () => OVERLOADED;
    expect(new Set(await clock.settle(burst(600), DEADLINE_MS + 200))).toEqual(
      new Set(['HF_OVERLOADED not_applied', 'HF_DEADLINE_EXCEEDED not_applied']),
    );
  });

  it('outlasts its deadline while other calls are answered, but not for ever', async () => {
    transport.fate = (key) => (key === 'refused' ? OVERLOADED : 1);
    const refused = toEnd(keys.set('refused', 1));
    const pending: number[] = [];
    for (let seconds = 1; seconds <= 31; seconds++) {
      await clock.settle(keys.get('other'));
      await clock.run(1000);
      pending[seconds] = db.pendingOps;
    }
    expect([pending[25], pending[31], await refused]).toEqual([1, 0, 'HF_OVERLOADED not_applied']);
  });

  it('stays ahead of the later writes of its batch to the same key', async () => {
    transport.fate = () => (transport.sent.length === 1 ? OVERLOADED : 20);
    await finish(keys.setMany(times(600, (i) => ['a', i])));
    const values = transport.sent.map(({ value }) => Number(decodeUtf8(value!)));
    expect(values).toEqual([0, ...times(600, (i) => i)]);
  });
});

describe('a rate limit', () => {
  const limited = (retryAfterMs: number): HoldfastError =>
    new HoldfastError('HF_QUOTA_EXCEEDED', { retryAfterMs });
  const limitUntil = (untilMs: number): void => {
    transport.fate = () => (clock.monotonicMs() < untilMs ? limited(untilMs - clock.monotonicMs()) : 1);
  };

  it('delays a burst and a bulk call for longer than their deadline, and fails neither', async () => {
    limitUntil(50_000);
    const [ends, results] = await finish(Promise.all([burst(600), keys.setMany(entries(600))]));
    expect([new Set(ends), results.length]).toEqual([new Set(['ok']), 600]);
  });

  it('delays the requests of transactions for longer than their deadline', async () => {
    limitUntil(50_000);
    const commit = (_: unknown, i: number): Promise<void> =>
      db.transaction((tx) => tx.in(keys).set(`k${i}`, i));
    await finish(Promise.all(Array.from({ length: 100 }, commit)));
    expect(clock.monotonicMs()).toBeGreaterThan(50_000);
  });

  it('fails a call at once if the wait would outlast its explicit deadline or its idempotency key', async () => {
    limitUntil(50_000);
    expect(await clock.settle(burst(1, { deadlineMs: 40_000 }), 2)).toEqual([
      'HF_QUOTA_EXCEEDED not_applied',
    ]);
    limitUntil(300_000);
    expect(await clock.settle(burst(1), 2)).toEqual(['HF_QUOTA_EXCEEDED not_applied']);
  });

  it('does not hold a backlog for ever', async () => {
    transport.fate = () => limited(20_000);
    expect(await finish(burst(600))).not.toContain('ok');
  });

  it.each([
    ['UPDATE t SET n = 1 WHERE TRUE', 250_000],
    ["INSERT INTO t (_key, n) VALUES ('a', 1)", 50_000],
  ])('delays %s, which keeps its idempotency key', async (text, retryAfterMs) => {
    const given: unknown[] = [];
    const idempotencyKey = Uint8Array.of(1);
    const page = (request: StatementRequest): Promise<unknown> => {
      request.onRepeatable?.({ idempotencyKey });
      const isFirst = given.push(request.idempotencyKey) === 1;
      return isFirst ? Promise.reject(limited(retryAfterMs)) : Promise.resolve({ rows: [] });
    };
    open({ statements: { page } });
    await clock.settle(db.statements.page({ text, parameters: [] }), retryAfterMs + 1000);
    expect(given).toEqual([undefined, idempotencyKey]);
  });
});

describe('a bulk call', () => {
  it('reads an iterator only as far as it can send, and closes it when the queue stands still', async () => {
    let [read, isClosed] = [0, false];
    function* endless(): Generator<[string, number]> {
      try {
        for (;;) yield [`k${read++}`, 1];
      } finally {
        isClosed = true;
      }
    }
    const { results } = await failureOf(keys.setMany(endless()));
    expect([results.length, isClosed]).toEqual([read, true]);
    expect(read).toBeLessThan(4 * WINDOW_OPS);
    expectEnds(results.map(describeEnd), 'HF_TIMEOUT', 'HF_DEADLINE_EXCEEDED');
  });

  it('reports every entry of an array after an abort', async () => {
    const controller = new AbortController();
    const call = keys.setMany(entries(2000), { signal: controller.signal });
    controller.abort();
    const { results } = await failureOf(call);
    expect(results).toHaveLength(2000);
    expectEnds(results.map(describeEnd), 'HF_CANCELLED', 'HF_CANCELLED');
  });

  it('applies an explicit deadline to the whole call', async () => {
    transport.fate = () => 400;
    const { results } = (await clock.failure(
      keys.setMany(entries(5000), { deadlineMs: 1000 }),
      1300,
    )) as BatchError;
    expect([results.length, describeEnd(results[0]), describeEnd(results[4999])]).toEqual([
      5000,
      'ok',
      'HF_DEADLINE_EXCEEDED not_applied',
    ]);
  });

  it('reports what it has written before its input fails', async () => {
    transport.fate = () => 1;
    const cause = new Error('the file is damaged');
    function* damaged(): Generator<[string, number]> {
      yield* entries(600);
      throw cause;
    }
    const error = await failureOf(keys.setMany(damaged()));
    expect(error).toMatchObject({ outcome: 'unknown', cause: { cause } });
    const written = transport.sent.length;
    expect(error.results.map(describeEnd)).toEqual(
      times(600, (i) => (i < written ? 'ok' : 'HF_CANCELLED not_applied')),
    );
  });

  it.each([
    ['its deadline', 'HF_DEADLINE_EXCEEDED'],
    ['an abort', 'HF_CANCELLED'],
    ['close()', 'HF_CANCELLED'],
  ])('ends at %s while its input stalls, and reports what it has written', async (how, code) => {
    transport.fate = () => 1;
    async function* stalling(): AsyncGenerator<[string, number]> {
      yield* entries(600);
      await new Promise(() => undefined);
    }
    const controller = new AbortController();
    const call = keys.setMany(stalling(), { deadlineMs: 60_000, signal: controller.signal });
    // The virtual clock does not wait for the promises of so many entries.
    for (let i = 0; i < 590; i++) await clock.run(100);
    if (how === 'an abort') controller.abort();
    if (how === 'close()') void db.close();
    const { results } = (await clock.failure(call, 1001)) as BatchError;
    expect(transport.sent.length).toBeGreaterThan(0);
    expect(results.map(describeEnd)).toEqual(
      times(600, (i) => (i < transport.sent.length ? 'ok' : `${code} not_applied`)),
    );
  });

  it('writes all entries of an array that its caller clears', async () => {
    transport.fate = () => 1;
    const buffer = entries(600);
    const call = keys.setMany(buffer);
    buffer.length = 0;
    expect(await finish(call)).toHaveLength(600);
  });

  it('takes turns with a larger one', async () => {
    transport.fate = () => 200;
    const large = keys.setMany(entries(3000));
    await finish(keys.getMany(['a', 'b']));
    expect(transport.sent.length).toBeLessThan(1000);
    await finish(large);
  });
});

it('finishes more transactions than the window holds, although each waits for another one', async () => {
  transport.fate = () => 1;
  const nested = (i: number): Promise<void> =>
    db.transaction(() => db.transaction((inner) => inner.in(keys).set(`k${i}`, i)));
  await finish(Promise.all(times(200, nested)));
  expect(transport.sent).toHaveLength(200);
});

it('reports that an aborted statement has had no effect, unless it was sent', async () => {
  let sent = 0;
  open({ statements: { page: () => new Promise(() => sent++) } });
  const controller = new AbortController();
  const ends = Array.from({ length: 200 }, () =>
    db
      .query("INSERT INTO t (_key, n) VALUES ('a', 1)", [], { signal: controller.signal })
      .changes()
      .catch(({ outcome }: HoldfastError) => outcome),
  );
  await clock.settle(Promise.resolve(), 1);
  controller.abort();
  const outcomes = await Promise.all(ends);
  expect(sent).toBeLessThan(200);
  expect(outcomes).toEqual(outcomes.map((_, i) => (i < sent ? 'unknown' : 'not_applied')));
});
