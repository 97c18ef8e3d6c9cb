import { sleep } from '@holdfast/io';
import { readIdentity } from '../cluster/identity.ts';
import { revisionAt, revisionToMs } from '../format/moment.ts';
import { LOG_WAITS } from '../key-versions.ts';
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
  for (;;) {
    const idle = await readIdleTime(world, signal);
    if (idle?.identity === identity && idle.after < revision && revision <= idle.revision) return idle.after;
    const ageMs = world.clock.wallMs() - revisionToMs(revision);
    if (ageMs < 0 || ageMs > LOG_WAITS.count * LOG_WAITS.ms) return revision;
    const log = await listSegments(world.objects, identity, signal);
    const isOff = log.length === 0 && idle === undefined;
    if (isOff || log.some((segment) => segment.revision >= revision)) return revision;
    await sleep(world.clock, LOG_WAITS.ms);
  }
}
