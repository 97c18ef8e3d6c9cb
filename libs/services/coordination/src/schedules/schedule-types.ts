import type * as Api from '@holdfast/transport/api';

export interface ScheduleDefinition extends Api.PutQueueScheduleBody {}

/** Times are milliseconds since 1970. */
export interface ScheduleInfo extends Api.GetQueueScheduleResult {}

export interface SchedulePage extends Api.ListQueueSchedulesResult {}
