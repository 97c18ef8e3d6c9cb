/** The work that makes messages ready. Receivers do it before they look for messages, so a queue needs no process of its own. */
import { assert } from '@holdfast/io';
import { SMALL_TRANSACTION_STEPS_MAX, wallMsOfRevision } from '@holdfast/wire';
import type { Call, Row, Rows } from '../rows/call.ts';
import { Draft } from '../rows/draft.ts';
import { hashName } from '../rows/keys.ts';
import type { Message } from './message.ts';
import {
  type Group,
  type InboxEntry,
  type Parked,
  type QueueKeys,
  SEQUENCE_DIGITS,
  toMessage,
} from './queue-keys.ts';
import { QueueWriter } from './queue-writer.ts';

/** Inbox entries or timers in one transaction. A row of the inbox can add as many again. */
const BATCH_MAX = 100;
/** The maximum number of steps of a batch, which leaves room for the last entry and for the shared rows. */
const STEPS_MAX = SMALL_TRANSACTION_STEPS_MAX - 30;
/** The limit for the bodies of a batch, in characters. The last row can exceed it. */
const BATCH_CHARS = 128 * 1024;

/**
 * Moves the first rows of the inbox to their places. Only this function changes groups. Its transactions are serial, because each
 * one checks the first row of the inbox and removes it; so what it has read about groups needs no checks. Only a member can be
 * cancelled meanwhile.
 *
 * @returns whether the inbox was empty afterwards
 */
export async function drainInbox(keys: QueueKeys, call: Call): Promise<boolean> {
  const { rows, isComplete, nowMs } = await call.scan<readonly InboxEntry[]>(keys.in('inbox'), {
    rowsMax: BATCH_MAX,
    bytesMax: BATCH_CHARS,
  });
  if (rows.length === 0) return true;
  const admission = new Admission(keys, call, nowMs);
  const { draft } = admission.writer;
  const entries: (Message | string)[] = [];
  let taken = 0;
  for (; taken < rows.length && entries.length < BATCH_MAX; taken++) {
    const row = rows[taken];
    draft.check(row, row.revision).delete(row);
    entries.push(...row.value.map((entry) => (typeof entry === 'string' ? entry : toMessage(entry, row))));
  }
  const admitted = await admission.admit(entries.slice(0, 2 * BATCH_MAX));
  assert(admitted > 0, 'each batch shortens the inbox');
  // The rest takes the place of the rows, so it stays before all later ones. A long one is divided, so that it is rewritten once.
  const { keyspace, key } = rows[taken - 1];
  for (let at = admitted, part = 0; at < entries.length; at += 2 * BATCH_MAX, part++)
    draft.put({ keyspace, key: part === 0 ? key : `${key}${part}` }, entries.slice(at, at + 2 * BATCH_MAX));
  const { succeeded } = await call.commit(admission.finish());
  return succeeded && isComplete && taken === rows.length && admitted === entries.length;
}

/** The groups that one batch of inbox entries changes. */
class Admission {
  readonly writer: QueueWriter;
  readonly #keys: QueueKeys;
  readonly #call: Call;
  readonly #nowMs: number;
  readonly #groups = new Map<string, Group | undefined>();
  /** By group: its first member, if that was read in advance or this batch has added it. */
  readonly #firstMembers = new Map<string, Pick<Row<Message>, 'keyspace' | 'key' | 'value'>>();

  constructor(keys: QueueKeys, call: Call, nowMs: number) {
    this.writer = new QueueWriter(new Draft(), keys);
    this.#keys = keys;
    this.#call = call;
    this.#nowMs = nowMs;
  }

