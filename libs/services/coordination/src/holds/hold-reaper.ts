import { RETENTION_HOLD_PREFIX, type RetentionHoldRecord } from '@holdfast/catalog';
import { type KeyspaceId, PeriodicTask } from '@holdfast/io';
import type { Transport } from '@holdfast/transport';
import { wallMsOfRevision } from '@holdfast/wire';
import { Call } from '../rows/call.ts';
import { Draft } from '../rows/draft.ts';
import { addHeartbeat, HEARTBEAT_MS, type Uptime, UPTIME_ROW, uptimeSince } from './uptime.ts';

const HOLDS = { keyspace: UPTIME_ROW.keyspace, key: RETENTION_HOLD_PREFIX };
/** The holds that one heartbeat deletes. Further ones wait for the next. */
const DELETIONS_MAX = 50;

/** The handle of {@link startHoldReaper}. */
export interface HoldReaper {
  close(): void;
}

/**
 * Records the uptime of the cluster, and deletes the retention holds that have expired by it. It keeps no state, and every write is
 * conditional on what it has read, so any number of reapers can run.
 *
 * @param failed the reaper continues by itself
 */
export function startHoldReaper(transport: Transport, failed?: (error: Error) => void): HoldReaper {
  return new PeriodicTask({
    clock: transport.clock,
    intervalMs: HEARTBEAT_MS,
    run: () => heartbeat(new Call(transport, {})),
    failed: (error) => failed?.(error),
  }).startNow();
}

async function heartbeat(call: Call): Promise<void> {
  const stored = await call.read<Uptime, KeyspaceId>(UPTIME_ROW);
  const { rows: holds, nowMs } = await call.scan<RetentionHoldRecord, KeyspaceId>(HOLDS);
  // No feed is behind its hold, so nothing asks for the uptime before the oldest held revision.
  const oldestMs = Math.min(nowMs, ...holds.map(({ value }) => wallMsOfRevision(value.revision)));
  const uptime = addHeartbeat(stored?.value ?? [], nowMs).filter(([, endMs]) => endMs >= oldestMs);
  const draft = new Draft().check(UPTIME_ROW, stored?.revision ?? false).put(UPTIME_ROW, uptime);
  const expired = holds.filter(
    ({ revision, value }) => uptimeSince(uptime, wallMsOfRevision(revision), nowMs) > value.ttlMs,
  );
  for (const hold of expired.slice(0, DELETIONS_MAX)) draft.check(hold, hold.revision).delete(hold);
  await call.commit(draft);
}
