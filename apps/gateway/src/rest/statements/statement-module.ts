import { Module } from '@nestjs/common';
import { StatementController } from './statement-controller.ts';

/** Queries. */
@Module({ controllers: [StatementController] })
export class StatementModule {}
