import { RequireToken } from '@holdfast/access';
import { Resource, RouteOptions } from '@holdfast/http';
import { HoldfastError } from '@holdfast/wire';
import { Controller, Delete, Get, HttpCode, Param, Post, Put } from '@nestjs/common';
import type { CallTraits } from '../../core/run-once.ts';
import { CoordinationEndpoint } from '../coordination/coordination-docs.ts';
import { type CoordinationExchange, Exchange } from '../coordination/coordination-exchange.ts';
import { KEYSPACE } from '../openapi/parts.ts';
import { listQueuesSchema } from '../queues/queue-schema.ts';
import {
  deletedSchema,
  feedDefinitionSchema,
  feedPageSchema,
  feedRestartSchema,
  feedSchema,
} from './feed-schema.ts';

/** Change feeds, which enqueue one message for each change of a keyspace. */
@Controller('v1/keyspaces/:keyspace/feeds/*')
@Resource({ tag: 'Feeds' })
export class FeedController {
  @Put()
  @RequireToken()
  @CoordinationEndpoint({
    operationId: 'putFeed',
    isConditional: true,
    recordedAs: 'call',
    summary: 'Create a change feed, or change its limits',
    description:
      'It needs the role `admin` for the whole keyspace. Fails with `HF_CONFLICT` if its queue has other messages, or if the feed exists with another `queue`, `prefix`, `where` or `include_existing`. A paused feed continues, and a failed one stays failed.',
    body: feedDefinitionSchema,
    result: feedSchema,
  })
  async put(@Exchange() exchange: CoordinationExchange): Promise<string> {
    const request = { ...exchange.target(), ...exchange.body(feedDefinitionSchema) };
    return exchange.respond(
      await exchange.runOnce(
        (options) => exchange.coordination.putFeed(request, options),
        asAdministratorOf(request.keyspace),
      ),
    );
  }

  @Get()
  @RequireToken()
  @RouteOptions({ exposeHeadRoute: false })
  @CoordinationEndpoint({
    operationId: 'getFeed',
    summary: 'Read the definition and the state of a change feed',
    description:
      'It needs the right to read the whole keyspace. Fails with `HF_FEED_NOT_FOUND` if there is no such feed.',
    result: feedSchema,
  })
  async get(@Exchange() exchange: CoordinationExchange): Promise<string> {
    const named = exchange.target();
    const feed = await exchange.coordination.getFeed(named, exchange.options());
    if (feed !== undefined) return exchange.respond(feed);
    throw new HoldfastError('HF_FEED_NOT_FOUND', {
      detail: `the keyspace ${named.keyspace} has no feed ${named.name}`,
    });
  }

  @Post()
  @HttpCode(200)
  @RequireToken()
  @CoordinationEndpoint({
    operationId: 'restartFeed',
    isConditional: true,
    action: 'restart',
    recordedAs: 'call',
    summary: 'Restart a paused or failed change feed',
    description:
      'A paused feed continues where it has stopped. A failed one starts at the present, without the changes that it has missed. It needs the role `admin` for the whole keyspace. Fails with `HF_FEED_NOT_FOUND` if there is no such feed, and with `HF_CONFLICT` if it is neither paused nor has failed.',
    body: feedRestartSchema,
    result: feedSchema,
  })
  async restart(@Exchange() exchange: CoordinationExchange): Promise<string> {
    exchange.action('restart');
    const request = { ...exchange.target(), ...exchange.body(feedRestartSchema) };
    return exchange.respond(
      await exchange.runOnce(
        (options) => exchange.coordination.restartFeed(request, options),
        asAdministratorOf(request.keyspace),
      ),
    );
  }

  @Delete()
  @RequireToken()
  @CoordinationEndpoint({
    operationId: 'deleteFeed',
    recordedAs: 'call',
    summary: 'Delete a change feed',
    description:
      'It needs the role `admin` for the whole keyspace. The messages of the feed stay in their queue.',
    result: deletedSchema,
  })
  async delete(@Exchange() exchange: CoordinationExchange): Promise<string> {
    const named = exchange.target();
    return exchange.respond(
      await exchange.runOnce(
        (options) => exchange.coordination.deleteFeed(named, options),
        asAdministratorOf(named.keyspace),
      ),
    );
  }
}

/** The change feeds of a keyspace. */
@Controller('v1/keyspaces/:keyspace/feeds')
@Resource({ tag: 'Feeds' })
export class FeedListController {
  @Get()
  @RequireToken()
  @RouteOptions({ exposeHeadRoute: false })
  @CoordinationEndpoint({
    operationId: 'listFeeds',
    path: [KEYSPACE],
    summary: 'List change feeds',
    description: 'In the order of their names. It needs the right to read the whole keyspace.',
    query: listQueuesSchema,
    result: feedPageSchema,
  })
  async list(
    @Param('keyspace') keyspace: string,
    @Exchange() exchange: CoordinationExchange,
  ): Promise<string> {
    const request = { keyspace, ...exchange.query(listQueuesSchema) };
    return exchange.respond(await exchange.coordination.listFeeds(request, exchange.options()));
  }
}

function asAdministratorOf(name: string): CallTraits {
  return { permit: (caller) => void caller.permitKeyspace('admin', { name }) };
}
