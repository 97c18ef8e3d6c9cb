/** Reads the lane of ready messages. Within each priority, the rows that are due come before the delayed ones. */
import type { Call, Row, Rows, ScanLimits } from '../rows/call.ts';
import { endOfPrefix } from '../rows/keys.ts';
import type { UncommittedMessage } from './message.ts';
import type { QueueKeys } from './queue-keys.ts';

/** The messages in one row of the ready lane, in the order of their delivery. */
export type Segment = readonly UncommittedMessage[];

/** The result of {@link scanDue}. */
export interface DueRows extends Pick<Rows<Segment>, 'rows' | 'nowMs' | 'isComplete'> {
  /** When the first of the delayed rows that were passed is due, in milliseconds since 1970; infinite without one. */
  readonly nextDueMs: number;
}

/** The first rows that are due. It skips the delayed ones with one scan for each priority. */
export async function scanDue(keys: QueueKeys, call: Call, limits: ScanLimits): Promise<DueRows> {
  const rows: Row<Segment>[] = [];
  let nextDueMs = Number.POSITIVE_INFINITY;
  for (let { after } = limits; ;) {
    const page = await call.scan<Segment>(keys.in('ready'), { ...limits, after });
    const { nowMs, isComplete } = page;
    let delayedPriority: number | undefined;
    for (const row of page.rows) {
      const { priority, dueMs = 0 } = keys.readReady(row.key) ?? {};
      delayedPriority = dueMs > nowMs ? priority : undefined;
      if (dueMs > nowMs) nextDueMs = Math.min(nextDueMs, dueMs);
      else rows.push(row);
    }
    if (isComplete || delayedPriority === undefined || rows.length > 0)
      return { rows, nowMs, isComplete, nextDueMs };
    after = endOfPrefix(keys.readyAt(delayedPriority).key);
  }
}

/** The first row of each priority at a revision, from the highest priority down. It takes one scan for each. */
export async function listHeads(
  keys: QueueKeys,
  call: Call,
  revision: number,
): Promise<readonly { readonly priority: number; readonly dueMs: number }[]> {
  const heads = [];
  for (let after: string | undefined; ;) {
    const { rows, isComplete } = await call.scan(keys.in('ready'), {
      after,
      rowsMax: 1,
      keysOnly: true,
      revision,
    });
    const head = rows.length === 0 ? undefined : keys.readReady(rows[0].key);
    if (head !== undefined) heads.push(head);
    if (head === undefined || isComplete) return heads;
    after = endOfPrefix(keys.readyAt(head.priority).key);
  }
}
