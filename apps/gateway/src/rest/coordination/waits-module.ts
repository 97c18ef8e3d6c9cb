import { Module } from '@nestjs/common';
import { Waits } from './waits.ts';

/** The long polls of locks, elections and queues, which share one limit. */
@Module({ providers: [Waits], exports: [Waits] })
export class WaitsModule {}
