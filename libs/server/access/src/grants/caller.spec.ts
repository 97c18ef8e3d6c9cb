import { utf8 } from '@holdfast/io';
import { Condition, OpKind, SeenRowsBuilder } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import { Accounts } from '../usage/accounts.ts';
import { Caller } from './caller.ts';
import { toGrant } from './principal.ts';

const caller = new Caller({
  id: 'p',
  tenant: 't',
  limits: {},
  grants: [
    toGrant({ role: 'write', keyspace: 'users', prefix: 'acme/' }),
    toGrant({ role: 'read', keyspace: 'users', prefix: 'shared/' }),
  ],
});
const [mine, shared, foreign] = ['acme/1', 'shared/1', 'beta/1'].map(utf8);

describe('a transaction', () => {
  const check = (key: Uint8Array) => ({ key, condition: Condition.exists });
  const transact = (checked: Uint8Array, then: Uint8Array, otherwise: Uint8Array): unknown =>
    caller.permit({
      kind: OpKind.transaction,
      keyspace: 'users',
      key: mine,
      transaction: {
        checks: [check(mine), check(checked)],
        success: [
          { kind: OpKind.put, key: mine },
          { kind: OpKind.put, key: then },
        ],
        failure: [{ kind: OpKind.delete, key: otherwise }],
      },
    });

  const scan = (end: string, key = mine) => ({
    key,
    condition: Condition.sameRows,
    value: new SeenRowsBuilder().encode(utf8(end)),
  });

  it.each(['acme1', 'shared/2', ''])(
    'needs the right to read a checked interval up to its end: "%s"',
    (end) => {
      const transaction = { checks: [scan(end)], success: [], failure: [] };
      expect(() =>
        caller.permit({ kind: OpKind.transaction, keyspace: 'users', key: mine, transaction }),
      ).toThrow('HF_FORBIDDEN');
    },
  );

  it('reserves only the keys and intervals that its caller may write', () => {
    const checks = [check(mine), check(shared), scan('acme/9'), scan('shared/9', shared)];
    const { transaction } = caller.permit({
      kind: OpKind.transaction,
      keyspace: 'users',
      key: mine,
      transaction: { checks: checks.map((one) => ({ ...one, retryOf: 7 })), success: [], failure: [] },
    });
    expect(transaction.checks.map(({ retryOf }) => retryOf)).toEqual([7, undefined, 7, undefined]);
  });

  it('is granted when each of its parts is', () => {
    expect(() => transact(shared, mine, mine)).not.toThrow();
  });

  it.each([
    ['a check of a key of others', foreign, mine, mine],
    ['a write to them', mine, foreign, mine],
    ['a write to what may be read alone', mine, shared, mine],
    ['a write that may never happen', mine, mine, foreign],
  ])('is refused for %s', (_what, checked, then, otherwise) => {
    expect(() => transact(checked, then, otherwise)).toThrow(/HF_(FORBIDDEN|KEY_NOT_FOUND)/);
  });
});

it('a watch is counted when it is granted, and as nothing else', () => {
  const accounts = new Accounts({ wallMs: () => 0, monotonicMs: () => 0 });
  caller.countIn(accounts);
  const [start, end] = ['acme/', 'acme0'].map(utf8);
  caller.permitWatch('users', start, end);
  expect(() => caller.permitWatch('users', start, foreign)).toThrow('HF_FORBIDDEN');
  expect(accounts.getUsage('t').counts()).toMatchObject({ watches: 1, scans: 0 });
});
