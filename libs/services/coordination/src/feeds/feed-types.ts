import type { Named } from '@holdfast/transport';
import type { GetFeedResult, ListFeedsResult, PutFeedBody, RestartFeedBody } from '@holdfast/transport/api';

/** Which changes become events, and where they go. It cannot be changed, because the events would no longer add up. */
export type FeedSelection = Pick<FeedDefinition, 'queue' | 'prefix' | 'where' | 'includeExisting'>;

/** A feed with its defaults filled in. The members beyond its selection can be changed. */
export interface FeedDefinition extends Pick<FeedInfo, Exclude<keyof PutFeedBody, 'ownerKey'>> {}

/** Creates a feed or changes its limits. Only the queue is required. */
export interface FeedRequest extends Named, PutFeedBody {}

/** Restarts a failed feed at the present revision, or a paused one where it has stopped. */
export interface FeedRestart extends Named, RestartFeedBody {}

/** The values of {@link FeedInfo.state}. */
export const FEED_STATES = ['copying', 'running', 'blocked', 'paused', 'failed'] as const;
/** The values of {@link FeedInfo.failure}. */
export const FEED_FAILURES = ['lag_exceeded', 'history_lost', 'restored'] as const;
/** Why a feed has stopped. */
export type FeedFailure = (typeof FEED_FAILURES)[number];

/** The definition of a feed, and its progress. */
export interface FeedInfo extends GetFeedResult {}

/** One page of the feeds of a keyspace, in the order of their names. */
export interface FeedPage extends ListFeedsResult {}
