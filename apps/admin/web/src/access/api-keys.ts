import type { ApiKey, Grant } from '@holdfast/client';
import { readAll, type Resource, useResource } from '../api/resource.ts';
import { mayCluster } from '../api/rights.ts';
import { visibleText } from '../parts/format.ts';

const POLL_MS = 10_000;

/** Empty for all but the administrators of the cluster. */
export function useApiKeys(): Resource<readonly ApiKey[]> {
  return useResource('v1/gateway/api-keys', {
    pollMs: POLL_MS,
    read: async (path, abort) => (mayCluster('admin') ? readAll<ApiKey>(path, 'keys', abort) : []),
  });
}

export function apiKeyLabel({ name, id }: ApiKey): string {
  return name === '' ? id : name;
}

/** For example, `read:shop:users/`. */
export function formatGrant({ role, keyspace, prefix = '' }: Grant): string {
  return [role, keyspace, ...(prefix === '' ? [] : [visibleText(prefix)])].join(':');
}
