import { Caller, toGrant } from '@holdfast/access';
import type { Keyspaces } from '@holdfast/client';
import type { FastifyRequest } from 'fastify';
import { expect, it } from 'vitest';
import { KeyspaceController, TENANT_RETENTION_MS_MAX } from './keyspace-controller.ts';

it('shows the replicas of a keyspace only to callers that may read all its keys', async () => {
  const keyspaces = { describe: async () => ({ name: 'carts', id: 7 }), replicas: async () => [] };
  const purger = { wake: () => undefined };
  const controller = new KeyspaceController(keyspaces as unknown as Keyspaces, purger, undefined);
  const shown = (prefix: string): Promise<unknown> => {
    const grants = [toGrant({ role: 'read', keyspace: 'carts', prefix })];
    const caller = new Caller({ id: 'a', tenant: 'a', grants, limits: {} });
    return controller.replicas({ caller, headers: {} } as unknown as FastifyRequest, 'carts');
  };
  expect(await shown('')).toEqual({ replicas: [] });
  await expect(shown('acme/')).rejects.toMatchObject({ code: 'HF_FORBIDDEN' });
});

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
    const keyspaces = { describe: async () => info, update: async () => info } as unknown as Keyspaces;
    const controller = new KeyspaceController(keyspaces, { wake: () => undefined }, undefined);
    const grants = [toGrant({ role: 'admin', keyspace, prefix: '' })];
    const request = {
      caller: new Caller({ id: 'a', tenant: 'a', grants, limits: {} }),
      headers: {},
    };
    const updating = controller.update(
      { retention_ms: wanted },
      request as unknown as FastifyRequest,
      'carts',
    );
    expect(
      await updating.then(
        () => 'updated',
        ({ code }: { code: string }) => code,
      ),
    ).toBe(result);
  },
);
