import { expect, it } from 'vitest';
import { mapClaims } from './map-claims.ts';

const ADMIN = { role: 'admin', keyspace: '*', prefix: '' } as const;
const READ = { role: 'read', keyspace: 'orders', prefix: '' } as const;
const groupGrants = new Map(Object.entries({ operators: [ADMIN], support: [READ] }));
const options = { usernameClaim: 'sub', groupsClaim: 'groups', groupGrants };

it.each([
  [
    ['support', 'sales', 'operators'],
    [ADMIN, READ],
  ],
  ['support', [READ]],
  ['support operators', []],
  [['Operators', 'constructor', ['operators']], []],
  [undefined, []],
])('maps the groups %j', (groups, grants) => {
  expect(mapClaims([{ sub: 'ada', groups }], options)).toMatchObject({ user: 'ada', grants });
});

it('reads nested claims, from the first source that has them', () => {
  const sources = [{ sub: 'ada', realm_access: {} }, { realm_access: { roles: ['support'] } }];
  expect(mapClaims(sources, { ...options, groupsClaim: 'realm_access.roles' }).grants).toEqual([READ]);
});

it.each([undefined, '', 7, 'a\nb', 'a\ud800', 'a\u202eb', 'a'.repeat(256)])('rejects the name %j', (sub) => {
  expect(() => mapClaims([{ sub, groups: ['operators'] }], options)).toThrow('no name in the claim sub');
});

it('accepts an email address only if the provider has verified it', () => {
  const byEmail = { ...options, usernameClaim: 'email' };
  const claims = { sub: '1', email: 'ada@example.com' };
  expect(() => mapClaims([claims], byEmail)).toThrow('has not verified');
  const other = { email: 'other@example.com', email_verified: true };
  expect(() => mapClaims([claims, other], byEmail)).toThrow('has not verified');
  expect(mapClaims([{ ...claims, email_verified: true }], byEmail).user).toBe('ada@example.com');
});
