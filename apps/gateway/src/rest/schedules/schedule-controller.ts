import { RequireToken } from '@holdfast/access';
import { Resource, RouteOptions } from '@holdfast/http';
import { scheduleNotFound } from '@holdfast/coordination';
import { Controller, Delete, Get, HttpCode, Param, Post, Put } from '@nestjs/common';
import { permitSchedule } from '../../core/caller/caller-coordination.ts';
import { CoordinationEndpoint } from '../coordination/coordination-docs.ts';
import { type CoordinationExchange, Exchange } from '../coordination/coordination-exchange.ts';
import { KEYSPACE } from '../openapi/parts.ts';
import { listQueuesSchema } from '../queues/queue-schema.ts';
import {
  deletedSchema,
  newScheduleSchema,
  runSchema,
  schedulePageSchema,
  scheduleSchema,
} from './schedule-schema.ts';
import { emptySchema } from '../coordination/coordination-schema.ts';

/** Schedules of applications. Those of jobs are served by the admin app. */
@Controller('v1/keyspaces/:keyspace/schedules/*')
@Resource({ tag: 'Queues' })
export class ScheduleController {
  @Put()
  @RequireToken()
  @CoordinationEndpoint({
    operationId: 'putQueueSchedule',
    isConditional: true,
    recordedAs: 'call',
    summary: 'Create or replace a schedule',
    description:
      'It enqueues exactly one message for each occurrence of a cron expression. The same definition again changes only its owner. Temporary tokens cannot put a schedule.',
    body: newScheduleSchema,
    result: scheduleSchema,
  })
  async put(@Exchange() exchange: CoordinationExchange): Promise<string> {
    const request = { ...exchange.target(), ...exchange.body(newScheduleSchema) };
    return exchange.respond(
      await exchange.runOnce((options) => exchange.coordination.putSchedule(request, options), {
        permit: (caller) => void permitSchedule(caller, request),
      }),
    );
  }

  @Get()
  @RequireToken()
  @RouteOptions({ exposeHeadRoute: false })
  @CoordinationEndpoint({
    operationId: 'getQueueSchedule',
    summary: 'Read a schedule',
    description:
      'Its definition, and its last and next occurrences. `HF_SCHEDULE_NOT_FOUND` if there is none.',
    result: scheduleSchema,
  })
  async get(@Exchange() exchange: CoordinationExchange): Promise<string> {
    const named = exchange.target();
    const schedule = await exchange.coordination.getSchedule(named, exchange.options());
    if (schedule !== undefined) return exchange.respond(schedule);
    throw scheduleNotFound(named);
  }

  @Post()
  @HttpCode(200)
  @RequireToken()
  @CoordinationEndpoint({
    operationId: 'pauseQueueSchedule',
    action: 'pause',
    recordedAs: 'call',
    summary: 'Pause a schedule',
    description: 'Skips its occurrences until it is resumed, even if it is put again.',
    body: emptySchema,
    result: scheduleSchema,
  })
  @CoordinationEndpoint({
    operationId: 'resumeQueueSchedule',
    action: 'resume',
    recordedAs: 'call',
    summary: 'Resume a schedule',
    description: 'Continues with the next occurrence in the future.',
    body: emptySchema,
    result: scheduleSchema,
  })
  @CoordinationEndpoint({
    operationId: 'runQueueSchedule',
    action: 'run',
    recordedAs: 'call',
    summary: 'Run a schedule now',
    description:
      'Enqueues one additional message now, even during a pause, and returns its id. Needs the right to write its queue. `HF_CONFLICT` if `overlap` is `skip` and the last message is unfinished.',
    body: emptySchema,
    result: runSchema,
  })
  async act(@Exchange() exchange: CoordinationExchange): Promise<string> {
    const action = exchange.action('pause', 'resume', 'run');
    const named = exchange.target();
    exchange.body(emptySchema);
    return exchange.respond(
      await exchange.runOnce<object>((options) => exchange.coordination[`${action}Schedule`](named, options)),
    );
  }

  @Delete()
  @RequireToken()
  @CoordinationEndpoint({
    operationId: 'deleteQueueSchedule',
    recordedAs: 'call',
    summary: 'Delete a schedule',
    description: 'The messages that it has enqueued stay in their queue.',
    result: deletedSchema,
  })
  async delete(@Exchange() exchange: CoordinationExchange): Promise<string> {
    const named = exchange.target();
    return exchange.respond(
      await exchange.runOnce((options) => exchange.coordination.deleteSchedule(named, options)),
    );
  }
}

/** The schedules of a keyspace. */
@Controller('v1/keyspaces/:keyspace/schedules')
@Resource({ tag: 'Queues' })
export class ScheduleListController {
  @Get()
  @RequireToken()
  @RouteOptions({ exposeHeadRoute: false })
  @CoordinationEndpoint({
    operationId: 'listQueueSchedules',
    path: [KEYSPACE],
    summary: 'List schedules',
    description: 'In the order of their names.',
    query: listQueuesSchema,
    result: schedulePageSchema,
  })
  async list(
    @Param('keyspace') keyspace: string,
    @Exchange() exchange: CoordinationExchange,
  ): Promise<string> {
    const request = { keyspace, ...exchange.query(listQueuesSchema) };
    const page = await exchange.coordination.listSchedules(request, exchange.options());
    exchange.context.spendOperations(Math.max(0, page.schedules.length - 1));
    return exchange.respond(page);
  }
}