  /** Returns the number of entries that have fitted into the transaction. */
  async admit(entries: readonly (Message | string)[]): Promise<number> {
    const hashes = entries.map((entry) =>
      typeof entry === 'string' ? entry : entry.group && hashName(entry.group),
    );
    await Promise.all(Array.from(new Set(hashes), (hash) => this.#load(hash, entries)));
    let chars = 0;
    for (const [i, entry] of entries.entries()) {
      const { checks, success } = this.writer.draft;
      if (chars > BATCH_CHARS || checks.length + success.length + this.#groups.size > STEPS_MAX) return i;
      const moved = typeof entry === 'string' ? this.#advance(entry) : this.#add(entry, hashes[i]);
      chars += moved?.body.length ?? 0;
    }
    return entries.length;
  }

  finish(): Draft {
    for (const [hash, group] of this.#groups) {
      if (group === undefined) this.writer.draft.delete(this.#keys.in('groups', hash));
      else this.writer.draft.put(this.#keys.in('groups', hash), group);
    }
    return this.writer.finish();
  }

  /** A batch advances a group at most once, because its next message is not delivered before the commit. */
  async #load(hash: string | undefined, entries: readonly (Message | string)[]): Promise<void> {
    if (hash === undefined) return;
    const group = (await this.#call.read<Group>(this.#keys.in('groups', hash)))?.value;
    this.#groups.set(hash, group);
    if (group === undefined || group.head === group.tail || !entries.includes(hash)) return;
    const after = this.#keys.groupMember(hash, group.head).key;
    const [first] = (
      await this.#call.scan<Message>(this.#keys.in('groups', `${hash}/`), { after, rowsMax: 1 })
    ).rows;
    if (first === undefined) return;
    this.writer.draft.check(first, first.revision);
    this.#firstMembers.set(hash, first);
  }

  #add(given: Message, hash: string | undefined): Message {
    const { delayMs = 0, revision, isRedriven } = given;
    // The revision is from some moment of its millisecond.
    const dueMs =
      isRedriven === true ? this.#nowMs : wallMsOfRevision(revision) + delayMs + Math.sign(delayMs);
    // Even without a delay it needs a time, because its id could lie within a row of other messages of its transaction.
    const message = { ...given, delayMs: undefined, isRedriven: undefined, dueMs };
    const group = hash === undefined ? undefined : this.#groups.get(hash);
    if (hash === undefined || group === undefined) {
      if (hash !== undefined) this.#groups.set(hash, { head: 0, tail: 0 });
      return this.#makeReady(message);
    }
    const tail = group.tail + 1;
    const member = {
      ...this.#keys.groupMember(hash, tail),
      value: message,
    };
    this.writer.putMember(member, member.value);
    if (!this.#firstMembers.has(hash)) this.#firstMembers.set(hash, member);
    this.#groups.set(hash, { ...group, tail });
    return message;
  }

  /** Rows can be missing if another process has drained these entries since the scan. The transaction then fails its checks. */
  #advance(hash: string): Message | undefined {
    const [group, next] = [this.#groups.get(hash), this.#firstMembers.get(hash)];
    this.#groups.set(
      hash,
      group && next && { ...group, head: Number.parseInt(next.key.slice(-SEQUENCE_DIGITS), 16) },
    );
    if (next === undefined) return undefined;
    this.writer.draft.delete(next);
    return this.#makeReady({ ...next.value, dueMs: Math.max(next.value.dueMs ?? 0, this.#nowMs) });
  }

  #makeReady(message: Message): Message {
    this.writer.unblock();
    this.writer.makeReady([message]);
    return message;
  }
}

/** The time of the first timer, in milliseconds since 1970; infinite without one. */
export function findFirstDueMs(keys: QueueKeys, { rows }: Rows<unknown>): number {
  return rows.length === 0 ? Number.POSITIVE_INFINITY : (keys.readTimer(rows[0].key)?.dueMs ?? 0);
}

/** Ends some of the visibility timeouts that are due. @returns whether there was none */
export async function fireTimers(keys: QueueKeys, call: Call): Promise<boolean> {
  const { rows, nowMs } = await call.scan(keys.in('timers'), { rowsMax: BATCH_MAX });
  const due = rows.flatMap(({ key }) => keys.readTimer(key) ?? []).filter(({ dueMs }) => dueMs <= nowMs);
  if (due.length === 0) return true;
  const parked = await Promise.all(due.map((timer) => call.read<Parked>(keys.in('parked', timer.parked))));
  const writer = new QueueWriter(new Draft(), keys);
  let chars = 0;
  for (let i = 0; i < due.length && chars <= BATCH_CHARS; i++) chars += fire(writer, keys, due[i], parked[i]);
  await call.commit(writer.finish());
  return false;
}

/** Returns the characters of the body that it has moved. */
function fire(
  writer: QueueWriter,
  keys: QueueKeys,
  timer: { readonly dueMs: number; readonly parked: string },
  row: Row<Parked> | undefined,
): number {
  writer.draft.check(keys.in('parked', timer.parked), row?.revision ?? false);
  if (row?.value.dueMs !== timer.dueMs) {
    writer.draft.delete(keys.timer(timer.dueMs, timer.parked));
    return 0;
  }
  const { message } = row.value;
  writer.unpark(timer.parked, timer.dueMs);
  writer.fail(
    { ...message, error: 'the visibility timeout has expired', timeouts: (message.timeouts ?? 0) + 1 },
    0,
    0,
  );
  return message.body.length;
}
