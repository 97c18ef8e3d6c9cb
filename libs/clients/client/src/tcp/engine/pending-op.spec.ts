import { utf8 } from '@holdfast/io';
import { OpKind } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { createOp } from '../../../testing/pending-op.ts';

it('sends again, after a lost connection, a transaction that only reads', () => {
  const key = utf8('k');
  const idempotent = (kind: typeof OpKind.get | typeof OpKind.put): boolean => {
    const transaction = { checks: [], success: [{ kind, key }], failure: [] };
    const op = createOp({ kind: OpKind.transaction, keyspace: 'default', key, transaction });
    return op.idempotent;
  };
  expect([idempotent(OpKind.get), idempotent(OpKind.put)]).toEqual([true, false]);
});
