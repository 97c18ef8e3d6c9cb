import { type KeyspaceId, Prng, utf8 } from '@holdfast/io';
import type { Operation, Transport } from '@holdfast/transport';
import { OpKind } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { IdempotentWrites } from './idempotent-writes.ts';

const seen: Operation[] = [];
const transport = {
  deadlineMs: 5000,
  submit: (operation: Operation) => void seen.push(operation),
} as unknown as Transport;
const writes = new IdempotentWrites(transport, new Prng(1));
const submitted = (operation: Partial<Operation>): Operation => {
  const sink = { done: () => undefined, failed: () => undefined };
  writes.submit({ kind: OpKind.put, keyspace: 'users', key: utf8('a'), ...operation } as Operation, sink, 0);
  return seen.at(-1)!;
};

it('gives every kind of write a key of its own, and leaves those of callers alone', () => {
  const kinds = [OpKind.put, OpKind.delete, OpKind.increment, OpKind.deleteRange];
  const names = kinds.map((kind) => submitted({ kind }).idempotencyKey);
  expect(new Set(names.map(String)).size).toBe(kinds.length);
  expect(names.every((name) => name !== undefined && name.length > 22)).toBe(true);
  const own = utf8('order-7');
  expect(submitted({ idempotencyKey: own })).toMatchObject({ idempotencyKey: own });
  expect(submitted({ idempotencyKey: own }).idempotencyScope).toBeUndefined();
});

it('has a key remembered for minutes only when the call is over by then', () => {
  expect(submitted({}).idempotencyScope).toBe('call');
  expect(submitted({ deadlineMs: 120_000 }).idempotencyScope).toBe('call');
  expect(submitted({ deadlineMs: 120_001 }).idempotencyScope).toBe('long-call');
});

it('leaves alone what changes nothing, and what cannot carry a key', () => {
  expect(submitted({ kind: OpKind.get }).idempotencyKey).toBeUndefined();
  expect(submitted({ kind: OpKind.lookup, keyspace: 0 as KeyspaceId }).idempotencyKey).toBeUndefined();
  const transaction = (kind: typeof OpKind.get | typeof OpKind.put): Operation =>
    submitted({
      kind: OpKind.transaction,
      transaction: { checks: [], success: [], failure: [{ kind, key: utf8('a') }] },
    });
  expect(transaction(OpKind.get).idempotencyKey).toBeUndefined();
  expect(transaction(OpKind.put).idempotencyKey).toBeDefined();
});
