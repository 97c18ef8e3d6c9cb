import { RequireCluster } from '@holdfast/access';
import { Endpoint, Resource } from '@holdfast/http';
import { type Json, ref, REQUEST_ID, success } from '@holdfast/http/openapi';
import { Controller, Get } from '@nestjs/common';
import { PROBLEMS } from '../openapi/parts.ts';
import { SLOW_QUERIES_MAX } from '../../core/slow-query-log.ts';
import { Store } from '../../core/exchange/request-context.ts';
import type { CallerClient } from '../../core/caller/caller-client.ts';

const SLOW_QUERY: Json = {
  type: 'object',
  description: 'The slow executions of one statement. Each page of a result is one execution.',
  required: ['query', 'count', 'total_ms', 'max_ms', 'last_at'],
  properties: {
    query: { type: 'string' },
    count: { type: 'integer' },
    total_ms: { type: 'number' },
    max_ms: { type: 'number' },
    last_at: { type: 'string', format: 'date-time' },
    last_error: { type: 'string', description: 'The error code of the latest execution, if it has failed.' },
    plan: ref('PlanStep'),
  },
};

/** `/v1/slow-queries`: for administrators of the cluster, because statements and plans can contain data. */
@Controller('v1/slow-queries')
@Resource({ tag: 'Queries', schemas: { SlowQuery: SLOW_QUERY } })
export class SlowQueryController {
  @Get()
  @RequireCluster('admin')
  @Endpoint({
    operationId: 'listSlowQueries',
    summary: 'List the slow queries of this gateway',
    description: `For administrators of the cluster. Each gateway keeps the latest ${SLOW_QUERIES_MAX} statements that took at least \`HOLDFAST_SLOW_REQUEST_MS\`, until it restarts.`,
    parameters: [REQUEST_ID],
    responses: {
      ...PROBLEMS,
      200: success('The statement with the most total time first.', {
        type: 'object',
        required: ['threshold_ms', 'queries'],
        properties: {
          threshold_ms: { type: 'integer', description: '0 if the log is turned off.' },
          queries: { type: 'array', items: ref('SlowQuery') },
        },
      }),
    },
  })
  list(@Store() client: CallerClient): object {
    const log = client.asAdministrator().slowQueries;
    const queries = log.queries.map(({ text, count, msTotal, msMax, lastAtMs, lastError, plan }) => ({
      query: text,
      count,
      total_ms: Math.round(msTotal),
      max_ms: Math.round(msMax),
      last_at: new Date(lastAtMs).toISOString(),
      last_error: lastError,
      plan,
    }));
    return { threshold_ms: log.thresholdMs, queries };
  }
}
