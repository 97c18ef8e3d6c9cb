import { Module } from '@nestjs/common';
import { JobController } from './http/job-controller.ts';
import { JobKindController } from './http/job-kind-controller.ts';
import { ScheduleController } from './http/schedule-controller.ts';

/** Jobs, their kinds and their schedules. */
@Module({ controllers: [JobController, JobKindController, ScheduleController] })
export class JobsModule {}
