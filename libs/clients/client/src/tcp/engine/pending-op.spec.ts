import { utf8 } from '@holdfast/io';
import { OpKind } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { PendingOp } from './pending-op.ts';

it('sends again, after a lost connection, a transaction that only reads', () => {
  const key = utf8('k');
  const idempotent = (kind: typeof OpKind.get | typeof OpKind.put): boolean => {
    const op = new PendingOp();
    const transaction = { checks: [], success: [{ kind, key }], failure: [] };
    const sink = { done: () => undefined, failed: () => undefined };
    op.begin({ kind: OpKind.transaction, keyspace: 'default', key, transaction }, sink, 0, 0);
    return op.idempotent;
  };
  expect([idempotent(OpKind.get), idempotent(OpKind.put)]).toEqual([true, false]);
});
