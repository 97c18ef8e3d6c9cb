import { readIdentity } from '../cluster/identity.ts';
import { revisionAt, revisionToMs } from '../format/moment.ts';
import { awaitLog, LOG_LAG_MS_MAX } from '../log/await-log.ts';
import { readIdleTime } from '../log/idle-log.ts';
import { listSegments } from '../log/segments.ts';
import type { BackupWorld } from '../task.ts';
import type { RestoreBackupOptions } from './restore-request.ts';

/** The revision that the options name, if any. It waits until the log has a moment of the last seconds. */
export async function findMoment(
  world: BackupWorld,
  { atMs, agoMs, before, backup, fromCluster, signal }: RestoreBackupOptions,
): Promise<number | undefined> {
  const ms = agoMs === undefined ? atMs : world.clock.wallMs() - agoMs;
  const ofTime = ms === undefined ? undefined : revisionAt(ms);
  const revision = before === undefined ? ofTime : before - 1;
  if (revision === undefined) return undefined;
  const identity = (backup ?? fromCluster) === undefined ? await readIdentity(world, signal) : undefined;
  if (identity === undefined) return revision;
  const ageMs = world.clock.wallMs() - revisionToMs(revision);
  const isOn =
    (await readIdleTime(world, signal)) !== undefined ||
    (await listSegments(world.objects, identity, signal)).length > 0;
  return awaitLog(world, revision, isOn && ageMs >= 0 ? LOG_LAG_MS_MAX - ageMs : 0, signal);
}
