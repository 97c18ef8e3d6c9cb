/** The time in which the cluster was running, by which retention holds expire and feeds lag (ADR 0138). */
import { SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import type { KeyspaceId } from '@holdfast/io';
import type { Call } from '../rows/call.ts';
import type { Place } from '../rows/keys.ts';

/**
 * The periods with regular heartbeats, in ascending order and in milliseconds since 1970. Time outside of them does not count, so a
 * lost heartbeat or a dropped period can only make a hold last longer.
 */
export type Uptime = readonly (readonly [startMs: number, endMs: number])[];

/** The system record that stores the {@link Uptime}. */
export const UPTIME_ROW: Place<KeyspaceId> = { keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId, key: 'uptime' };

/** The interval between two heartbeats, in milliseconds. */
export const HEARTBEAT_MS = 5000;
/** A longer time between two heartbeats is a stop. It allows for a change of the leader. */
export const HEARTBEAT_GAP_MS: number = 3 * HEARTBEAT_MS;
const PERIODS_MAX = 100;

/** Extends the last period to `nowMs`, or begins a new one after a stop. */
export function addHeartbeat(uptime: Uptime, nowMs: number): Uptime {
  const last = uptime.at(-1);
  if (last === undefined || nowMs - last[1] > HEARTBEAT_GAP_MS)
    return [...uptime, [nowMs, nowMs] as const].slice(-PERIODS_MAX);
  return uptime.with(-1, [last[0], Math.max(last[1], nowMs)]);
}

/** For how many milliseconds the cluster has run since a moment. */
export function uptimeSince(uptime: Uptime, sinceMs: number, nowMs: number): number {
  return addHeartbeat(uptime, nowMs).reduce(
    (sum, [startMs, endMs]) => sum + Math.max(0, endMs - Math.max(startMs, sinceMs)),
    0,
  );
}

/** Reads the recorded uptime, which is empty before the first heartbeat. */
export async function readUptime(call: Call): Promise<Uptime> {
  return (await call.read<Uptime, KeyspaceId>(UPTIME_ROW))?.value ?? [];
}
