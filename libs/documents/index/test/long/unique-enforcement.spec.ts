import { serialize } from 'node:v8';
import { type IndexInfo, json, type Keyspace } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { EMPTY_BYTES, type KeyspaceId, utf8 } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { findLeader } from '@holdfast/sim/testing/range-leader';
import { type HoldfastError, OpKind, V8_TYPE } from '@holdfast/wire';
import { beforeEach, describe, expect, it } from 'vitest';

interface User {
  readonly mail?: string;
  readonly tags?: readonly number[];
}

let cluster: SimulatedCluster;
let client: DirectClient;
let users: Keyspace<User>;
beforeEach(async () => {
  cluster = new SimulatedCluster().startAll();
  client = cluster.connect(0);
  users = client.keyspace('default', json<User>());
  await create('mail');
  await built('mail');
  await cluster.settle(client.indexes.settle());
  await cluster.settle(users.set('ann', { mail: 'a@x' }));
});

const create = (field: string): Promise<IndexInfo> =>
  cluster.settle(client.indexes.create('default', field, [field], { unique: true }));

async function built(name: string): Promise<IndexInfo> {
  for (;;) {
    const info = await cluster.settle(client.indexes.describe('default', name));
    if (info.state !== 'building') return info;
    await cluster.pass(20);
  }
}

/** The keyspace with the claims of an index. */
function claimsOf(index: string): KeyspaceId {
  const { indexes } = findLeader(cluster, 'ann').replica.descriptor;
  return indexes.find(({ name }) => name === index)!.claims as KeyspaceId;
}

const codeOf = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => 'ok',
    (error: HoldfastError) => error.code,
  );
const outcome = (work: Promise<unknown>): Promise<string> => cluster.settle(codeOf(work));

describe('a unique index', () => {
  it('rejects a Deno KV value that may have its field but is not JSON, and is not built over one', async () => {
    const put = (value: unknown): Promise<string> =>
      outcome(
        client.execute({
          kind: OpKind.put,
          keyspace: 'default',
          key: utf8('bob'),
          value: serialize(value),
          contentType: V8_TYPE,
        }),
      );
    expect(await put({ mail: 'a@x', since: new Date(0) })).toBe('HF_VALUE_NOT_INDEXABLE');
    expect(await put({ 'größe€': 1, since: new Date(0) })).toBe('ok');
    await cluster.settle(client.indexes.create('default', 'size', ['"größe€"'], { unique: true }));
    const { state, reason } = await built('size');
    expect([state, reason]).toEqual(['failed', expect.stringContaining('"bob" is a Deno KV value')]);
  });

  it('stays in force when its rebuild fails', async () => {
    // Without its claim, the index misses one duplicate, which the rebuild finds.
    const lose = { kind: OpKind.deleteRange, keyspace: claimsOf('mail'), key: EMPTY_BYTES };
    await cluster.settle(client.execute(lose));
    await cluster.settle(users.set('bob', { mail: 'a@x' }));
    await cluster.settle(users.set('cy', { mail: 'c@x' }));
    await cluster.settle(client.indexes.rebuild('default', 'mail'));
    expect((await built('mail')).state).toBe('failed');
    await cluster.settle(client.indexes.settle());
    await cluster.pass(1000);
    expect(await outcome(users.set('zoe', { mail: 'c@x' }))).toBe('HF_NOT_UNIQUE');
    const { state, reason } = await built('mail');
    expect(state).toBe('ready');
    expect(reason).toMatch(/^the last rebuild failed: rows with equal values/);
    await cluster.settle(users.delete('bob'));
    await cluster.settle(client.indexes.rebuild('default', 'mail'));
    expect(await built('mail')).not.toHaveProperty('reason');
  });

  it('is rebuilt although a row has too many values for another one', async () => {
    await cluster.settle(users.set('bob', { tags: Array.from({ length: 101 }, (_, i) => i) }));
    const rebuilding = client.indexes.rebuild('default', 'mail');
    await create('tags');
    await cluster.settle(rebuilding);
    expect((await built('tags')).state).toBe('failed');
    const { state, reason } = await built('mail');
    expect({ state, reason }).toEqual({ state: 'ready', reason: undefined });
  });

  it('stays in force while the claims of another one are removed', async () => {
    await create('tags');
    await built('tags');
    // The keyspace of the claims is closed before the ranges have dropped the index.
    const keyspace = claimsOf('tags');
    await cluster.settle(client.execute({ kind: OpKind.dropKeyspace, keyspace, key: EMPTY_BYTES }));
    for (const key of ['bob', 'zoe']) {
      expect(await outcome(users.set(key, { mail: 'a@x', tags: [1] }))).toBe('HF_NOT_UNIQUE');
      expect(await outcome(users.set(key, { mail: key, tags: [1] }))).toBe('ok');
      expect(await outcome(users.set('eve', { mail: key }))).toBe('HF_NOT_UNIQUE');
    }
  });

  it('accepts concurrent transactions that each give two rows different values', async () => {
    const outcomes = Array.from({ length: 6 }, async (_, i) => {
      const own = cluster.connect(1 + i).keyspace('default', json<User>());
      const codes: string[] = [];
      for (let round = 0; round < 10; round++) {
        const [first, second] = (i + round) % 2 === 0 ? ['p', 'q'] : ['q', 'p'];
        const swap = own.atomic().set('bea', { mail: first }).set('ben', { mail: second });
        codes.push(await codeOf(swap.commit()));
      }
      return codes;
    });
    expect(new Set((await cluster.settle(Promise.all(outcomes))).flat())).toEqual(new Set(['ok']));
  });

  it('reports the failed condition of a write that has lost a race, not its value', async () => {
    for (let round = 0; round < 10; round++) {
      const outcomes = Array.from({ length: 6 }, async (_, i) => {
        for (let reads = 0; reads < i; reads++) await users.get('ann');
        const register = users.atomic().check(`b/${round}`, { exists: false }).set(`b/${round}`, {});
        return codeOf(register.set(`b/${round}/${i}`, { mail: `${round}@x` }).commit());
      });
      expect(new Set(await cluster.settle(Promise.all(outcomes)))).toEqual(new Set(['ok']));
    }
  });
});
