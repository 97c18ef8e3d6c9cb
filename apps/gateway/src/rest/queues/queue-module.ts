import { Module } from '@nestjs/common';
import { QueueController, QueueListController } from './queue-controller.ts';
import { WaitsModule } from '../coordination/waits-module.ts';

/** Queues. */
@Module({ imports: [WaitsModule], controllers: [QueueController, QueueListController] })
export class QueueModule {}
