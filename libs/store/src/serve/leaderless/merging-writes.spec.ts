import { REPLICA_PLACES } from '@holdfast/catalog';
import { type KeyspaceId, utf8 } from '@holdfast/io';
import { CHANGED_ELEMENTS_MAX, encodeSetChange, OpKind, REVISIONS_PER_MS } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { MergingWrites } from './merging-writes.ts';

it('elements are not added faster than the clock has revisions for them', () => {
  let nowMs = 0;
  let added = 0;
  const refusals: string[] = [];
  const context = { clock: { monotonicMs: () => nowMs }, time: { nowMs: () => nowMs }, settings: {} };
  const writes = { change: () => undefined };
  const merging = new MergingWrites(context as never, writes, {} as never);
  const add = Array.from({ length: CHANGED_ELEMENTS_MAX }, (_, i) => String(i));
  const value = encodeSetChange({ add });
  const reader = {
    kind: () => OpKind.changeSet,
    key: () => utf8('k'),
    value: () => value,
    revision: () => 0,
    afterRevision: () => 0,
  };
  const call = { reader, refuse: (_op: number, code: string) => refusals.push(code) };
  const keyspace = { id: 2 as KeyspaceId, replication: {}, versions: { isComplete: true, horizon: 0 } };
  const accepting = {
    needed: 1,
    stamp: (count: number) => Array.from({ length: count }, () => ++added),
    stored: () => value,
  };
  const changeAll = (): void => {
    while (refusals.length === 0) merging.execute(call as never, 0, keyspace as never, accepting);
    refusals.length = 0;
  };
  changeAll();
  const perSecond = (1000 * REVISIONS_PER_MS) / REPLICA_PLACES;
  expect(added).toBe(perSecond);
  nowMs += 500;
  changeAll();
  expect(added).toBe(1.5 * perSecond);
});
