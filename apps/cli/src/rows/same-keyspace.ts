import { UsageError } from '../usage-error.ts';

/** @param before the id of the keyspace at the interruption; like `now`, undefined when unknown @throws UsageError */
export function checkSameKeyspace(before: number | undefined, now: number | undefined): void {
  if (before === undefined || now === undefined || before === now) return;
  throw new UsageError('the keyspace was replaced since the interruption: begin anew, without --resume');
}
