import { HoldfastError } from '@holdfast/client';
import type { Session } from '../clients/session.ts';

/** The keyspace of all locks and queues, and of the rows that show their effects. */
export const KEYSPACE = 'coordinated';
/** A second one, so that the keys of a lease are in several ranges. */
export const OTHER_KEYSPACE = 'coordinated-too';
/** The keyspace with schedules, which restores roll back. */
export const SCHEDULED_KEYSPACE = 'scheduled';
/** The keyspace that large statements change in batches. */
export const BACKFILLED_KEYSPACE = 'backfilled';

/** The share of a time to live that true time can lack, because the clocks of machines drift. */
export const DRIFT = 0.01;

/** A transaction ends with this when it has waited for the locks of others until its deadline. */
export const CONFLICT = 'HF_CONFLICT';

/** What a client knows about one of its writes. */
export type Fate = 'applied' | 'not_applied' | 'unknown';

export function toFate(result: unknown): Fate {
  return result instanceof HoldfastError ? result.outcome : 'applied';
}

/** Whether a write with this fate can have had `count` effects. */
export function allows(fate: Fate, count: number): boolean {
  return fate === 'unknown' ? count <= 1 : count === Number(fate === 'applied');
}

/** `Session.attempt`, and counts the operation in the coverage if it was answered. */
export async function send<T>(
  session: Session,
  operation: string,
  work: Promise<T>,
  ...expected: readonly string[]
): Promise<T | HoldfastError> {
  const startMs = session.clock.nowMs();
  const result = await session.attempt(work, CONFLICT, ...expected);
  if (!(result instanceof HoldfastError) || expected.includes(result.code))
    session.recorder.covered(operation, { startMs, endMs: session.clock.nowMs() });
  return result;
}

/** The rows with a prefix, in the order of their revisions. */
export async function readEffects<T>(
  { client, call }: Session,
  prefix: string,
): Promise<readonly { readonly id: string; readonly value: T }[]> {
  const rows = [];
  for await (const row of client.keyspace<T>(KEYSPACE).scan({ prefix, ...call })) rows.push(row);
  return rows
    .sort((a, b) => a.revision - b.revision)
    .map(({ key = '', value }) => ({ id: key.slice(prefix.length), value }));
}
