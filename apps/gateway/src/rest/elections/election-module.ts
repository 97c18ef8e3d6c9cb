import { Module } from '@nestjs/common';
import { ElectionController } from './election-controller.ts';
import { WaitsModule } from '../coordination/waits-module.ts';

/** Leader elections. */
@Module({ imports: [WaitsModule], controllers: [ElectionController] })
export class ElectionModule {}
