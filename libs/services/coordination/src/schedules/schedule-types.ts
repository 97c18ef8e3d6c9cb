import type {
  GetQueueScheduleResult,
  ListQueueSchedulesResult,
  PutQueueScheduleBody,
} from '@holdfast/transport/api';

export interface ScheduleDefinition extends PutQueueScheduleBody {}

/** Times are milliseconds since 1970. */
export interface ScheduleInfo extends GetQueueScheduleResult {}

export interface SchedulePage extends ListQueueSchedulesResult {}
