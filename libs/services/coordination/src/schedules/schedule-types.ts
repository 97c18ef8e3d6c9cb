import type { NewMessage } from '@holdfast/transport';
import type { OwnerInfo } from '../producers/owner-info.ts';

export interface ScheduleDefinition extends Pick<
  NewMessage,
  'priority' | 'group' | 'maxAttempts' | 'backoffMs'
> {
  /** Five fields from the minute to the day of the week, six with the second first, a macro such as `@daily`, or `@every 90m`. */
  readonly cron: string;
  /** A name of the IANA database. Default `UTC`. */
  readonly timeZone?: string | undefined;
  /** The name of a queue in the same keyspace. */
  readonly queue: string;
  /** The body of every message: JSON text of at most 16 KiB. Default `null`. */
  readonly body?: string | undefined;
  /**
   * An occurrence that could not be enqueued for longer than this is skipped, in milliseconds: 10 seconds to 366 days. Default: a day.
   */
  readonly catchUpMs?: number | undefined;
  /** With `skip`, an occurrence is skipped while the last message of the schedule is waiting or in flight. Default `allow`. */
  readonly overlap?: 'allow' | 'skip' | undefined;
  /**
   * Through a gateway: the API key that gets the schedule, and needs the rights for it. An administrator of the cluster gives its id,
   * and anybody else the whole key. Default: the caller, which must then be an API key or the root key.
   */
  readonly ownerKey?: string | undefined;
}

/** Times are milliseconds since 1970. */
export interface ScheduleInfo extends Omit<ScheduleDefinition, 'ownerKey'> {
  readonly name: string;
  readonly timeZone: string;
  readonly body: string;
  readonly catchUpMs: number;
  readonly overlap: 'allow' | 'skip';
  /** Its occurrences are skipped until it is resumed. */
  readonly paused: boolean;
  /** Its API key, or the root key. Undefined if a client of the data nodes has put it. */
  readonly owner?: OwnerInfo | undefined;
  /** The first occurrence that has not been enqueued. It is in the past while the schedule is behind or paused. */
  readonly nextAtMs: number;
  /** The last occurrence that was enqueued. */
  readonly lastAtMs?: number | undefined;
  /** The latest time span whose occurrences were skipped because of `catchUpMs`, `overlap` or a pause. It includes both ends. */
  readonly skipped?: { readonly fromMs: number; readonly untilMs: number } | undefined;
  /** Why it has stopped, for example because its API key has ended. Putting it again restarts it. */
  readonly failure?: string | undefined;
}

export interface SchedulePage {
  /** In the order of their names. */
  readonly schedules: readonly ScheduleInfo[];
  /** The `after` of the next page; undefined on the last one. */
  readonly next?: string | undefined;
}
