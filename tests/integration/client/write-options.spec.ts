/** Single calls, batches and transactions encode their options separately, and each transport does so again. */
import type { Client, Keyspace } from '@holdfast/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WAYS } from '../../framework/gateway-cluster.ts';
import { sharedProcess } from '../../framework/launched-cluster.ts';

const HOUR_MS = 3_600_000;

describe.each(WAYS)('over %s', (way) => {
  let db: Client;
  let keys: Keyspace<unknown>;
  beforeAll(async () => {
    db = await (await sharedProcess()).connect(way);
    keys = db.keyspace('default');
  });
  afterAll(() => db.close());

  /** With a second write, because the client sends a batch of one as a single call. */
  const batch = () => db.batch().set(keys, 'other', 0);
  const ttl = { ttlMs: HOUR_MS };
  const created = { ...ttl, create: true };

  it.each<[string, (key: string) => Promise<unknown>]>([
    ['a set', (key) => keys.set(key, 1, ttl)],
    ['an increment', (key) => keys.increment(key, 1, ttl)],
    ['an update', (key) => keys.update(key, { n: 1 }, created)],
    ['a set in a batch', (key) => batch().set(keys, key, 1, ttl).send()],
    ['an increment in a batch', (key) => batch().increment(keys, key, 1, ttl).send()],
    ['an update in a batch', (key) => batch().update(keys, key, { n: 1 }, created).send()],
    ['a set in a transaction', (key) => keys.atomic().set(key, 1, ttl).commit()],
    ['an increment in a transaction', (key) => keys.atomic().increment(key, 1, ttl).commit()],
    ['an update in a transaction', (key) => keys.atomic().update(key, { n: 1 }, created).commit()],
  ])('%s has its time to live', async (key, write) => {
    await write(key);
    expect((((await keys.get(key))?.expiresAtMs ?? 0) - Date.now()) / HOUR_MS).toBeCloseTo(1, 1);
  });

  it.each<[string, (key: string, ifRevision: number) => Promise<unknown>]>([
    ['a set', (key, ifRevision) => keys.compareAndSet(key, 2, { ifRevision })],
    ['a deletion', (key, ifRevision) => keys.delete(key, { ifRevision })],
    ['an update', (key, ifRevision) => keys.update(key, { n: 2 }, { ifRevision })],
    ['a set in a batch', (key, ifRevision) => batch().compareAndSet(keys, key, 2, { ifRevision }).send()],
    ['a deletion in a batch', (key, ifRevision) => batch().delete(keys, key, { ifRevision }).send()],
    ['an update in a batch', (key, ifRevision) => batch().update(keys, key, { n: 2 }, { ifRevision }).send()],
  ])('%s is applied only at its revision', async (key, write) => {
    const { revision } = await keys.set(key, { n: 1 });
    await Promise.allSettled([write(key, revision - 1)]);
    expect((await keys.get(key))?.revision).toBe(revision);
    await write(key, revision);
    expect((await keys.get(key))?.revision).not.toBe(revision);
  });
});
