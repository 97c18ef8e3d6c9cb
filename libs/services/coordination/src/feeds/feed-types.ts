import type { Named } from '@holdfast/transport';
import type { GetFeedResult, ListFeedsResult, PutFeedBody, RestartFeedBody } from '@holdfast/transport/api';

/** Which changes become events, and where they go. It cannot be changed, because the events would no longer add up. */
export type FeedSelection = Pick<FeedDefinition, 'queue' | 'prefix' | 'where' | 'includeExisting'>;

export interface FeedDefinition extends Pick<FeedInfo, keyof PutFeedBody> {}

export interface FeedRequest extends Named, PutFeedBody {}

export interface FeedRestart extends Named, RestartFeedBody {}

export const FEED_STATES = ['copying', 'running', 'blocked', 'failed'] as const;
export const FEED_FAILURES = ['lag_exceeded', 'history_lost', 'restored'] as const;
export type FeedFailure = (typeof FEED_FAILURES)[number];

export interface FeedInfo extends GetFeedResult {}

export interface FeedPage extends ListFeedsResult {}
