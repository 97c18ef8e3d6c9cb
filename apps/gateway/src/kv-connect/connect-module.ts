import { Module } from '@nestjs/common';
import { LongWork } from '../exchange/long-work.ts';
import type { StoreClient } from '../store-client.ts';
import { CLIENT } from '../tokens.ts';
import { ConnectController } from './connect-controller.ts';
import { ConnectOperations } from './connect-operations.ts';

/** KV Connect, the protocol of Deno KV. */
@Module({
  controllers: [ConnectController],
  providers: [
    {
      provide: ConnectOperations,
      inject: [CLIENT, LongWork],
      useFactory: (client: StoreClient, longWork: LongWork) => new ConnectOperations(client, longWork),
    },
  ],
})
export class ConnectModule {}
