import { digestToken } from '@holdfast/http';
import { keyspaceId } from '@holdfast/io';
import { expect, it } from 'vitest';
import { Caller } from './caller.ts';
import { toGrant } from './principal.ts';
import { RestoredKeyspaces } from './restored-keyspaces.ts';
import type { SystemRecord } from '../cluster/system-records.ts';

it('a grant follows its keyspace through restores, but not to a later keyspace of the same name', async () => {
  let [nowMs, json]: [number, object] = [0, { id: 5 }];
  const records = { get: async () => ({ json }) as SystemRecord };
  const grants = [toGrant({ role: 'write', keyspace: 'users', prefix: '', keyspaceId: keyspaceId(5) })];
  const caller = new Caller({ id: 'key', tenant: 'acme', grants, limits: {} });
  const source = new RestoredKeyspaces(records, { monotonicMs: () => nowMs }).following({
    find: () => caller,
  });
  const idWith = async (record: object): Promise<number | undefined> => {
    [nowMs, json] = [nowMs + 10_000, record];
    return (await source.find('token', digestToken('token')))?.principal.grants.at(0)?.keyspaceId;
  };
  expect(await idWith({ id: 5 })).toBe(5);
  expect(await idWith({ id: 8, origin: 5 })).toBe(8);
  expect(await idWith({ id: 9, origin: 5 })).toBe(9);
  // Deleted and created again, and then restored.
  expect(await idWith({ id: 10 })).toBeUndefined();
  expect(await idWith({ id: 11, origin: 10 })).toBeUndefined();
});

it('a grant that has ended does not hide the keys of another one', async () => {
  const records = { get: async () => ({ json: { id: 6 } }) as SystemRecord };
  const grants = [
    toGrant({ role: 'admin', keyspace: 'users', prefix: '', keyspaceId: keyspaceId(5) }),
    toGrant({ role: 'write', keyspace: 'users*', prefix: 'public/' }),
  ];
  const caller = new Caller({ id: 'key', tenant: 'acme', grants, limits: {} });
  const source = new RestoredKeyspaces(records, { monotonicMs: () => 0 }).following({ find: () => caller });
  const found = await source.find('token', digestToken('token'));
  expect(found?.grantedRows('read', 'users')).toMatchObject({
    keyspace: 'users',
    keys: [{ start: grants[1].start }],
  });
  // It keeps its budget.
  expect(await source.find('token', digestToken('token'))).toBe(found);
});
