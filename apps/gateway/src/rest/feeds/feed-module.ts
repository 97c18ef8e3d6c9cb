import { Module } from '@nestjs/common';
import { FeedController, FeedListController } from './feed-controller.ts';

/** Change feeds. */
@Module({ controllers: [FeedController, FeedListController] })
export class FeedModule {}
