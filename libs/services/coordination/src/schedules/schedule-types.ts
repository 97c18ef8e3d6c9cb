import type {
  GetQueueScheduleResult,
  ListQueueSchedulesResult,
  PutQueueScheduleBody,
} from '@holdfast/transport/api';

/** When a schedule enqueues which message. */
export interface ScheduleDefinition extends PutQueueScheduleBody {}

/** The definition of a schedule, and its progress. Times are milliseconds since 1970. */
export interface ScheduleInfo extends GetQueueScheduleResult {}

/** One page of the schedules of a keyspace. */
export interface SchedulePage extends ListQueueSchedulesResult {}
