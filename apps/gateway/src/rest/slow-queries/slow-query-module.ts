import { Module } from '@nestjs/common';
import { SlowQueryController } from './slow-query-controller.ts';

/** The log of slow queries. */
@Module({ controllers: [SlowQueryController] })
export class SlowQueryModule {}
