import { serialize } from 'node:v8';
import { type IndexInfo, json, type Keyspace } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { EMPTY_BYTES, type KeyspaceId, utf8 } from '@holdfast/io';
import { type HoldfastError, OpKind, V8_TYPE } from '@holdfast/wire';
import { beforeEach, describe, expect, it } from 'vitest';
import { CalmCluster } from '../../testing/calm-cluster.ts';
import { findLeader } from '../../testing/range-leader.ts';

interface User {
  readonly mail?: string;
  readonly tags?: readonly number[];
}

let calm: CalmCluster;
let client: DirectClient;
let users: Keyspace<User>;
beforeEach(async () => {
  calm = new CalmCluster().start();
  client = calm.connect(0);
  users = client.keyspace('default', json<User>());
  await create('mail');
  await built('mail');
  await calm.within(client.indexes.settle());
  await calm.within(users.set('ann', { mail: 'a@x' }));
});

const create = (field: string): Promise<IndexInfo> =>
  calm.within(client.indexes.create('default', field, [field], { unique: true }));

async function built(name: string): Promise<IndexInfo> {
  for (;;) {
    const info = await calm.within(client.indexes.describe('default', name));
    if (info.state !== 'building') return info;
    await calm.pass(20);
  }
}

/** The keyspace with the claims of an index. */
function claimsOf(index: string): KeyspaceId {
  const { indexes } = findLeader(calm.cluster, 'ann').replica.descriptor;
  return indexes.find(({ name }) => name === index)!.claims as KeyspaceId;
}

const codeOf = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => 'ok',
    (error: HoldfastError) => error.code,
  );
const outcome = (work: Promise<unknown>): Promise<string> => calm.within(codeOf(work));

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
    await calm.within(client.indexes.create('default', 'size', ['"größe€"'], { unique: true }));
    const { state, reason } = await built('size');
    expect([state, reason]).toEqual(['failed', expect.stringContaining('"bob" is a Deno KV value')]);
  });

  it('stays in force when its rebuild fails', async () => {
    // Without its claim, the index misses one duplicate, which the rebuild finds.
    const lose = { kind: OpKind.deleteRange, keyspace: claimsOf('mail'), key: EMPTY_BYTES };
    await calm.within(client.execute(lose));
    await calm.within(users.set('bob', { mail: 'a@x' }));
    await calm.within(users.set('cy', { mail: 'c@x' }));
    await calm.within(client.indexes.rebuild('default', 'mail'));
    expect((await built('mail')).state).toBe('failed');
    await calm.within(client.indexes.settle());
    await calm.pass(1000);
    expect(await outcome(users.set('zoe', { mail: 'c@x' }))).toBe('HF_NOT_UNIQUE');
    const { state, reason } = await built('mail');
    expect(state).toBe('ready');
    expect(reason).toMatch(/^the last rebuild failed: rows with equal values/);
    await calm.within(users.delete('bob'));
    await calm.within(client.indexes.rebuild('default', 'mail'));
    expect(await built('mail')).not.toHaveProperty('reason');
  });

  it('is rebuilt although a row has too many values for another one', async () => {
    await calm.within(users.set('bob', { tags: Array.from({ length: 101 }, (_, i) => i) }));
    const rebuilding = client.indexes.rebuild('default', 'mail');
    await create('tags');
    await calm.within(rebuilding);
    expect((await built('tags')).state).toBe('failed');
    const { state, reason } = await built('mail');
    expect({ state, reason }).toEqual({ state: 'ready', reason: undefined });
  });

  it('stays in force while the claims of another one are removed', async () => {
    await create('tags');
    await built('tags');
    // The keyspace of the claims is closed before the ranges have dropped the index.
    const keyspace = claimsOf('tags');
    await calm.within(client.execute({ kind: OpKind.dropKeyspace, keyspace, key: EMPTY_BYTES }));
    for (const key of ['bob', 'zoe']) {
      expect(await outcome(users.set(key, { mail: 'a@x', tags: [1] }))).toBe('HF_NOT_UNIQUE');
      expect(await outcome(users.set(key, { mail: key, tags: [1] }))).toBe('ok');
      expect(await outcome(users.set('eve', { mail: key }))).toBe('HF_NOT_UNIQUE');
    }
  });

  it('accepts concurrent transactions that each give two rows different values', async () => {
    const outcomes = Array.from({ length: 6 }, async (_, i) => {
      const own = calm.connect(1 + i).keyspace('default', json<User>());
      const codes: string[] = [];
      for (let round = 0; round < 10; round++) {
        const [first, second] = (i + round) % 2 === 0 ? ['p', 'q'] : ['q', 'p'];
        const swap = own.atomic().set('bea', { mail: first }).set('ben', { mail: second });
        codes.push(await codeOf(swap.commit()));
      }
      return codes;
    });
    expect(new Set((await calm.within(Promise.all(outcomes))).flat())).toEqual(new Set(['ok']));
  });

  it('reports the failed condition of a write that has lost a race, not its value', async () => {
    for (let round = 0; round < 10; round++) {
      const outcomes = Array.from({ length: 6 }, async (_, i) => {
        for (let reads = 0; reads < i; reads++) await users.get('ann');
        const register = users.atomic().check(`b/${round}`, { exists: false }).set(`b/${round}`, {});
        return codeOf(register.set(`b/${round}/${i}`, { mail: `${round}@x` }).commit());
      });
      expect(new Set(await calm.within(Promise.all(outcomes)))).toEqual(new Set(['ok']));
    }
  });
});
