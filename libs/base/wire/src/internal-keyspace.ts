import { keyspaceNotFound } from './holdfast-error.ts';

/**
 * Whether the name is reserved for an internal keyspace: a strong keyspace that holds state of the store itself. Users cannot
 * create, see or change one.
 */
export function isInternalKeyspace(name: string): boolean {
  return name.startsWith('_');
}

/** Whether a name is reserved for the keyspaces that restores and drills fill with the rows of another one. */
export function isStagingKeyspace(name: string): boolean {
  return name.startsWith('holdfast-restore-') || name.startsWith('holdfast-drill-');
}

/** Returns the name that a user has given. @throws HoldfastError `HF_KEYSPACE_NOT_FOUND` for an internal keyspace */
export function userKeyspace(name: string): string {
  if (isInternalKeyspace(name)) throw keyspaceNotFound(name);
  return name;
}
