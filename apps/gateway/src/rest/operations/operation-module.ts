import { Module } from '@nestjs/common';
import { OperationController } from './operation-controller.ts';

/** The outcomes of writes. */
@Module({ controllers: [OperationController] })
export class OperationModule {}
