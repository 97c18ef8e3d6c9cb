import { encodeUtf8 } from '@holdfast/io';
import { findJsonProblem, StrictParser } from '@holdfast/json';
import { badRequest, HoldfastError } from '@holdfast/wire';

const HOUR_MS = 60 * 60 * 1000;

/** The name of a lock, an election, a queue, a rate limit, a holder or a message group, and a deduplication id, in bytes of UTF-8. */
export const NAME_BYTES_MAX = 255;
/** The wait of one request for a lock, a leader or a message, in milliseconds. */
export const WAIT_MS_MAX = 5 * 60 * 1000;
/** The shortest time to live of a lease, in milliseconds. */
export const LEASE_TTL_MS_MIN = 500;
/** The longest time to live of a lease, in milliseconds: a day. */
export const LEASE_TTL_MS_MAX: number = 24 * HOUR_MS;
/** The time to live of the lease of a lock, in milliseconds. */
export const LOCK_TTL_MS_DEFAULT = 10_000;
/**
 * Keys and requests for locks that one lease has.
 *
 * They are removed by one transaction.
 */
export const LEASE_KEYS_MAX = 1000;
/** The keys of one lease together, in bytes. */
export const LEASE_KEY_BYTES_MAX: number = 256 * 1024;
/** Requests that hold or wait for one lock. */
export const LOCK_REQUESTS_MAX = 1000;
/** The waiting requests that the state of a lock describes. Every observer of an election reads them. */
export const LOCK_WAITERS_LISTED_MAX = 20;
/** The value of a lock or of a candidate, in bytes. */
export const LOCK_VALUE_BYTES_MAX = 4096;
/** Messages that one request enqueues, receives, acknowledges or redrives, and the fences of a transaction. */
export const MESSAGES_MAX = 100;
/** The bodies of the messages that one request adds to one queue, in bytes. */
export const MESSAGE_BYTES_MAX: number = 256 * 1024;
/** The highest priority of a message. */
export const PRIORITY_MAX = 255;
/** The deliveries of one message. */
export const ATTEMPTS_MAX = 10_000;
/** The delay of a message, a deduplication window, and the period of a rate limit, in milliseconds: 366 days. */
export const DELAY_MS_MAX: number = 366 * 24 * HOUR_MS;
/** A visibility timeout, in milliseconds: twelve hours. */
export const VISIBILITY_MS_MAX: number = 12 * HOUR_MS;
/** The default visibility timeout, in milliseconds. */
export const VISIBILITY_MS_DEFAULT = 30_000;
/** The back-off between two attempts of a message, in milliseconds: an hour. */
export const BACKOFF_MS_MAX: number = HOUR_MS;
/** The body of the messages of a schedule, in bytes. */
export const SCHEDULE_BODY_BYTES_MAX: number = 16 * 1024;
/** The cron expression of a schedule, in characters. */
export const CRON_CHARS_MAX = 256;
/** The schedules of one keyspace. */
export const KEYSPACE_SCHEDULES_MAX = 1000;
/**
 * The schedules of all keyspaces.
 *
 * Each has a timer in the process of the leader of `meta`.
 */
export const CLUSTER_SCHEDULES_MAX = 100_000;
/** How late an occurrence of a schedule can be enqueued, in milliseconds. The shortest window outlasts a failover. */
export const CATCH_UP_MS_MIN = 10_000;
/** The default for how late an occurrence can be enqueued, in milliseconds. */
export const CATCH_UP_MS_DEFAULT: number = 24 * HOUR_MS;

/** The change feeds of one keyspace. */
export const FEEDS_PER_KEYSPACE_MAX = 16;
/**
 * The change feeds of a cluster.
 *
 * Each has a watch in one process, and a hold that every node reads.
 */
export const FEEDS_PER_CLUSTER_MAX = 1000;
/**
 * The prefix of a change feed, in bytes of UTF-8.
 *
 * Each of its messages stores it.
 */
export const FEED_PREFIX_BYTES_MAX = 1024;
/** The default number of messages in its queue at which a change feed waits. */
export const FEED_BACKLOG_DEFAULT = 100_000;
/** The highest `max_backlog` of a change feed. */
export const FEED_BACKLOG_MAX = 100_000_000;
/** A change feed also waits while the events above 64 KiB in its queue have so many bytes together. */
export const FEED_OVERFLOW_BYTES_MAX: number = 1024 * 1024 * 1024;
/** The lowest setting for the lag at which a change feed fails, in milliseconds. */
export const FEED_LAG_MS_MIN = 60_000;
/** The default lag at which a change feed fails, in milliseconds. */
export const FEED_LAG_MS_DEFAULT: number = 24 * HOUR_MS;
/**
 * The highest `max_lag_ms` of a change feed, in milliseconds.
 *
 * It also bounds the history that the feed holds.
 */
export const FEED_LAG_MS_MAX: number = 7 * 24 * HOUR_MS;

/** The states by which messages are counted and listed. */
export const MESSAGE_STATES = ['ready', 'delayed', 'blocked', 'in_flight', 'dead'] as const;

/** Refuses anything but an integer from `min` to `max`. @throws HoldfastError `HF_BAD_REQUEST` */
export function checkInteger(what: string, value: number, min: number, max = Number.MAX_SAFE_INTEGER): void {
  if (!Number.isInteger(value) || value < min || value > max)
    throw badRequest(`${what} must be an integer from ${min} to ${max}`);
}

/** Refuses a name that is empty or too long, or has control characters. @throws HoldfastError `HF_BAD_REQUEST` */
export function checkName(what: string, name: string): void {
  const bytes = name.length > NAME_BYTES_MAX ? 0 : (encodeUtf8(name)?.length ?? 0);
  if (bytes === 0 || bytes > NAME_BYTES_MAX || /\p{Cc}/u.test(name))
    throw badRequest(`${what} must have 1 to ${NAME_BYTES_MAX} bytes of UTF-8 and no control characters`);
}

/** Returns the size of a JSON text without duplicate members, in bytes. @throws HoldfastError `HF_BAD_REQUEST`, `HF_VALUE_TOO_LARGE` */
export function checkJson(what: string, text: string, bytesMax: number): number {
  const bytes = encodeUtf8(text);
  if (bytes === undefined) throw badRequest(`${what} has a lone surrogate`);
  if (bytes.length > bytesMax) {
    const detail = `${what} has ${bytes.length} bytes; the limit is ${bytesMax}`;
    throw new HoldfastError('HF_VALUE_TOO_LARGE', { detail });
  }
  const problem = findJsonProblem(bytes);
  if (problem !== undefined) throw badRequest(`${what} is not valid JSON: ${problem}`);
  // The text becomes a part of responses, which a strict parser would reject together with all other messages in them.
  try {
    new StrictParser(bytes, new Set(), 0).checkAsRawValue();
  } catch (error) {
    throw error instanceof SyntaxError ? badRequest(`${what} is ${error.message}`) : error;
  }
  return bytes.length;
}
