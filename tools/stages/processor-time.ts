import { existsSync, readFileSync } from 'node:fs';

const STAT = '/proc/self/stat';
/** The unit of the times in `/proc` on every Linux that Node.js runs on. */
const TICKS_PER_SECOND = 100;

let countedTicks = 0;

/**
 * The processor seconds of the child processes that have ended since the last call, with all descendants that they have waited
 * for. In the handler of a child's exit, that is the time of this child. It is undefined on a system without `/proc`.
 */
export function takeChildrenSeconds(): number | undefined {
  if (!existsSync(STAT)) return undefined;
  const stat = readFileSync(STAT, 'utf8');
  // The fields after the name begin with the third, and `cutime` and `cstime` are the 16th and 17th (proc_pid_stat(5)).
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const ticks = Number(fields[13]) + Number(fields[14]) - countedTicks;
  countedTicks += ticks;
  return ticks / TICKS_PER_SECOND;
}
