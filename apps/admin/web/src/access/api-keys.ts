import type { Role } from '../api/grants.ts';
import { readAll, type Resource, useResource } from '../api/resource.ts';

/** An API key in the response to `GET /v1/api-keys`, without its secret. */
export interface ApiKey {
  readonly id: string;
  readonly prefix: string;
  readonly name: string;
  readonly tenant: string;
  readonly state: 'active' | 'expired' | 'revoked';
  readonly grants: readonly { readonly role: Role; readonly keyspace: string; readonly prefix: string }[];
  readonly created_at: string;
  readonly last_used_at?: string;
  readonly expires_at?: string;
}

/** For administrators of the cluster. */
export function useApiKeys(): Resource<readonly ApiKey[]> {
  return useResource('v1/gateway/api-keys', { read: (path, abort) => readAll<ApiKey>(path, 'keys', abort) });
}
