import { RequireCluster } from '@holdfast/access';
import { Endpoint, Resource } from '@holdfast/http';
import { REQUEST_ID, success, toJsonSchema } from '@holdfast/http/openapi';
import { Controller, HttpCode, Post, Req } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import { z } from 'zod';
import type { CallerClient } from '../../core/caller/caller-client.ts';
import { getRequestContext, Store } from '../../core/exchange/request-context.ts';
import { readDeadline } from '../../core/request-options.ts';
import { DEADLINE, PROBLEMS } from '../openapi/parts.ts';

const resultSchema = z.object({
  baseline: z.enum(['recorded', 'restored']).describe('`recorded` for the first request to a gateway.'),
});

/** `/v1/cluster/reset`: for the tests of applications. */
@Controller('v1/cluster/reset')
@Resource({ tag: 'Cluster' })
export class ResetController {
  @Post()
  @HttpCode(200)
  @RequireCluster('admin')
  @Endpoint({
    operationId: 'resetCluster',
    summary: 'Return a test server to its baseline',
    description:
      'Only with `HOLDFAST_ALLOW_RESET`, and otherwise 404. The first request records the keyspaces and their rows. Each later one deletes other keyspaces, restores those rows, and removes all locks, leases, queues, schedules, feeds, webhooks, rate limits and idempotency keys. It fails with 409 if a recorded keyspace is gone or leaderless, or has other settings, indexes or another schema. The deadline applies to each step.',
    parameters: [DEADLINE, REQUEST_ID],
    responses: {
      ...PROBLEMS,
      200: success('The cluster is at its baseline.', toJsonSchema(resultSchema, 'output')),
    },
  })
  async reset(
    @Store() client: CallerClient,
    @Req() request: FastifyRequest,
  ): Promise<z.output<typeof resultSchema>> {
    const baseline = await client.asAdministrator().reset.run({ deadlineMs: readDeadline(request) });
    getRequestContext(request).noteChange({ action: 'cluster.reset', details: { baseline } });
    return { baseline };
  }
}
