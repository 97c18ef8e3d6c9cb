import type { Named } from '@holdfast/transport';
import type { OwnerInfo } from '../producers/owner-info.ts';

/** Which changes become events, and where they go. It cannot be changed, because the events would no longer add up. */
export interface FeedSelection {
  /** The name of a queue in the same keyspace. */
  readonly queue: string;
  /** Only keys that begin with this text. */
  readonly prefix: string;
  /** A condition in the language of `WHERE`: only changes whose old or new value fulfils it. */
  readonly where?: string | undefined;
  /** Begins with an event for each row that exists. */
  readonly includeExisting: boolean;
}

export interface FeedDefinition extends FeedSelection {
  /** No event for a write that leaves the value as it was, so that a worker can write a derived field back. */
  readonly omitUnchanged: boolean;
  /** The feed waits while its queue has this many messages in any state. */
  readonly maxBacklog: number;
  /** The feed fails when it is further behind, in milliseconds. */
  readonly maxLagMs: number;
  /** Of its messages. Default: as for any message. */
  readonly maxAttempts?: number | undefined;
  readonly backoffMs?: number | undefined;
}

export type FeedRequest = Named &
  Pick<FeedDefinition, 'queue'> & {
    readonly [Name in Exclude<keyof FeedDefinition, 'queue'>]?: FeedDefinition[Name] | undefined;
  };

export interface FeedRestart extends Named {
  /** Begins with an event for each row that exists. Default: as in the definition of the feed. */
  readonly includeExisting?: boolean | undefined;
}

export const FEED_STATES = ['copying', 'running', 'blocked', 'failed'] as const;
export const FEED_FAILURES = ['lag_exceeded', 'history_lost', 'restored'] as const;
export type FeedFailure = (typeof FEED_FAILURES)[number];

export interface FeedInfo extends FeedDefinition {
  readonly name: string;
  /** Who has put it last. Undefined: a client of the data nodes. */
  readonly owner?: OwnerInfo | undefined;
  /** `copying`: it enqueues the existing rows. `blocked`: its queue is full. `failed`: it has stopped until it is restarted. */
  readonly state: (typeof FEED_STATES)[number];
  /**
   * `lag_exceeded`: it was more than `maxLagMs` behind. `history_lost`: the nodes no longer have its next changes. `restored`: a
   * restore has replaced the keyspace, or the backup lacks changes that the feed had not enqueued.
   */
  readonly failure?: FeedFailure | undefined;
  /** Its events are the changes after this revision, and the existing rows are those at it. */
  readonly startRevision: number;
  /** All changes up to this revision have been enqueued. */
  readonly revision: number;
  /** The age of that revision in milliseconds, without stops of the cluster. Without changes, it rises to 15 seconds. */
  readonly lagMs: number;
  /** The number of events that it has enqueued. */
  readonly events: number;
}

export interface FeedPage {
  readonly feeds: readonly FeedInfo[];
  /** The `after` of the next page; undefined on the last one. */
  readonly next?: string | undefined;
}
