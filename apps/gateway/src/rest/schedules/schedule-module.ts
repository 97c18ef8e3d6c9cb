import { Module } from '@nestjs/common';
import { ScheduleController, ScheduleListController } from './schedule-controller.ts';

/** Schedules that enqueue messages. */
@Module({ controllers: [ScheduleController, ScheduleListController] })
export class ScheduleModule {}
