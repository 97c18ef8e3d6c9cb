import { effect, signal } from '@preact/signals';
import type { CallerRights } from '../../../src/dashboard/messages.ts';
import { hasRole, type Role } from './grants.ts';
import { request } from './request.ts';
import { isRefused, key } from './session.ts';

const RETRY_MS = 1000;

/** Undefined until the rights of the current key are known. */
export const caller = signal<CallerRights | undefined>(undefined);

/** Loads the rights of each key that signs in. */
export function followCaller(): void {
  effect(() => {
    void key.value;
    caller.value = undefined;
    // After a rejection, wait for the next sign-in.
    if (isRefused.value) return undefined;
    const abort = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const load = async (): Promise<void> => {
      try {
        const response = await request('v1/dashboard/caller', { signal: abort.signal });
        caller.value = (await response.json()) as CallerRights;
      } catch {
        if (!abort.signal.aborted) timer = setTimeout(() => void load(), RETRY_MS);
      }
    };
    void load();
    return () => {
      abort.abort();
      clearTimeout(timer);
    };
  });
}

export function mayCluster(role: Role): boolean {
  return may(role, '*');
}

/** Whether the caller has the role for all keys of the keyspace. */
export function may(role: Role, keyspace: string): boolean {
  const grants = caller.value?.grants ?? [];
  return hasRole(
    grants.filter(({ hasPrefix }) => !hasPrefix),
    role,
    keyspace,
  );
}

/** Whether the caller has the role for at least some keys of the keyspace. */
export function maySome(role: Role, keyspace: string): boolean {
  return hasRole(caller.value?.grants ?? [], role, keyspace);
}
