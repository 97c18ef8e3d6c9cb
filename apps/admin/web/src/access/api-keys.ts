import type { ApiKey } from '@holdfast/client';
import { readAll, type Resource, useResource } from '../api/resource.ts';

/** For administrators of the cluster. */
export function useApiKeys(): Resource<readonly ApiKey[]> {
  return useResource('v1/gateway/api-keys', { read: (path, abort) => readAll<ApiKey>(path, 'keys', abort) });
}
