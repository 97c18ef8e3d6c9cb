import { Caller, CallerKeyspaces, type Role, TENANT_RETENTION_MS_MAX, toGrant } from '@holdfast/access';
import { expect, it } from 'vitest';
import { createServices } from '../../../test/create-app.ts';

const addSizes = async (all: readonly object[]) =>
  all.map((info) => ({ ...info, size: { rows: 3, bytes: 40 } }));

function bind(keyspaces: object, role: Role, keyspace: string, prefix = ''): CallerKeyspaces {
  const caller = new Caller({
    id: 'a',
    tenant: 'a',
    grants: [toGrant({ role, keyspace, prefix })],
    limits: {},
  });
  return new CallerKeyspaces(createServices({ keyspaces, keyspaceAdmin: { addSizes } }), caller);
}

it('shows the replicas of a keyspace only to callers that may read all its keys', async () => {
  const keyspaces = { describe: async () => ({ name: 'carts', id: 7 }), replicas: async () => [] };
  expect(await bind(keyspaces, 'read', 'carts').replicas('carts')).toEqual([]);
  await expect(bind(keyspaces, 'read', 'carts', 'acme/').replicas('carts')).rejects.toMatchObject({
    code: 'HF_FORBIDDEN',
  });
});

it.each([
  ['read', 'carts', '', 3],
  ['admin', '*', '', 3],
  ['read', 'carts', 'acme/', undefined],
  ['monitor', '*', '', undefined],
] as const)(
  'shows the role %s for %s with the prefix "%s" this number of rows: %s',
  async (role, keyspace, prefix, rows) => {
    const info = { name: 'carts', id: 7 };
    const keyspaces = bind({ describe: async () => info, list: async () => [info] }, role, keyspace, prefix);
    const found = [
      ...(await keyspaces.list({ sizes: true })),
      await keyspaces.describe('carts', { sizes: true }),
    ];
    expect(found.map(({ size }) => size?.rows)).toEqual([rows, rows]);
  },
);

it.each([
  ['carts', 0, TENANT_RETENTION_MS_MAX, 'updated'],
  ['carts', 0, TENANT_RETENTION_MS_MAX + 1, 'HF_FORBIDDEN'],
  ['carts', 900_000, 800_000, 'updated'],
  ['carts', 900_000, 900_001, 'HF_FORBIDDEN'],
  ['*', 0, 900_001, 'updated'],
])(
  'the administrator of %s changes the retention from %i to %i: %s',
  async (keyspace, retentionMs, wanted, result) => {
    const info = { name: 'carts', id: 7, replication: 'raft', retentionMs };
    const keyspaces = bind({ describe: async () => info, update: async () => info }, 'admin', keyspace);
    expect(
      await keyspaces.update('carts', { retentionMs: wanted }).then(
        () => 'updated',
        ({ code }: { code: string }) => code,
      ),
    ).toBe(result);
  },
);
