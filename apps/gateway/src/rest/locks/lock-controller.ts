import { RequireToken } from '@holdfast/access';
import { Resource, RouteOptions } from '@holdfast/http';
import { Controller, Get, HttpCode, Inject, Post } from '@nestjs/common';
import { CoordinationEndpoint } from '../coordination/coordination-docs.ts';
import { type CoordinationExchange, Exchange } from '../coordination/coordination-exchange.ts';
import { Waits } from '../coordination/waits.ts';
import { LockRequests } from './lock-requests.ts';
import {
  acquireSchema,
  lockGrantSchema,
  lockStateSchema,
  observeSchema,
  releasedSchema,
  releaseSchema,
  renewSchema,
} from './lock-schema.ts';

/** Exclusive, shared and counting locks. */
@Controller('v1/keyspaces/:keyspace/locks/*')
@Resource({ tag: 'Locks' })
export class LockController {
  readonly #requests: LockRequests;

  constructor(@Inject(Waits) waits: Waits) {
    this.#requests = new LockRequests(waits, 'locks');
  }

  @Get()
  @RequireToken()
  @RouteOptions({ exposeHeadRoute: false })
  @CoordinationEndpoint({
    operationId: 'getLock',
    summary: 'Read the holders of a lock',
    description: 'With `known` and `wait_ms`, the response waits until the first holder has changed.',
    query: observeSchema,
    result: lockStateSchema,
  })
  inspect(@Exchange() exchange: CoordinationExchange): Promise<string> {
    return this.#requests.inspect(exchange);
  }

  @Post()
  @HttpCode(200)
  @RequireToken()
  @CoordinationEndpoint({
    operationId: 'acquireLock',
    action: 'acquire',
    summary: 'Acquire a lock',
    description:
      'Requests are granted in the order of their arrival. At the end of the wait, the error is `HF_LOCK_BUSY`.',
    body: acquireSchema,
    result: lockGrantSchema,
  })
  @CoordinationEndpoint({
    operationId: 'renewLock',
    action: 'renew',
    summary: 'Renew the lease of a lock',
    description: 'Fails with `HF_LOCK_NOT_HELD` when the grant has ended.',
    body: renewSchema,
    result: lockGrantSchema,
  })
  @CoordinationEndpoint({
    operationId: 'releaseLock',
    action: 'release',
    summary: 'Release a lock',
    description:
      'Takes exactly one of `token` and `request_id`. An idempotency key is only possible with a token.',
    body: releaseSchema,
    recordedAs: 'write',
    result: releasedSchema,
  })
  act(@Exchange() exchange: CoordinationExchange): Promise<string> {
    return this.#requests.act(exchange);
  }
}
