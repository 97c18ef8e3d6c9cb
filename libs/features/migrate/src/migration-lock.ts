import type { Lock } from '@holdfast/client';
import { HoldfastError } from '@holdfast/wire';
import type { MigrationClient } from './migration-client.ts';
import type { History } from './records.ts';

/** Creates the keyspace of the records if needed. The lock outlasts a crash by 10 seconds. @returns undefined if another run has it */
export async function tryLock(
  client: MigrationClient,
  { keyspace, keyspaces }: History,
): Promise<Lock | undefined> {
  if (!keyspaces.some(({ name }) => name === keyspace)) await client.keyspaces.create(keyspace);
  return client.tryLock('migrate', { keyspace });
}

/** The error of a caller that cannot wait any longer. */
export function busyError(): HoldfastError {
  return new HoldfastError('HF_LOCK_BUSY', { detail: 'another run has the lock of the migrations' });
}

/** The error of a run that another one has replaced. */
export function overtakenError(): HoldfastError {
  return new HoldfastError('HF_LOCK_NOT_HELD', { detail: 'the lock of the migrations was lost' });
}
