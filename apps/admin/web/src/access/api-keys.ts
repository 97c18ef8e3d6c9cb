import type { ApiKey, Grant } from '@holdfast/client';
import { readAll, type Resource, useResource } from '../api/resource.ts';
import { visibleText } from '../parts/format.ts';

/** For administrators of the cluster. */
export function useApiKeys(): Resource<readonly ApiKey[]> {
  return useResource('v1/gateway/api-keys', { read: (path, abort) => readAll<ApiKey>(path, 'keys', abort) });
}

export function apiKeyLabel({ name, id }: ApiKey): string {
  return name === '' ? id : name;
}

/** For example, `read:shop:users/`. */
export function formatGrant({ role, keyspace, prefix = '' }: Grant): string {
  return [role, keyspace, ...(prefix === '' ? [] : [visibleText(prefix)])].join(':');
}
