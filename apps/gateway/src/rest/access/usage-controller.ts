import { formatDay, knownTenantSchema, RequireToken, sumOfUsage } from '@holdfast/access';
import { Endpoint, Resource } from '@holdfast/http';
import { ref, REQUEST_ID, success, text } from '@holdfast/http/openapi';
import type { Clock } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { Controller, Get, Inject, Query } from '@nestjs/common';
import { z } from 'zod';
import { PROBLEMS } from '../openapi/parts.ts';
import { CLOCK } from '../../core/tokens.ts';
import { DAY } from './access-docs.ts';
import { Store } from '../../core/exchange/request-context.ts';
import type { CallerClient } from '../../core/caller/caller-client.ts';

const DAY_MS = 86_400_000;
const DAYS_DEFAULT = 30;

/** Generated clients have a type for dates, to which a pattern does not apply. */
const daySchema = z.iso.date().meta({ pattern: undefined });
const querySchema = z.object({
  tenant: knownTenantSchema.optional().describe('Default: the own one.'),
  from: daySchema.optional().describe('First day; default 30 days ago.'),
  to: daySchema.optional().describe('Last day; default today.'),
});

/** `/v1/usage`: the usage of a tenant per day (UTC). */
@Controller('v1/usage')
@Resource({ tag: 'Access' })
export class UsageController {
  constructor(@Inject(CLOCK) private readonly clock: Clock) {}

  /** For the caller's own tenant. Administrators of the cluster can name another one. */
  @Get()
  @RequireToken()
  @Endpoint({
    operationId: 'getUsage',
    summary: 'What a tenant has used, by day',
    description:
      'Of the own tenant; of another one for administrators of the cluster. Days are those of UTC.',
    parameters: [REQUEST_ID],
    responses: {
      ...PROBLEMS,
      200: success('Usage.', {
        type: 'object',
        required: ['tenant', 'from', 'to', 'total', 'days'],
        properties: {
          tenant: text,
          from: DAY,
          to: DAY,
          total: ref('UsageCounts'),
          days: { type: 'array', items: ref('UsageOfDay') },
        },
      }),
    },
  })
  async usage(
    @Store() client: CallerClient,
    @Query({ schema: querySchema }) asked: z.output<typeof querySchema>,
  ): Promise<Record<string, unknown>> {
    const { tenant = client.caller.principal.tenant } = asked;
    const nowMs = this.clock.wallMs();
    const to = asked.to ?? formatDay(nowMs);
    const from = asked.from ?? formatDay(nowMs - DAYS_DEFAULT * DAY_MS);
    if (from > to) throw new HoldfastError('HF_BAD_REQUEST', { detail: 'from is after to' });
    const days = await client.readUsage(tenant, from, to);
    return {
      tenant,
      from,
      to,
      total: sumOfUsage(days.map(({ counts }) => counts)),
      days: days.map(({ day, counts }) => ({ day, ...counts })),
    };
  }
}
