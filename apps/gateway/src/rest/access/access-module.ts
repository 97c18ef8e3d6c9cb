import { Module } from '@nestjs/common';
import { ApiKeyController } from './api-key-controller.ts';
import { TokenController } from './token-controller.ts';
import { UsageController } from './usage-controller.ts';

/** API keys, temporary tokens and usage. */
@Module({ controllers: [ApiKeyController, TokenController, UsageController] })
export class AccessModule {}
