import { Module } from '@nestjs/common';
import { ApiKeyController } from './api-key-controller.ts';
import { DynamoDbCredentialController } from './dynamodb-credential-controller.ts';
import { SecretController } from './secret-controller.ts';
import { TokenController } from './token-controller.ts';
import { UsageController } from './usage-controller.ts';

/** API keys, temporary tokens, DynamoDB credentials, wrapped secrets and usage. */
@Module({
  controllers: [
    ApiKeyController,
    TokenController,
    DynamoDbCredentialController,
    SecretController,
    UsageController,
  ],
})
export class AccessModule {}
