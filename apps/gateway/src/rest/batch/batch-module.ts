import { Module } from '@nestjs/common';
import { BatchController } from './batch-controller.ts';

/** Batches of independent operations. */
@Module({ controllers: [BatchController] })
export class BatchModule {}
