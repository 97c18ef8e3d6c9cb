import { RequireToken } from '@holdfast/access';
import { Resource, RouteOptions } from '@holdfast/http';
import { Controller, Get, HttpCode, Inject, Post } from '@nestjs/common';
import { CoordinationEndpoint } from '../coordination/coordination-docs.ts';
import { type CoordinationExchange, Exchange } from '../coordination/coordination-exchange.ts';
import { Waits } from '../coordination/waits.ts';
import { LockRequests } from '../locks/lock-requests.ts';
import {
  campaignSchema,
  lockGrantSchema,
  lockStateSchema,
  observeSchema,
  releasedSchema,
  releaseSchema,
  renewSchema,
} from '../locks/lock-schema.ts';

/** Leader elections. The leader is the holder of an exclusive lock. */
@Controller('v1/keyspaces/:keyspace/elections/*')
@Resource({ tag: 'Elections' })
export class ElectionController {
  readonly #requests: LockRequests;

  constructor(@Inject(Waits) waits: Waits) {
    this.#requests = new LockRequests(waits, 'elections');
  }

  @Get()
  @RequireToken()
  @RouteOptions({ exposeHeadRoute: false })
  @CoordinationEndpoint({
    operationId: 'getElection',
    summary: 'Observe the leader',
    description: 'With `known` and `wait_ms`, the response waits until the leader has changed.',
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
    operationId: 'campaign',
    action: 'campaign',
    summary: 'Campaign for leadership',
    description:
      'Candidates become the leader in the order of their arrival. At the end of the wait, the error is `HF_LOCK_BUSY`.',
    body: campaignSchema,
    result: lockGrantSchema,
  })
  @CoordinationEndpoint({
    operationId: 'renewLeadership',
    action: 'renew',
    summary: 'Renew the lease of a leader',
    description: 'Fails with `HF_LOCK_NOT_HELD` when the leadership has ended.',
    body: renewSchema,
    result: lockGrantSchema,
  })
  @CoordinationEndpoint({
    operationId: 'resign',
    action: 'resign',
    summary: 'Give up the leadership or a candidacy',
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
