import { REVISION_SUFFIX_BYTES, revisionOfWallMs, wallMsOfRevision } from '@holdfast/wire';
import { PRIORITY_MAX } from '../limits.ts';
import type { Row } from '../rows/call.ts';
import { atRevision, type Place, splitRevision, toSortable } from '../rows/keys.ts';
import type { Message, MessageId, UncommittedMessage } from './message.ts';

/**
 * The kinds of rows of a queue, by the character after its name. The ready messages come last but for the rows that an enqueue
 * writes, so that a split of a long backlog leaves everything that a worker touches in one range.
 */
export const Lane = {
  /** By id: the rest of the key of a message that has a `dueMs`, or waits for its group. */
  places: 'P',
  /** The counters other than `enqueued`. */
  counters: 'a',
  /** By id: a `Message`. */
  dead: 'b',
  /** By group: a {@link Group}. By group and sequence number: a `Message` that waits for an earlier one. */
  groups: 'c',
  /** By receipt: a {@link Parked}. */
  parked: 'd',
  /** By revision: a list of {@link InboxEntry}. */
  inbox: 'e',
  /** By time and the name of a parked row: nothing. */
  timers: 'f',
  /** By priority and the time at which they are due: a list of messages. Delayed ones become ready without being moved. */
  ready: 'g',
  /** The counter of enqueued messages. */
  enqueued: 'h',
  /** While feeds have the queue: their prefixes. Every enqueue checks it, so it is next to that counter. */
  claim: 'hc',
  /** Written by the deletion of the last feed. The queue has only events until `enqueued` gets a later revision. */
  released: 'hr',
  /** By deduplication id: an {@link Accepted}. It expires at the end of the window. */
  accepted: 'i',
  /** By the `overflow` of a message and a number: a part of its body, as UTF-8. */
  overflow: 'v',
} as const;

/** The counters of a queue. `enqueued` and `finished` only grow; the others are current amounts. */
export type Counter = 'enqueued' | 'finished' | 'inFlight' | 'dead' | 'blocked' | 'overflowBytes';
/** All counters, in the order in which the statistics read them. */
export const COUNTERS: readonly Counter[] = [
  'enqueued',
  'finished',
  'inFlight',
  'dead',
  'blocked',
  'overflowBytes',
];

/**
 * The state of a message group. It exists while one message of the group is ready, delayed or in flight. The others have
 * numbers above `head`, up to `tail`.
 */
export interface Group {
  readonly head: number;
  readonly tail: number;
}

/** A message in flight, whose visibility timeout ends at `dueMs`, in milliseconds since 1970. */
export interface Parked {
  readonly message: Message;
  readonly dueMs: number;
}

/**
 * What an enqueue or an acknowledgement cannot complete without reading: a message with a delay or a group, or the hash of a group
 * whose current message has left the queue.
 */
export type InboxEntry = UncommittedMessage | string;

/** The index of a message of the transaction that has written the row. A restore writes the whole id. */
export type Accepted = number | MessageId;

const TIME_DIGITS = 12;
/** The hexadecimal digits of a message's number within its group, in keys. */
export const SEQUENCE_DIGITS = 12;
/** The hexadecimal digits of a message's position within its transaction, in keys. */
export const INDEX_DIGITS = 3;

/** The keys of one queue. */
export class QueueKeys {
  readonly keyspace: string;
  readonly prefix: string;

  constructor(companion: string, name: string) {
    this.keyspace = companion;
    this.prefix = `q${name}\0`;
  }

  /** An identifier that is unique among all queues. */
  get id(): string {
    return `${this.keyspace} ${this.prefix}`;
  }

  in(lane: keyof typeof Lane, rest = ''): Place {
    return { keyspace: this.keyspace, key: this.prefix + Lane[lane] + rest };
  }

  counter(name: Counter): Place {
    return name === 'enqueued' ? this.in('enqueued') : this.in('counters', name);
  }

  /** The prefix of the ready messages of one priority. */
  readyAt(priority = 0): Place {
    return this.in('ready', toSortable(PRIORITY_MAX - priority, 2));
  }

  /** The key of a row that begins with this message, and the position of the message in the order of delivery. */
  ready(message: Message): Place {
    const { priority, dueMs } = message;
    const prefix = dueMs === undefined ? this.readyAt(priority).key : this.dueAt(priority, dueMs);
    return { keyspace: this.keyspace, key: prefix + toSortableId(message) };
  }

  /** The first key of the messages of a priority that are due at this time or later. */
  dueAt(priority: number | undefined, dueMs: number): string {
    return atRevision(this.readyAt(priority).key, revisionOfWallMs(dueMs));
  }

  /** The inverse of {@link ready}; undefined for the key of another lane. */
  readReady(key: string): { readonly priority: number; readonly dueMs: number } | undefined {
    const at = this.prefix.length + 1;
    if (key[at - 1] !== Lane.ready) return undefined;
    const { revision } = splitRevision(key.slice(0, at + 2 + REVISION_SUFFIX_BYTES));
    return {
      priority: PRIORITY_MAX - Number.parseInt(key.slice(at, at + 2), 16),
      dueMs: wallMsOfRevision(revision),
    };
  }

  place(id: MessageId): Place {
    return this.in('places', toSortableId(id));
  }

  dead(id: MessageId): Place {
    return this.in('dead', toSortableId(id));
  }

  groupMember(group: string, sequence: number): Place {
    return this.in('groups', `${group}/${toSortable(sequence, SEQUENCE_DIGITS)}`);
  }

  timer(dueMs: number, parked: string): Place {
    return this.in('timers', toSortable(dueMs, TIME_DIGITS) + parked);
  }

  /** The inverse of {@link timer}; undefined for the key of another lane. */
  readTimer(key: string): { readonly dueMs: number; readonly parked: string } | undefined {
    const at = this.prefix.length + 1;
    if (key[at - 1] !== Lane.timers) return undefined;
    return {
      dueMs: Number.parseInt(key.slice(at, at + TIME_DIGITS), 16),
      parked: key.slice(at + TIME_DIGITS),
    };
  }
}

function toSortableId({ revision, index }: MessageId): string {
  return atRevision('', revision) + toSortable(index, INDEX_DIGITS);
}

/** The id of the message that has taken a deduplication id. */
export function toAcceptedId({ value, revision }: Pick<Row<Accepted>, 'value' | 'revision'>): MessageId {
  return typeof value === 'number' ? { revision, index: value } : value;
}

/** Completes a message that lacks its revision with that of its row. */
export function toMessage(
  message: UncommittedMessage,
  { revision }: Pick<Row<unknown>, 'revision'>,
): Message {
  return { ...message, revision: message.revision ?? revision };
}
