import { REPLICA_PLACES } from '@holdfast/catalog';
import { type KeyspaceId, nodeId, utf8 } from '@holdfast/io';
import {
  addToCounter,
  changeSet,
  COUNTER_MAX,
  sumCounter,
  type DottedValues,
  NO_VALUES,
} from '@holdfast/leaderless';
import { Tree, WriteBatch } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import { Condition, OpKind, type ScanRowsBuilder } from '@holdfast/wire';
import { expect, it } from 'vitest';
import type { StoredValue } from '../../base/stored-value.ts';
import type { DataCall } from '../../base/peers/data-call.ts';
import { dataKey } from '../../base/tree-keys.ts';
import { ClientOperations } from './client-operations.ts';
import type { StateChange } from './keyspace-versions.ts';
import { type KeyVersion, NO_VERSION } from './key-version.ts';
import { VERSION_RULES, versionOfState } from './merged-state.ts';

/** Increments a counter with this state. @returns its value afterwards, and how the increment was rejected */
function increment(state: DottedValues, delta: number, isComplete = true): readonly unknown[] {
  let after = state;
  const refusals: string[] = [];
  const reader = {
    kind: () => OpKind.increment,
    key: () => utf8('page'),
    endKey: () => new Uint8Array(0),
    delta: () => delta,
    condition: () => Condition.none,
    idempotencyLength: () => 0,
    level: () => 0,
    revision: () => 0,
    afterRevision: () => 0,
    beforeRevision: () => 0,
    ttlMs: () => 0,
  };
  const call = { reader, refuse: (_op: number, code: string) => refusals.push(code) };
  const context = {
    self: { nodeId: nodeId(1) },
    settings: {},
    time: { isSettled: true, nowMs: () => 1, computeExpiry: (ttlMs: number) => ttlMs && 1 + ttlMs },
  };
  const parts = {
    diskSpace: { isShort: false, admitsLeaderlessDeletion: () => true },
    tree: { tree: { writable: () => undefined } },
    stamps: { next: () => 5 * REPLICA_PLACES },
    writes: { change: (_keyspace: unknown, { apply }: StateChange) => (after = apply(state)) },
  };
  const replicas = [{ node: nodeId(1), place: 0 }];
  const replication = { mode: 'leaderless', factor: 1, write: 1, read: 1, placesGiven: 1, replicas } as const;
  const versions = { values: 'counter', merges: true, isComplete, horizon: 0 };
  new ClientOperations(context as never, parts as never).execute(call as unknown as DataCall, 0, {
    id: 2 as KeyspaceId,
    replication,
    versions: versions as never,
  });
  return [sumCounter(after), ...refusals];
}

it('an increment beyond the range of counters is rejected, and the counter stays', () => {
  const full = addToCounter(NO_VALUES, REPLICA_PLACES, COUNTER_MAX, REPLICA_PLACES)!;
  expect(increment(NO_VALUES, COUNTER_MAX)).toEqual([COUNTER_MAX]);
  expect(increment(full, 1)).toEqual([COUNTER_MAX, 'HF_VALUE_NOT_INTEGER']);
  expect(increment(NO_VALUES, -Number.MAX_SAFE_INTEGER)).toEqual([0, 'HF_VALUE_NOT_INTEGER']);
  expect(increment(full, -1)).toEqual([COUNTER_MAX - 1]);
});

it('a replica changes counters only when it has everything that the others had', () => {
  expect(increment(NO_VALUES, 1, false)).toEqual([0, 'HF_REPLICA_BEHIND']);
});

