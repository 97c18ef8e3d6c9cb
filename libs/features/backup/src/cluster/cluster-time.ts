import { SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import type { AbortSignalLike } from '@holdfast/client';
import { type Clock, EMPTY_BYTES, type KeyspaceId, utf8 } from '@holdfast/io';
import { OpKind } from '@holdfast/wire';
import type { BackupWorld } from '../task.ts';
import { execute } from './retry.ts';

const RECORD = { keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId, key: utf8('time') };
/** Longer than the read of the record can take, in milliseconds. */
const TTL_MS = 10 * 60_000;

/**
 * Replaces the wall clock by the time of the cluster, by which values expire. A machine whose clock is ahead would otherwise
 * leave out rows that are still alive. The result is slightly behind, never ahead.
 */
export async function withClusterTime(
  world: BackupWorld,
  signal: AbortSignalLike | undefined,
): Promise<BackupWorld> {
  await execute(world, { ...RECORD, kind: OpKind.put, value: EMPTY_BYTES, ttlMs: TTL_MS }, signal);
  const { expiresAtMs } = await execute(world, { ...RECORD, kind: OpKind.get }, signal);
  const own = world.clock;
  const offsetMs = expiresAtMs - TTL_MS - own.monotonicMs();
  const clock: Clock = {
    wallMs: () => Math.floor(own.monotonicMs() + offsetMs),
    monotonicMs: () => own.monotonicMs(),
    schedule: (delayMs, task) => own.schedule(delayMs, task),
    defer: (task) => own.defer(task),
  };
  return { ...world, clock };
}
