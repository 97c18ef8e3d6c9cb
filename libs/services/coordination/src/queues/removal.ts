/** Cancels, reschedules and purges messages. Each transaction checks the rows that it has read, and is tried again after a conflict. */
import { hasCode, HoldfastError, wallMsOfRevision } from '@holdfast/wire';
import type { MessageState } from '../coordination.ts';
import { MESSAGE_BYTES_MAX, MESSAGES_MAX } from '../limits.ts';
import type { Call, Row } from '../rows/call.ts';
import { Draft } from '../rows/draft.ts';
import { atRevision, type Place } from '../rows/keys.ts';
import { checkFeedReader } from './feed-claim.ts';
import { drainInbox } from './housekeeping.ts';
import { checkSource, formatMessageId, type Message, type MessageId } from './message.ts';
import { COUNTERS, type Group, type Parked, type QueueKeys, toMessage } from './queue-keys.ts';
import { QueueWriter } from './queue-writer.ts';
import { listHeads, type Segment } from './ready-rows.ts';

/** Transactions of one request to purge. */
const PURGE_BATCHES_MAX = 200;
const BATCH = { rowsMax: MESSAGES_MAX, bytesMax: 4 * MESSAGE_BYTES_MAX };

/** A message that has not been delivered, in its row. */
export interface Waiting {
  readonly state: 'ready' | 'delayed' | 'blocked';
  readonly row: Row<unknown>;
  readonly message: Message;
  /** The other messages of the row. */
  readonly others: readonly Message[];
  readonly nowMs: number;
}

/** Where a message is. Only a waiting one has a `row`, and can be changed. */
export type Found =
  | Waiting
  | {
      readonly state: Exclude<MessageState, Waiting['state']>;
      readonly place: Place;
      readonly row?: undefined;
    };

/** Finds a message with a few reads for each priority in use, whatever the length of the queue. Undefined: the queue does not have it. */
export async function findMessage(keys: QueueKeys, id: MessageId, call: Call): Promise<Found | undefined> {
  await checkFeedReader(keys, call);
  const found = await locate(keys, id, call);
  if (found?.row !== undefined) checkSource(found.message, call.options);
  return found;
}

async function locate(keys: QueueKeys, id: MessageId, call: Call): Promise<Found | undefined> {
  const readInbox = () => call.scan(keys.in('inbox'), { rowsMax: 1, keysOnly: true });
  let inbox = await readInbox();
  const { revision } = inbox;
  const found = await findAt(keys, id, revision, call);
  if (found !== undefined || inbox.rows.length === 0) return found;
  // Messages in the inbox cannot be found by their ids.
  while (inbox.rows.length > 0 && inbox.rows[0].key < atRevision(keys.in('inbox').key, revision + 1)) {
    await drainInbox(keys, call);
    inbox = await readInbox();
  }
  return findAt(keys, id, inbox.revision, call);
}

async function findAt(
  keys: QueueKeys,
  id: MessageId,
  revision: number,
  call: Call,
): Promise<Found | undefined> {
  const nowMs = wallMsOfRevision(revision);
  const [place, dead, deliveries] = await Promise.all([
    call.read<string>(keys.place(id), revision),
    call.read(keys.dead(id), revision),
    call.scan(keys.in('parked', `${formatMessageId(id)}.`), { rowsMax: 1, keysOnly: true, revision }),
  ]);
  if (dead !== undefined) return { state: 'dead', place: dead };
  if (deliveries.rows.length > 0) return { state: 'in_flight', place: deliveries.rows[0] };
  const { keyspace } = keys;
  const row =
    place &&
    (await call.read<Message | readonly Message[]>({ keyspace, key: keys.prefix + place.value }, revision));
  if (row !== undefined) {
    if ('body' in row.value) return { state: 'blocked', row, message: row.value, others: [], nowMs };
    const [message] = row.value;
    return { state: (message.dueMs ?? 0) > nowMs ? 'delayed' : 'ready', row, message, others: [], nowMs };
  }
  for (const { priority } of await listHeads(keys, call, revision)) {
    const ofTransaction = { keyspace, key: atRevision(keys.readyAt(priority).key, id.revision) };
    // A row of another transaction can be due at exactly this revision.
    for (const segment of (await call.scan<Segment>(ofTransaction, { revision })).rows) {
      const messages = segment.value.map((each) => toMessage(each, segment));
      const message = messages.find((each) => each.revision === id.revision && each.index === id.index);
      if (message !== undefined)
        return {
          state: 'ready',
          row: segment,
          message,
          others: messages.filter((each) => each !== message),
          nowMs,
        };
    }
  }
  return undefined;
}

