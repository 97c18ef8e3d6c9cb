import { readFileSync } from 'node:fs';
import { kill, pid } from 'node:process';
import { getErrorCode } from './disk-errors.ts';

let own: string | undefined;

/**
 * `pid start boot`: identifies a process uniquely. The start time (clock ticks since boot) distinguishes it from a
 * later process with the same pid, which is common in containers, where the pid is always 1. Without `/proc` both are
 * `0`, and only the pid is left.
 */
export function ownIdentity(): string {
  own ??= `${pid} ${readStartTime(pid)} ${bootId()}`;
  return own;
}

/** True while the process runs, and when its state cannot be read. */
export function isAlive(identity: string): boolean {
  const [pidText = '', start, boot] = identity.split(' ');
  const other = Number(pidText);
  if (!Number.isInteger(other) || other <= 0) return false;
  if (boot !== bootId()) return false;
  try {
    kill(other, 0);
  } catch (error) {
    if (getErrorCode(error) === 'ESRCH') return false;
  }
  return readStartTime(other) === start;
}

/**
 * Field 22 of `/proc/<pid>/stat`. The name in field 2 may contain blanks and brackets, so the fields are counted from
 * its end. A dead process that its parent has not collected (state Z or X) has no start time.
 */
function readStartTime(process: number): string {
  const stat = readText(`/proc/${process}/stat`);
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return fields[0] === 'Z' || fields[0] === 'X' ? 'dead' : (fields[19] ?? '0');
}

/** Differs between machines, and after each start of one; `0` without `/proc`. */
export function bootId(): string {
  return readText('/proc/sys/kernel/random/boot_id').trim() || '0';
}

function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
