import type { Authenticator } from '@holdfast/access';
import { HttpRequests } from '@holdfast/http';
import { Module } from '@nestjs/common';
import { Admission } from '../core/admission.ts';
import { Exchanges } from '../core/exchange/exchanges.ts';
import { Faults } from '../core/faults.ts';
import { AUTHENTICATOR } from '../core/tokens.ts';
import { RequestTraces } from '../core/tracing/request-traces.ts';
import { ConnectController } from './connect-controller.ts';
import { ConnectOperations } from './connect-operations.ts';
import { DirectConnect } from './direct-connect.ts';

/** KV Connect, the protocol of Deno KV. */
@Module({
  controllers: [ConnectController],
  providers: [
    ConnectOperations,
    {
      provide: DirectConnect,
      inject: [ConnectOperations, AUTHENTICATOR, Exchanges, HttpRequests, RequestTraces, Faults, Admission],
      useFactory: (
        operations: ConnectOperations,
        authenticator: Authenticator,
        exchanges: Exchanges,
        requests: HttpRequests,
        traces: RequestTraces | undefined,
        faults: Faults,
        { requests: queue }: Admission,
      ) => new DirectConnect({ operations, authenticator, exchanges, requests, traces, faults, queue }),
    },
  ],
})
export class ConnectModule {}
