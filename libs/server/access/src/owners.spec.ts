import { expect, it } from 'vitest';
import { Caller } from './grants/caller.ts';
import { FULL_GRANT, type Principal, toGrant } from './grants/principal.ts';
import { Owners, storedOwnerSchema, toStoredOwner } from './owners.ts';

const grants = [toGrant({ role: 'write', keyspace: 'orders', prefix: 'é/', keyspaceId: 7 })];

/** The principal of a stored owner at a later time. @param listed what the settings have for its certificate then */
async function rebuild(
  principal: Principal,
  nowMs: number,
  listed?: Principal,
): Promise<Principal | undefined> {
  const owners = new Owners({
    ring: { find: () => undefined, findCaller: () => undefined },
    tokens: { findSession: async () => undefined },
    certificates: { findPrincipal: () => listed },
    restored: { follow: (caller) => caller },
    anonymous: undefined,
    clock: { wallMs: () => nowMs },
  });
  const stored = JSON.stringify(toStoredOwner(new Caller(principal)));
  return (await owners.findCaller(storedOwnerSchema.parse(JSON.parse(stored))))?.principal;
}

it('keeps the claims of a JWT until it expires', async () => {
  const jwt = {
    id: 'jwt:ada',
    tenant: 'jwt:acme',
    grants,
    limits: { requestsPerSecond: 1 },
    expiresAtMs: 10,
  };
  expect([await rebuild(jwt, 9), await rebuild(jwt, 10)]).toEqual([jwt, undefined]);
});

it('gives a certificate its present grants, until it expires or is removed', async () => {
  const listed = { id: 'cert:a', tenant: 'cert:a', grants, limits: {} };
  const earlier = { ...listed, grants: [FULL_GRANT], authority: 'ca', expiresAtMs: 10 };
  expect(await rebuild(earlier, 9, listed)).toEqual({ ...earlier, grants });
  expect([await rebuild(earlier, 10, listed), await rebuild(earlier, 9)]).toEqual([undefined, undefined]);
});

it('ends anonymous work when authentication is enabled', async () => {
  expect(await rebuild({ id: 'anonymous', tenant: 'anonymous', grants, limits: {} }, 0)).toBeUndefined();
});
