import type { CallerRights } from '../../../src/console/messages.ts';

export type Role = CallerRights['grants'][number]['role'];

/** Each role includes the previous ones. */
export const ROLES: readonly Role[] = ['monitor', 'read', 'write', 'admin'];

/** @param keyspace its name, or `*` for the cluster */
export function hasRole(
  grants: readonly Pick<CallerRights['grants'][number], 'role' | 'keyspace'>[],
  role: Role,
  keyspace: string,
): boolean {
  return grants.some(
    (grant) =>
      ROLES.indexOf(grant.role) >= ROLES.indexOf(role) &&
      (grant.keyspace.endsWith('*')
        ? keyspace.startsWith(grant.keyspace.slice(0, -1))
        : grant.keyspace === keyspace),
  );
}
