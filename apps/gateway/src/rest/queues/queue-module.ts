import { Module } from '@nestjs/common';
import { QueueController } from './queue-controller.ts';
import { WaitsModule } from '../coordination/waits-module.ts';

/** Queues. */
@Module({ imports: [WaitsModule], controllers: [QueueController] })
export class QueueModule {}
