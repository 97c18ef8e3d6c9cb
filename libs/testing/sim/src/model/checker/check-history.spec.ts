import { describe, expect, it } from 'vitest';
import type { Change, Entry, Freshness, Observation, WatchEvent, WriteOutcome } from '../history.ts';
import type { Step, Transaction } from '../reference/transaction.ts';
import { type Document, JSON_TYPE, type KeyspaceName, type RowKey, type Value } from '../schema.ts';
import { checkHistory } from './check-history.ts';

const A: RowKey = { keyspace: 'docs', key: 'k000' };
const B: RowKey = { keyspace: 'docs', key: 'k001' };
const user = (key: string): RowKey => ({ keyspace: 'users', key });
const document = (id: number, more: Partial<Document> = {}): Document => ({
  id,
  a: 1,
  b: 'x',
  tags: [],
  updates: 0,
  updatedBy: 0,
  ...more,
});

/** Builds a history in which each request takes a second and begins after the previous one has ended. */
class Script {
  readonly #history: Entry[] = [];
  readonly #changes: Change[] = [];
  #nowMs = 0;

  add(observation: Observation): this {
    this.#history.push({
      ...observation,
      process: 0,
      operation: 'test',
      startMs: this.#nowMs + 1,
      endMs: (this.#nowMs += 1_000),
    });
    return this;
  }

  /** Adds a change to the log only. */
  stored(key: RowKey, revision: number, value?: Value): this {
    this.#changes.push(change(key, revision, value));
    return this;
  }

  write(transaction: Partial<Transaction>, outcome: WriteOutcome): this {
    return this.add({
      type: 'write',
      transaction: { checks: [], success: [], failure: [], ...transaction },
      outcome,
    });
  }

  put(key: RowKey, revision: number, value: Value, ttlMs?: number): this {
    const outcome = { status: 'decided', revision, results: [{ revision }] } as const;
    return this.stored(key, revision, value).write(
      { success: [{ ...key, op: 'put', value, ttlMs }] },
      outcome,
    );
  }

  head(key: RowKey, answer: number, freshness: Freshness = {}): this {
    return this.add({ type: 'read', read: { kind: 'head', ...key }, freshness, answer });
  }

  count(answer: number, revision?: number): this {
    return this.add({
      type: 'read',
      read: { kind: 'count', keyspace: 'docs' },
      freshness: {},
      revision,
      answer,
    });
  }

  watch(...events: readonly (Change | number)[]): this {
    const atMs = this.#nowMs + 1_000;
    const timed = events.map((event): WatchEvent =>
      typeof event === 'number' ? { type: 'progress', revision: event, atMs } : { ...event, atMs },
    );
    return this.add({ type: 'watch', interval: { keyspace: 'docs' }, from: 1, events: timed });
  }

  /** Records an UPDATE of all rows, with the id 9. */
  update(changed: number): this {
    const mutation = { keyspace: 'docs', update: { id: 9, shift: 0 } } as const;
    return this.add({
      type: 'bulk',
      mutation,
      changedMin: changed,
      changedMax: changed,
      isComplete: true,
      isUnknown: false,
    });
  }

  violated(): readonly string[] {
    const log = (keyspace: KeyspaceName) => ({
      changes: this.#changes.filter((one) => one.keyspace === keyspace),
      through: 1_000,
    });
    const violations = checkHistory(this.#history, {
      docs: log('docs'),
      users: log('users'),
      sessions: log('sessions'),
    });
    return violations.map(({ invariant }) => invariant);
  }
}

function change(key: RowKey, revision: number, value?: Value): Change {
  return value === undefined
    ? { ...key, revision, type: 'delete' }
    : { ...key, revision, type: 'put', value, contentType: JSON_TYPE };
}

const twoRows = (): Script => new Script().put(A, 10, document(1)).put(B, 20, document(2));
const updated = (id: number, updates: number): Document => document(id, { updates, updatedBy: 9 });
const putStep = (key: RowKey, value: Value): Step => ({ ...key, op: 'put', value });
const getBoth: readonly Step[] = [
  { ...A, op: 'get' },
  { ...B, op: 'get' },
];
const notUnique = (key: string): WriteOutcome => ({ status: 'not-unique', index: 'by-mail', key });
const ada = (id: number): Document => document(id, { mail: 'ada' });

describe('the checker of the model test accepts', () => {
  it.each<[string, Script]>([
    ['reads of the latest state', twoRows().head(A, 10).count(2, 25)],
    ['a read of a past revision', twoRows().head(B, 0, { revision: 19 })],
    ['a stale eventual read', twoRows().head(B, 0, { consistency: 'eventual' })],
    [
      'a write without a response that was applied',
      twoRows()
        .write({ success: [putStep(A, 5)] }, { status: 'unknown' })
        .stored(A, 30, 5)
        .head(A, 30),
    ],
    [
      'a write without a response that was not applied',
      twoRows()
        .write({ success: [putStep(A, 5)] }, { status: 'unknown' })
        .head(A, 10),
    ],
    ['an expiry', new Script().put(A, 10, 1, 500).stored(A, 20).head(A, 0)],
    ['an UPDATE of each row', twoRows().update(2).stored(A, 30, updated(1, 1)).stored(B, 31, updated(2, 1))],
    ['a complete watch', twoRows().watch(change(A, 10, document(1)), 15, change(B, 20, document(2)), 25)],
    [
      'a justified HF_NOT_UNIQUE',
      new Script()
        .put(user('k000'), 10, ada(1))
        .write({ success: [putStep(user('k001'), ada(2))] }, notUnique('k000')),
    ],
  ])('%s', (_, script) => expect(script.violated()).toEqual([]));
});

