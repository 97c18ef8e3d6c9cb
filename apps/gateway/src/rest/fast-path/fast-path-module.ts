import type { Authenticator } from '@holdfast/access';
import { HttpRequests } from '@holdfast/http';
import { Module } from '@nestjs/common';
import { Exchanges } from '../../core/exchange/exchanges.ts';
import { Admission } from '../../core/admission.ts';
import { Faults } from '../../core/faults.ts';
import { Readiness } from '../../core/readiness.ts';
import { AUTHENTICATOR } from '../../core/tokens.ts';
import { RequestTraces } from '../../core/tracing/request-traces.ts';
import { FastPath } from './fast-path.ts';

/** The requests for single keys that bypass the framework. */
@Module({
  providers: [
    {
      provide: FastPath,
      inject: [AUTHENTICATOR, Exchanges, HttpRequests, RequestTraces, Faults, Readiness, Admission],
      useFactory: (
        authenticator: Authenticator,
        exchanges: Exchanges,
        requests: HttpRequests,
        traces: RequestTraces | undefined,
        faults: Faults,
        readiness: Readiness,
        { keys: queue }: Admission,
      ) => new FastPath({ authenticator, exchanges, requests, traces, faults, readiness, queue }),
    },
  ],
})
export class FastPathModule {}
