import type { Authenticator } from '@holdfast/access';
import type { Clock } from '@holdfast/io';
import { Module } from '@nestjs/common';
import type { CursorSecret } from '../core/cursors/cursor-secret.ts';
import { AUTHENTICATOR, CLOCK, CURSOR_SECRET } from '../core/tokens.ts';
import { Credentials } from './credentials.ts';
import { DynamoDbController } from './dynamodb-controller.ts';
import { SignatureGate } from './signature-gate.ts';

/** The API of DynamoDB. Its semantics are in `libs/features/dynamodb`. */
@Module({
  controllers: [DynamoDbController],
  providers: [
    {
      provide: Credentials,
      inject: [CURSOR_SECRET],
      useFactory: (secret: CursorSecret) => new Credentials(secret),
    },
    {
      provide: SignatureGate,
      inject: [Credentials, AUTHENTICATOR, CLOCK],
      useFactory: (credentials: Credentials, authenticator: Authenticator, clock: Clock) =>
        new SignatureGate(credentials, authenticator, clock),
    },
  ],
})
export class DynamoDbModule {}
