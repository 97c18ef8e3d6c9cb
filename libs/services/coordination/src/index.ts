export { listQueueSteps } from '@holdfast/transport';
export type { ChangeLogInfo, ChangeLogPage, ChangeLogs } from './change-logs/change-logs.ts';
export {
  CHANGE_LOG_RETENTION_MS,
  type ChangeLogEntry,
  hasExpiredEntries,
  POSITION_DIGITS,
  positionAfter,
  revisionAt,
} from './change-logs/log-rows.ts';
export { CoordinatingTransport } from './coordinating-transport.ts';
export type {
  AcquireRequest,
  Coordination,
  DeadLetterSelection,
  DeliveryMeter,
  Replaced,
  PurgeRequest,
  Purged,
  MessageReference,
  MessagePage,
  MessageChange,
  ListQueuesRequest,
  ListMessagesRequest,
  Enqueued,
  InspectLockRequest,
  LeaseGrant,
  LeaseInfo,
  LockGrant,
  LockMode,
  LockState,
  MessageInfo,
  MessageState,
  ListedMessage,
  QueueStats,
  RateLimitRequest,
  RateLimitResult,
  ReceivedMessage,
  ReceiveRequest,
  ReleaseRequest,
  RequestOptions,
  RetryRequest,
  RevokeOptions,
  WriteOptions,
} from './coordination.ts';
export { Coordinator } from './coordinator.ts';
export {
  FEED_FAILURES,
  FEED_STATES,
  type FeedDefinition,
  type FeedInfo,
  type FeedPage,
  type FeedRequest,
  type FeedRestart,
} from './feeds/feed-types.ts';
export { isDeduplicationRow, RESTORED_DEDUPLICATION_FORMAT } from './queues/restored-rows.ts';
export type { BackedUpCompanion, CompanionRestore } from './companion-restore.ts';
export type { FeedRecord, FeedRecovery } from './feeds/feed-recovery.ts';
export {
  fromJsonForm,
  type FromJsonForm,
  JSON_TEXT_MEMBERS,
  toCamelCase,
  toJsonForm,
  toSnakeCase,
} from './json-form.ts';
export { type HoldReaper, startHoldReaper } from './holds/hold-reaper.ts';
export { type LeaseReaper, startLeaseReaper } from './leases/lease-reaper.ts';
export { type Duty, runWhile } from './duty.ts';
export {
  ATTEMPTS_MAX,
  BACKOFF_MS_MAX,
  CATCH_UP_MS_MIN,
  CRON_CHARS_MAX,
  checkJson,
  checkName,
  DELAY_MS_MAX,
  FEED_BACKLOG_MAX,
  FEED_LAG_MS_MAX,
  FEED_LAG_MS_MIN,
  FEED_PREFIX_BYTES_MAX,
  LEASE_TTL_MS_MAX,
  LEASE_TTL_MS_MIN,
  LOCK_REQUESTS_MAX,
  LOCK_TTL_MS_DEFAULT,
  LOCK_VALUE_BYTES_MAX,
  LOCK_WAITERS_LISTED_MAX,
  MESSAGE_BYTES_MAX,
  MESSAGE_STATES,
  MESSAGES_MAX,
  NAME_BYTES_MAX,
  PRIORITY_MAX,
  SCHEDULE_BODY_BYTES_MAX,
  VISIBILITY_MS_DEFAULT,
  VISIBILITY_MS_MAX,
  WAIT_MS_MAX,
} from './limits.ts';
export { listNames, type NamesPage, type NamesRequest } from './list-names.ts';
export { type QueueTotals, readQueueTotals } from './queues/queue-totals.ts';
export type { OwnedProducers } from './producers/owned-producers.ts';
export type { OwnerInfo } from './producers/owner-info.ts';
export type { ProducerId } from './producers/producer-rows.ts';
export type { ProducerRunner, ProducerStatus } from './producers/producer-runner.ts';
export { formatMessageId, parseMessageId } from './queues/message.ts';
export { readName } from './rows/keys.ts';
export { wait } from './rows/wait.ts';
export type { JobSchedules } from './schedules/job-schedules.ts';
export { hasSeconds, readIntervalMs } from './schedules/cron.ts';
export type { ScheduleDefinition, ScheduleInfo, SchedulePage } from './schedules/schedule-types.ts';
export { scheduleNotFound } from './schedules/schedules.ts';
export type { OrphanedProducer } from './producers/owned-producers.ts';
