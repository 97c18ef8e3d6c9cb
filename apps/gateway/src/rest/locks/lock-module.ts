import { Module } from '@nestjs/common';
import { LockController } from './lock-controller.ts';
import { WaitsModule } from '../coordination/waits-module.ts';

/** Locks. */
@Module({ imports: [WaitsModule], controllers: [LockController] })
export class LockModule {}
