import { RequireCluster } from '@holdfast/access';
import { Endpoint, Resource } from '@holdfast/http';
import { REQUEST_ID, success, toJsonSchema } from '@holdfast/http/openapi';
import { Controller, Get } from '@nestjs/common';
import { z } from 'zod';
import type { CallerClient } from '../../core/caller/caller-client.ts';
import { Store } from '../../core/exchange/request-context.ts';
import { PROBLEMS } from '../openapi/parts.ts';

const modeSchema = z.object({
  production: z.boolean().describe('It runs with `HOLDFAST_ENV=production`.'),
  allows_reset: z.boolean().describe('It runs with `HOLDFAST_ALLOW_RESET`.'),
});

/** `/v1/cluster/gateway`: what the production checklist cannot see from outside. */
@Controller('v1/cluster/gateway')
@Resource({ tag: 'Cluster' })
export class GatewayController {
  @Get()
  @RequireCluster('monitor')
  @Endpoint({
    operationId: 'getGateway',
    summary: 'The mode of this gateway',
    description: 'For callers that may monitor the cluster. `holdfast doctor --production` checks it.',
    parameters: [REQUEST_ID],
    responses: { ...PROBLEMS, 200: success('The mode.', toJsonSchema(modeSchema, 'output')) },
  })
  describe(@Store() client: CallerClient): z.output<typeof modeSchema> {
    const { isProduction, allowsReset } = client.describeGateway();
    return { production: isProduction, allows_reset: allowsReset };
  }
}
