import { type Caller, CurrentCaller, RequireCluster } from '@holdfast/access';
import { Endpoint, Resource } from '@holdfast/http';
import { type Json, REQUEST_ID, success, text } from '@holdfast/http/openapi';
import { Controller, Get, Inject } from '@nestjs/common';
import type { WebConsole } from '../console/web-console.ts';
import { ACCESS_PROBLEMS } from '../openapi/access-problems.ts';
import { WEB_CONSOLE } from '../tokens.ts';
import type { Verdict } from './verdict.ts';
import { toVisibleVerdict } from './visible-verdict.ts';

const FINDING: Json = {
  type: 'object',
  required: ['kind', 'level', 'title', 'effect'],
  properties: {
    kind: { ...text, description: 'The cause, such as `dead-letters`.' },
    level: { type: 'string', enum: ['note', 'warning', 'critical'] },
    process: { ...text, description: 'The one process that it is about, such as `node 3`.' },
    title: text,
    effect: text,
    advice: text,
    subjects: {
      type: 'array',
      items: { type: 'object' },
      description: 'The first nodes, queues, feeds or schedules in question that the caller may see.',
    },
  },
};

/** `/v1/health`: the verdict that the console shows. */
@Controller('v1/health')
@Resource({ tag: 'Nodes' })
export class VerdictController {
  constructor(@Inject(WEB_CONSOLE) private readonly webConsole: WebConsole) {}

  @Get()
  @RequireCluster('monitor')
  @Endpoint({
    operationId: 'getClusterHealth',
    summary: 'Check the health of the cluster',
    description: 'For callers that may monitor the cluster. The check takes up to five seconds.',
    parameters: [REQUEST_ID],
    responses: {
      ...ACCESS_PROBLEMS,
      200: success('The verdict, with the most severe finding first.', {
        type: 'object',
        required: ['health', 'summary', 'findings'],
        properties: {
          health: { type: 'string', enum: ['healthy', 'degraded', 'failing'] },
          summary: text,
          findings: { type: 'array', items: FINDING },
        },
      }),
    },
  })
  async check(@CurrentCaller() caller: Caller): Promise<Verdict> {
    return toVisibleVerdict(await this.webConsole.options.collector.check(), caller);
  }
}
