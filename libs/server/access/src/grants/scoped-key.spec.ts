import { keyspaceId } from '@holdfast/io';
import { expect, it } from 'vitest';
import { type Grant, toGrant } from './principal.ts';
import { listRightsFor } from './scoped-key.ts';

const grant = (keyspace: string, prefix = ''): Grant => toGrant({ role: 'write', keyspace, prefix });
const listRights = (...grants: Grant[]): unknown =>
  listRightsFor(grants, ['SELECT 1', 'DELETE FROM "Stock"']);

it('keeps the rights of statements through a restore, and the deletion of another keyspace', () => {
  const [before, after] = [1, 2].map((id) => ({ ...grant('Stock'), keyspaceId: keyspaceId(id) }));
  expect(listRights(before, grant('orders'))).toEqual(listRights(after));
});

it('distinguishes the rights that can change the results of statements', () => {
  const variants = [[], [grant('Stock')], [grant('Stock', 'a')], [grant('St*')], [grant('*')]];
  expect(new Set(variants.map((grants) => JSON.stringify(listRights(...grants)))).size).toBe(variants.length);
});
