import { EMPTY_BYTES, type KeyspaceId, type NodeId, type RangeId, utf8 } from '@holdfast/io';
import type { OperationWithout, RequestedStep } from '@holdfast/transport';
import { Consistency, OpKind } from '@holdfast/wire';
import { beforeEach, describe, expect, it } from 'vitest';
import { createOp } from '../../../testing/pending-op.ts';
import type { RangeMapContent } from './range-map.ts';
import { Router } from './router.ts';

const COUNT = new Uint8Array(8);

describe('the limits of a keyspace', () => {
  const router = new Router();
  beforeEach(() => {
    const keyspace = { defaultTtlMs: 0, keyBytesMax: 3, valueBytesMax: 4 };
    const everywhere = {
      start: EMPTY_BYTES,
      end: EMPTY_BYTES,
      replicas: [],
      leaderHint: 0,
      generation: 1,
    } as const;
    router.install({
      generation: 1,
      nodes: [],
      ranges: [{ rangeId: 1 as RangeId, ...everywhere }],
      keyspaces: [
        { keyspaceId: 7 as KeyspaceId, name: 'small', ...keyspace },
        { keyspaceId: 8 as KeyspaceId, name: 'large', ...keyspace, keyBytesMax: 0, valueBytesMax: 0 },
      ],
    });
  });

  const resolve = (
    operation: OperationWithout<'keyspace'>,
    keyspace: string | KeyspaceId = 'small',
  ): string | undefined => {
    const op = createOp({ keyspace, ...operation });
    const miss = router.resolve(op);
    return typeof miss === 'object' ? miss.code : miss;
  };
  const steps = (...success: readonly RequestedStep[]): OperationWithout<'keyspace'> => ({
    kind: OpKind.transaction,
    key: utf8('key'),
    transaction: { checks: [], success, failure: [] },
  });

  it('are for what is written', () => {
    expect(resolve({ kind: OpKind.put, key: utf8('key'), value: utf8('four') })).toBeUndefined();
    expect(resolve({ kind: OpKind.put, key: utf8('long'), value: utf8('four') })).toBe('HF_KEY_TOO_LARGE');
    expect(resolve({ kind: OpKind.put, key: utf8('key'), value: utf8('fives') })).toBe('HF_VALUE_TOO_LARGE');
    expect(resolve({ kind: OpKind.increment, key: utf8('long'), value: COUNT })).toBe('HF_KEY_TOO_LARGE');
  });

  it('let longer keys be read and removed, and counters count', () => {
    expect(resolve({ kind: OpKind.get, key: utf8('long') })).toBeUndefined();
    expect(resolve({ kind: OpKind.delete, key: utf8('long') })).toBeUndefined();
    expect(resolve({ kind: OpKind.deleteRange, key: utf8('long') })).toBeUndefined();
    expect(resolve({ kind: OpKind.increment, key: utf8('key'), value: COUNT })).toBeUndefined();
  });

  it('hold for a keyspace that is named by its id', () => {
    const put = { kind: OpKind.put, key: utf8('long') };
    expect(resolve(put, 7 as KeyspaceId)).toBe('HF_KEY_TOO_LARGE');
    expect(resolve(put, 8 as KeyspaceId)).toBeUndefined();
    expect(resolve(put, 0 as KeyspaceId)).toBeUndefined();
    expect(resolve(steps({ ...put, keyspace: 7 as KeyspaceId }), 8 as KeyspaceId)).toBe('HF_KEY_TOO_LARGE');
  });

  it('hold for each step of a transaction', () => {
    const value = utf8('fives');
    expect(resolve(steps({ kind: OpKind.put, key: utf8('key'), value }))).toBe('HF_VALUE_TOO_LARGE');
    expect(resolve(steps({ kind: OpKind.put, key: utf8('long') }))).toBe('HF_KEY_TOO_LARGE');
    expect(resolve(steps({ kind: OpKind.delete, key: utf8('long') }))).toBeUndefined();
    const elsewhere = { kind: OpKind.put, key: utf8('long'), value, keyspace: 'large' };
    expect(resolve(steps(elsewhere))).toBeUndefined();
    expect(resolve(steps({ ...elsewhere, keyspace: 'small' }), 'large')).toBe('HF_KEY_TOO_LARGE');
  });
});

it('finds the next keyspace of the same name when a leaderless one has been deleted', () => {
  const router = new Router();
  const install = (id: number, replicas?: readonly NodeId[]): void => {
    const bounds = { start: EMPTY_BYTES, end: EMPTY_BYTES };
    const settings = { defaultTtlMs: 0, keyBytesMax: 0, valueBytesMax: 0 };
    router.install({
      generation: id,
      nodes: [],
      ranges: [{ rangeId: 1 as RangeId, ...bounds, replicas: [], leaderHint: 0, generation: 1 }],
      keyspaces: [
        { keyspaceId: id as KeyspaceId, name: 'carts', ...settings, ...(replicas && { replicas }) },
      ],
    });
  };
  install(7, [1 as NodeId]);
  const op = createOp({ kind: OpKind.get, keyspace: 'carts', key: utf8('k') });
  expect([router.resolve(op), op.needsNoLeader]).toEqual([undefined, true]);
  install(8);
  expect([router.resolve(op), op.needsNoLeader]).toEqual([undefined, false]);
  expect([op.keyspace, op.consistency]).toEqual([8, Consistency.strong]);
});

it('requests a newer map when any step of a transaction names an unknown keyspace', () => {
  const router = new Router();
  const settings = { defaultTtlMs: 0, keyBytesMax: 0, valueBytesMax: 0 };
  const bounds = { start: EMPTY_BYTES, end: EMPTY_BYTES };
  const install = (...keyspaces: RangeMapContent['keyspaces']): void => {
    const range = { rangeId: 1 as RangeId, ...bounds, replicas: [], leaderHint: 0 as const, generation: 1 };
    router.install({ generation: keyspaces.length, nodes: [], ranges: [range], keyspaces });
  };
  const known = { keyspaceId: 7 as KeyspaceId, name: 'users', ...settings };
  install(known);
  const put = { kind: OpKind.put, key: utf8('k'), keyspace: 8 as KeyspaceId };
  const transaction = { checks: [], success: [put], failure: [] };
  const op = createOp({ kind: OpKind.transaction, keyspace: 7 as KeyspaceId, key: utf8('k'), transaction });
  expect(router.resolve(op)).toBe('keyspace-id');
  install(known, { keyspaceId: 8 as KeyspaceId, name: 'carts', ...settings, replicas: [1 as NodeId] });
  expect(router.resolve(op)).toBe('HF_UNSUPPORTED');
});
