import type { NewMessage } from '@holdfast/transport';

export interface ScheduleDefinition extends Pick<
  NewMessage,
  'priority' | 'group' | 'maxAttempts' | 'backoffMs'
> {
  /** Five fields from the minute to the day of the week, six with the second first, or a macro such as `@daily`. */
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
}

/** Times are milliseconds since 1970. */
export interface ScheduleInfo extends ScheduleDefinition {
  readonly name: string;
  readonly timeZone: string;
  readonly body: string;
  readonly catchUpMs: number;
  /** The first occurrence that has not been enqueued. It is in the past while the schedule is behind. */
  readonly nextAtMs: number;
  /** The last occurrence that was enqueued. */
  readonly lastAtMs?: number | undefined;
  /** The latest time span whose occurrences were skipped because of `catchUpMs`. It includes both ends. */
  readonly skipped?: { readonly fromMs: number; readonly untilMs: number } | undefined;
  /** Why it has stopped: the cluster cannot evaluate its expression or time zone. Putting it again restarts it. */
  readonly failure?: string | undefined;
}

export interface SchedulePage {
  /** In the order of their names. */
  readonly schedules: readonly ScheduleInfo[];
  /** The `after` of the next page; undefined on the last one. */
  readonly next?: string | undefined;
}
