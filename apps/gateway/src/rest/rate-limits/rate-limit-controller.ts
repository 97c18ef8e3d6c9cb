import { RequireToken } from '@holdfast/access';
import { DELAY_MS_MAX } from '@holdfast/coordination';
import { Resource, RouteOptions } from '@holdfast/http';
import { Controller, Delete, Get, HttpCode, Post } from '@nestjs/common';
import { z } from 'zod';
import { CoordinationEndpoint } from '../coordination/coordination-docs.ts';
import { type CoordinationExchange, Exchange } from '../coordination/coordination-exchange.ts';
import { emptySchema, integerText } from '../coordination/coordination-schema.ts';

const takeSchema = z.strictObject({
  limit: z.int().min(1).describe('Units per period, at most 1,000 for each of its milliseconds.'),
  period_ms: z.int().min(1).max(DELAY_MS_MAX),
  burst: z.int().min(1).optional().describe('Units that can be taken at once. Default: `limit`.'),
  cost: z.int().min(1).optional().describe('Units to take, at most `burst`. Default 1.'),
});

const inspectSchema = z.strictObject({
  limit: integerText(takeSchema.shape.limit).describe('Units per period.'),
  period_ms: integerText(takeSchema.shape.period_ms).describe('The period.'),
  burst: integerText(z.int().min(1)).optional().describe('Default: `limit`.'),
  cost: integerText(z.int().min(1)).optional().describe('Default 1.'),
});

const takenSchema = z.object({
  allowed: z.boolean(),
  remaining: z.int().describe('Units that could be taken now.'),
  retry_after_ms: z.int().describe('Until a denied request would be allowed; 0 for an allowed one.'),
  reset_after_ms: z.int().describe('Until the whole burst is available again.'),
});

/** Rate limits of applications. Those of tokens are in `libs/server/access`. */
@Controller('v1/keyspaces/:keyspace/rate-limits/*')
@Resource({ tag: 'Rate limits' })
export class RateLimitController {
  @Get()
  @RequireToken()
  @RouteOptions({ exposeHeadRoute: false })
  @CoordinationEndpoint({
    operationId: 'getRateLimit',
    summary: 'Read a rate limit',
    description: 'Whether `:take` with these settings would be allowed. It takes nothing.',
    query: inspectSchema,
    result: takenSchema,
  })
  async inspect(@Exchange() exchange: CoordinationExchange): Promise<string> {
    const request = { ...exchange.target(), ...exchange.query(inspectSchema) };
    return exchange.respond(await exchange.coordination.inspectRateLimit(request, exchange.options()));
  }

  @Delete()
  @RequireToken()
  @CoordinationEndpoint({
    operationId: 'resetRateLimit',
    recordedAs: 'call',
    summary: 'Reset a rate limit',
    description: 'Replenishes all units of the name, at each of its rates.',
    result: emptySchema,
  })
  async reset(@Exchange() exchange: CoordinationExchange): Promise<string> {
    const name = exchange.target();
    return exchange.respond(
      await exchange.runOnce((options) =>
        exchange.coordination.resetRateLimit(name, options).then(() => ({})),
      ),
    );
  }

  @Post()
  @HttpCode(200)
  @RequireToken()
  @CoordinationEndpoint({
    operationId: 'takeRateLimit',
    action: 'take',
    summary: 'Take units of a rate limit',
    description: 'A denied request takes nothing, and also has the status 200.',
    body: takeSchema,
    recordedAs: 'write',
    result: takenSchema,
  })
  async take(@Exchange() exchange: CoordinationExchange): Promise<string> {
    exchange.action('take');
    const request = { ...exchange.target(), ...exchange.body(takeSchema) };
    return exchange.respond(await exchange.coordination.take(request, exchange.writeOptions()));
  }
}