/** Removes a waiting message, or with `delayMs`, makes it due after that time instead. */
export function changeWaiting(writer: QueueWriter, found: Waiting, delayMs: number | undefined): void {
  const { state, row, message, others, nowMs } = found;
  writer.draft.check(row, row.revision).delete(row);
  writer.makeReady(others);
  if (delayMs === undefined) {
    if (state === 'blocked') writer.unblock();
    writer.remove(message, state !== 'blocked');
    return;
  }
  const later = { ...message, dueMs: nowMs + delayMs + Math.sign(delayMs) };
  if (state === 'blocked') writer.putMember(row, later);
  else writer.makeReady([later]);
}

/**
 * Removes messages in any state, for at most half of the deadline.
 *
 * @param deletesQueue also removes the other rows of the queue, once it has no messages
 */
export async function purge(
  keys: QueueKeys,
  deletesQueue: boolean,
  call: Call,
): Promise<{ readonly purged: number; readonly isComplete: boolean }> {
  const { clock } = call.transport;
  const endsAtMs = clock.monotonicMs() + call.remaining.deadlineMs / 2;
  let purged = 0;
  for (let batch = 0; batch < PURGE_BATCHES_MAX && (batch === 0 || clock.monotonicMs() < endsAtMs); batch++) {
    const isDrained = await drainInbox(keys, call);
    const writer = new QueueWriter(new Draft(), keys);
    const hasPurged = purged > 0;
    const count = await removeSome(writer, keys, call).catch((error: unknown) => {
      throw hasPurged && hasCode(error, 'HF_FORBIDDEN')
        ? new HoldfastError(error.code, { detail: error.detail, outcome: 'unknown' })
        : error;
    });
    if (count > 0) purged += (await call.commit(writer.finish())).succeeded ? count : 0;
    else if (isDrained && (!deletesQueue || (await deleteRest(keys, call))))
      return { purged, isComplete: true };
  }
  return { purged, isComplete: false };
}

/** Members of groups come first, so that they are not made ready only to be removed. @returns the number of messages */
async function removeSome(writer: QueueWriter, keys: QueueKeys, call: Call): Promise<number> {
  const take = (row: Row<unknown>): void => void writer.draft.check(row, row.revision).delete(row);
  const [groups, ready, parked, dead] = await Promise.all([
    call.scan<Message | Group>(keys.in('groups'), BATCH),
    call.scan<Segment>(keys.in('ready'), BATCH),
    call.scan<Parked>(keys.in('parked'), BATCH),
    call.scan<Message>(keys.in('dead'), BATCH),
  ]);
  const messages = [
    ...groups.rows.flatMap(({ value }) => ('body' in value ? value : [])),
    ...ready.rows.flatMap(({ value }) => value),
    ...parked.rows.map(({ value }) => value.message),
    ...dead.rows.map(({ value }) => value),
  ];
  for (const message of messages) checkSource(message, call.options);
  let count = 0;
  for (const row of groups.rows) {
    if (!('body' in row.value)) continue;
    take(row);
    writer.unblock();
    writer.remove(row.value, false);
    count++;
  }
  for (const row of count > 0 ? [] : ready.rows) {
    take(row);
    for (const message of row.value) writer.remove(toMessage(message, row), true);
    count += row.value.length;
  }
  if (count > 0) return count;
  for (const row of parked.rows) {
    writer.draft.check(row, row.revision);
    writer.unpark(row.key.slice(keys.in('parked').key.length), row.value.dueMs);
    writer.remove(row.value.message, true);
  }
  // Both kinds together could exceed the steps of a transaction.
  if (parked.rows.length > 0) return parked.rows.length;
  for (const row of dead.rows) {
    writer.draft.check(row, row.revision);
    writer.discard(row.value);
  }
  return dead.rows.length;
}

/** Deletes some rows of a queue on condition that it has no messages, and its counters last. @returns whether none is left */
async function deleteRest(keys: QueueKeys, call: Call): Promise<boolean> {
  const {
    rows: all,
    revision,
    isComplete,
  } = await call.scan(
    { keyspace: keys.keyspace, key: keys.prefix },
    { rowsMax: 5 * MESSAGES_MAX, keysOnly: true },
  );
  const [enqueued, finished] = await Promise.all(
    (['enqueued', 'finished'] as const).map((name) => call.read<number>(keys.counter(name), revision)),
  );
  // The claim ends with its feeds.
  const rows = all.filter(({ key }) => key !== keys.in('claim').key);
  if (rows.length === 0) return true;
  if ((enqueued?.value ?? 0) !== (finished?.value ?? 0)) return false;
  const counters = new Set(COUNTERS.map((name) => keys.counter(name).key));
  const draft = new Draft().check(keys.counter('enqueued'), enqueued?.revision ?? false);
  for (const row of rows) if (isComplete || !counters.has(row.key)) draft.delete(row);
  return (await call.commit(draft)).succeeded && isComplete;
}
