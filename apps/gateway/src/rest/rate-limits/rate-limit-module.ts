import { Module } from '@nestjs/common';
import { RateLimitController } from './rate-limit-controller.ts';

/** Rate limits. */
@Module({ controllers: [RateLimitController] })
export class RateLimitModule {}