it('a read after a deletion asks no other replica when all have had the deletion', () => {
  const steps: string[] = [];
  const reader = {
    kind: () => OpKind.get,
    key: () => utf8('k'),
    revision: () => 0,
    level: () => 0,
    minRevision: 7,
    pinned: () => false,
  };
  const call = { reader, takesAnswer: () => true, absent: () => steps.push('absent') };
  const context = {
    self: { nodeId: nodeId(1) },
    settings: {},
    time: { isSettled: true, nowMs: () => 1, computeExpiry: (ttlMs: number) => ttlMs && 1 + ttlMs },
  };
  const operations = new ClientOperations(
    context as never,
    { reads: { add: () => steps.push('others') } } as never,
  );
  const replication = { factor: 3, write: 1, read: 1, replicas: [] };
  for (const horizon of [6, 7]) {
    const rule = VERSION_RULES.latest;
    const versions = { values: 'latest', isComplete: true, horizon, rule, get: () => NO_VERSION };
    operations.execute(call as never, 0, { id: 2, replication, versions } as never);
  }
  expect(steps).toEqual(['others', 'absent']);
});

/** A set of 2000 elements, whose JSON has more than 10,000 bytes. */
function largeSet(): KeyVersion {
  const added = Array.from({ length: 2000 }, (_, i) => utf8(String(i)));
  const revisions = added.map((_, i) => (i + 1) * REPLICA_PLACES);
  const state = changeSet(NO_VALUES, { removed: [], added }, revisions, REPLICA_PLACES);
  return versionOfState(state, 'set');
}

/** Reads a large set a hundred times in one call. @returns what is answered at once */
function readSet(kind: OpKind): readonly StoredValue[] {
  const own = largeSet();
  const answers: StoredValue[] = [];
  const call = {
    reader: {
      kind: () => kind,
      key: () => utf8('k'),
      revision: () => 0,
      level: () => 0,
      minRevision: 0,
      pinned: () => false,
    },
    port: { bytesQueued: 0, open: true },
    takesAnswer: () => true,
    awaits: () => undefined,
    found: (_op: number, _revision: number, value: StoredValue) => answers.push(value),
  };
  const context = { clock: { schedule: () => undefined }, settings: {}, time: { nowMs: () => 1 } };
  const operations = new ClientOperations(context as never, {} as never);
  const replication = { factor: 1, write: 1, read: 1, replicas: [] };
  const rule = VERSION_RULES.set;
  const versions = { values: 'set', isComplete: true, horizon: 0, rule, get: () => own };
  for (let op = 0; op < 100; op++)
    operations.execute(call as never, op, { id: 2, replication, versions } as never);
  return answers;
}

it('large sets are read in turns, and their revisions at once', () => {
  expect(readSet(OpKind.get).length).toBeLessThan(20);
  const heads = readSet(OpKind.getRevision);
  expect(heads).toHaveLength(100);
  expect(heads[0]).toEqual({ contentType: utf8('application/json'), value: utf8(''), expiresAtMs: 0 });
});

it('a page has few large sets', async () => {
  const tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: 'tree' });
  const { stored, revision } = largeSet();
  const batch = new WriteBatch();
  for (let i = 0; i < 100; i++) batch.put(dataKey(2, utf8(`set ${i}`)), revision, stored);
  tree.apply(batch);
  const answered = Promise.withResolvers<number>();
  const [zero, no, empty] = [() => 0, () => false, () => utf8('')];
  const reader = {
    kind: () => OpKind.scan,
    keyspaceId: () => 2,
    key: empty,
    endKey: empty,
    revision: zero,
    level: zero,
    limit: zero,
    limitBytes: zero,
    reverse: no,
    keysOnly: no,
    segment: () => undefined,
    countOnly: no,
  };
  const call = {
    reader,
    takesAnswer: () => true,
    awaits: () => undefined,
    rows: (_op: number, { count }: ScanRowsBuilder) => answered.resolve(count),
    onException: (_op: number, _step: string, error: unknown) => answered.reject(error),
  };
  const operations = new ClientOperations(
    { clock: {}, time: { nowMs: () => 1 } } as never,
    { tree: { tree } } as never,
  );
  const span = { start: dataKey(2, utf8('')), end: dataKey(3, utf8('')) };
  operations.execute(call as never, 0, { versions: { values: 'set', isComplete: true, span } } as never);
  const count = await answered.promise;
  expect(count).toBeGreaterThan(10);
  expect(count).toBeLessThan(50);
  await tree.close();
});
