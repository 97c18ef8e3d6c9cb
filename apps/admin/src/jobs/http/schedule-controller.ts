import { type Caller, CurrentCaller, RequireToken } from '@holdfast/access';
import { Endpoint, readIfVersion, Resource } from '@holdfast/http';
import {
  IF_VERSION,
  parameter,
  problem,
  ref,
  REQUEST_ID,
  toJsonSchema,
  success,
  text,
} from '@holdfast/http/openapi';
import { Body, Controller, Delete, Get, HttpCode, Inject, Param, Put, Req } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import { z } from 'zod';
import { SCHEDULES } from '../../tokens.ts';
import type { ScheduledJobs } from '../scheduled-jobs.ts';
import { CHANGE_PROBLEMS, listSchema, MISSING, PROBLEMS } from './job-docs.ts';
import {
  newScheduleSchema,
  scheduleJson,
  type ScheduleJson,
  scheduleNameSchema,
  scheduleSchema,
} from './job-schema.ts';

const named = z.object({ name: scheduleNameSchema });
const NAME = parameter('path', 'name', 'Name of the schedule.', text);

/** `/v1/schedules`: recurring jobs, for callers with the rights that the jobs need. */
@Controller('v1/schedules')
@Resource({ tag: 'Jobs', schemas: { Schedule: toJsonSchema(scheduleSchema, 'output') } })
export class ScheduleController {
  constructor(@Inject(SCHEDULES) private readonly schedules: ScheduledJobs) {}

  @Get()
  @RequireToken()
  @Endpoint({
    operationId: 'listSchedules',
    summary: 'List schedules',
    parameters: [REQUEST_ID],
    responses: { ...PROBLEMS, 200: success('By name.', listSchema('schedules', ref('Schedule'))) },
  })
  async list(@CurrentCaller() caller: Caller): Promise<{ readonly schedules: readonly ScheduleJson[] }> {
    return { schedules: (await this.schedules.list(caller)).map(scheduleJson) };
  }

  /** Creates or replaces the schedule. */
  @Put(':name')
  @RequireToken()
  @Endpoint({
    operationId: 'putSchedule',
    summary: 'Make or replace a schedule',
    description:
      'While its last job waits or runs, no further one is made. Missed occurrences make one job together.',
    parameters: [NAME, IF_VERSION, REQUEST_ID],
    responses: {
      ...CHANGE_PROBLEMS,
      412: problem('It has another version.'),
      200: success('The schedule.', ref('Schedule')),
    },
  })
  async put(
    @CurrentCaller() caller: Caller,
    @Param({ schema: named }) { name }: z.output<typeof named>,
    @Body({ schema: newScheduleSchema }) asked: z.output<typeof newScheduleSchema>,
    @Req() request: FastifyRequest,
  ): Promise<ScheduleJson> {
    const { kind, parameters, time_zone: timeZone, owner_key: ownerKey } = asked;
    const cron = asked.cron ?? `@every ${asked.every_seconds}s`;
    return scheduleJson(
      await this.schedules.put(
        caller,
        name,
        { kind, parameters, cron, timeZone, ownerKey },
        readIfVersion(request.headers),
      ),
    );
  }

  /** Deletes the schedule, but not its jobs. */
  @Delete(':name')
  @HttpCode(204)
  @RequireToken()
  @Endpoint({
    operationId: 'deleteSchedule',
    summary: 'Delete a schedule',
    description: 'Its jobs remain.',
    parameters: [NAME, REQUEST_ID],
    responses: { ...CHANGE_PROBLEMS, ...MISSING, 204: { description: 'Deleted.' } },
  })
  async delete(@CurrentCaller() caller: Caller, @Param('name') name: string): Promise<void> {
    await this.schedules.delete(caller, name);
  }
}
