import type { AbortSignalLike } from '@holdfast/client';
import { sleep } from '@holdfast/io';
import { readIdentity } from '../cluster/identity.ts';
import { throwIfAborted } from '../cluster/retry.ts';
import type { BackupWorld } from '../task.ts';
import { readIdleTime } from './idle-log.ts';
import { listSegments } from './segments.ts';

/** A running log backup is a few seconds behind the cluster, and at most this far. Milliseconds. */
export const LOG_LAG_MS_MAX = 16_000;
const POLL_MS = 1000;

/**
 * Waits until the log of this cluster has the state at a revision, or the time is over.
 *
 * @returns the revision under which the log has that state, which is an earlier one if the cluster was idle
 */
export async function awaitLog(
  world: BackupWorld,
  revision: number,
  waitMs: number,
  signal: AbortSignalLike | undefined,
): Promise<number> {
  for (const endMs = world.clock.monotonicMs() + waitMs; ; await sleep(world.clock, POLL_MS)) {
    throwIfAborted(signal);
    const [identity, idle] = [await readIdentity(world, signal), await readIdleTime(world, signal)];
    if (idle && idle.identity === identity && idle.after < revision && revision <= idle.revision)
      return idle.after;
    if (world.clock.monotonicMs() >= endMs) return revision;
    const log = identity === undefined ? [] : await listSegments(world.objects, identity, signal);
    if (log.some((segment) => segment.revision >= revision)) return revision;
  }
}
