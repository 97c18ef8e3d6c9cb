import { Module } from '@nestjs/common';
import { EventStreams } from './event-streams.ts';
import { WatchController } from './watch-controller.ts';

/** Watches. */
@Module({ controllers: [WatchController], providers: [EventStreams] })
export class WatchModule {}
