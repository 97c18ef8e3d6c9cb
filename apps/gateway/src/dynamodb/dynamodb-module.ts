import type { AccessKeyRing } from '@holdfast/access';
import type { Clock } from '@holdfast/io';
import { Module } from '@nestjs/common';
import { ACCESS_KEYS, CLOCK } from '../core/tokens.ts';
import { DynamoDbController } from './dynamodb-controller.ts';
import { SignatureGate } from './signature-gate.ts';

/** The API of DynamoDB. Its semantics are in `libs/features/dynamodb`. */
@Module({
  controllers: [DynamoDbController],
  providers: [
    {
      provide: SignatureGate,
      inject: [ACCESS_KEYS, CLOCK],
      useFactory: (keys: Pick<AccessKeyRing, 'open'> | null, clock: Clock) => new SignatureGate(keys, clock),
    },
  ],
})
export class DynamoDbModule {}
