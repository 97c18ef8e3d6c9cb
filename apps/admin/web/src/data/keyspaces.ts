import { signal } from '@preact/signals';
import { request } from '../api/request.ts';

export interface KeyspaceInfo {
  readonly name: string;
  readonly id: number;
  readonly state: string;
}

export const keyspaces = signal<readonly KeyspaceInfo[]>([]);
let isRequested = false;

export async function loadKeyspaces(): Promise<void> {
  isRequested = true;
  const answer = (await (await request('v1/gateway/keyspaces')).json()) as {
    readonly keyspaces: readonly KeyspaceInfo[];
  };
  keyspaces.value = answer.keyspaces;
}

/** The name of a keyspace by its id, or the id until the name is known. */
export function keyspaceName(id: number): string {
  if (id === 0) return '(system)';
  const known = keyspaces.value.find((one) => one.id === id)?.name;
  if (known === undefined && !isRequested) loadKeyspaces().catch(() => undefined);
  return known ?? `#${id}`;
}