describe('the checker of the model test rejects', () => {
  it.each<[string, Script, string]>([
    [
      'a lost write',
      twoRows().write({ success: [putStep(A, 5)] }, { status: 'decided', revision: 30, results: [] }),
      'write',
    ],
    ['a change that nobody requested', twoRows().stored(A, 30, 5), 'unexplained-change'],
    ['a deletion that nobody requested', twoRows().stored(A, 30), 'unexplained-change'],
    [
      'a write that is applied twice',
      twoRows()
        .write({ success: [putStep(A, 5)] }, { status: 'unknown' })
        .stored(A, 30, 5)
        .stored(A, 40, 5),
      'unexplained-change',
    ],
    [
      'a write whose condition did not hold',
      twoRows()
        .stored(A, 30, 5)
        .write(
          { checks: [{ ...A, exists: false }], success: [putStep(A, 5)] },
          { status: 'decided', revision: 30, results: [] },
        ),
      'write',
    ],
    [
      'half of a transaction',
      twoRows()
        .stored(A, 30, 5)
        .write({ success: [putStep(A, 5), putStep(B, 6)] }, { status: 'decided', revision: 30, results: [] }),
      'write',
    ],
    ['a write below an earlier one', twoRows().put(B, 15, 7), 'real-time'],
    [
      'a transaction that reads two states',
      twoRows()
        .put(A, 30, 5)
        .write(
          { success: getBoth },
          { status: 'decided', revision: 40, results: [{ revision: 10 }, { revision: 20 }] },
        ),
      'wrong-transaction',
    ],
    ['a stale strong read', twoRows().head(B, 0), 'wrong-head'],
    [
      'a read below its minimal revision',
      twoRows().head(B, 0, { consistency: 'eventual', minRevision: 20 }),
      'wrong-head',
    ],
    [
      'a read beyond its staleness bound',
      twoRows().head(A, 0, { consistency: 'bounded', maxStalenessMs: 100 }),
      'wrong-head',
    ],
    ['a strong snapshot below an acknowledged write', twoRows().count(1, 15), 'stale-read'],
    ['a row that is counted twice', twoRows().count(3, 25), 'wrong-count'],
    ['a value that expires early', new Script().put(A, 10, 1, 60_000).head(A, 0), 'wrong-head'],
    [
      'a value that outlives its time to live',
      new Script().put(A, 10, 1, 100).count(0).head(A, 10),
      'wrong-head',
    ],
    [
      'a row that an UPDATE changes twice',
      new Script()
        .put(A, 10, document(1))
        .update(2)
        .stored(A, 30, updated(1, 1))
        .stored(A, 40, updated(1, 2)),
      'changed-twice',
    ],
    ['a row that an UPDATE leaves out', twoRows().update(1).stored(A, 30, updated(1, 1)), 'row-left-out'],
    [
      'a wrong number of changed rows',
      twoRows().update(3).stored(A, 30, updated(1, 1)).stored(B, 31, updated(2, 1)),
      'changed-count',
    ],
    ['a watch that skips a change', twoRows().watch(change(B, 20, document(2))), 'watch-gap'],
    ['a change after its progress mark', twoRows().watch(15, change(A, 10, document(1))), 'watch-order'],
    ['an event for a value that was never stored', twoRows().watch(change(A, 10, 99)), 'watch-phantom'],
    [
      'a duplicate in a unique index',
      new Script().put(user('k000'), 10, ada(1)).put(user('k001'), 20, ada(2)),
      'duplicate',
    ],
    [
      'HF_NOT_UNIQUE for a row that the request overwrites',
      new Script()
        .put(user('k000'), 10, ada(1))
        .write({ success: [putStep(user('k001'), ada(2)), putStep(user('k000'), 3)] }, notUnique('k000')),
      'false-conflict',
    ],
  ])('%s', (_, script, invariant) => expect(script.violated()).toContain(invariant));
});

describe('a put that keeps the expiry', () => {
  /** The put is sent one second after the first, and is followed by reads for four seconds. */
  function readLater(firstTtlMs: number, answer: number): readonly string[] {
    const outcome = { status: 'decided', revision: 20, results: [{ revision: 20 }] } as const;
    const script = new Script()
      .put(A, 10, document(1), firstTtlMs)
      .stored(A, 20, document(2))
      .write({ success: [{ ...A, op: 'put', value: document(2), keepTtl: true }] }, outcome);
    for (let i = 0; i < 3; i++) script.head(B, 0);
    return script.head(A, answer).violated();
  }

  it('may have kept it or not, if the row may have expired just before', () => {
    expect(readLater(1_500, 20)).toEqual([]);
    expect(readLater(1_500, 0)).toEqual([]);
  });

  it('must have kept it otherwise', () => {
    expect(readLater(3_000, 20)).not.toEqual([]);
    expect(readLater(3_000, 0)).toEqual([]);
  });
});
