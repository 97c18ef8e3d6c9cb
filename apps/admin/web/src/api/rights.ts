import { effect, signal } from '@preact/signals';
import type { CallerRights } from '../../../src/console/messages.ts';
import { hasDrafts } from '../parts/drafts.ts';
import { hasRole, type Role } from './grants.ts';
import { request } from './request.ts';
import { changes } from './resource.ts';
import { isRefused, key } from './session.ts';

const RETRY_MS = 1000;

/** Undefined until the rights of a key are known. They outlast a rejection, because the views with their drafts need them. */
export const caller = signal<CallerRights | undefined>(undefined);
/** The key was rejected, and no other one has been accepted since. */
export const isLockedOut = signal(false);

/** Loads the rights of each key that signs in. */
export function followCaller(): void {
  effect(() => {
    const isSignedOut = key.value === '';
    // After a rejection, wait for the next sign-in.
    if (isRefused.value) {
      isLockedOut.value = true;
      return undefined;
    }
    if (isSignedOut || !hasDrafts()) caller.value = undefined;
    const abort = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const load = async (): Promise<void> => {
      try {
        const response = await request('v1/dashboard/caller', { signal: abort.signal });
        caller.value = (await response.json()) as CallerRights;
        if (isLockedOut.peek()) changes.value++;
        isLockedOut.value = false;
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
