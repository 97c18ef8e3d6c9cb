import { Module } from '@nestjs/common';
import { ListController } from './list-controller.ts';
import { StatementController } from './statement-controller.ts';

/** Queries. */
@Module({ controllers: [StatementController, ListController] })
export class StatementModule {}
