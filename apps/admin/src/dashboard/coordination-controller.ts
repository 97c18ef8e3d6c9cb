import { type Caller, CurrentCaller, RequireToken } from '@holdfast/access';
import { NAME_BYTES_MAX } from '@holdfast/coordination';
import { HoldfastError, KEYSPACE_NAME_BYTES_MAX } from '@holdfast/wire';
import { Controller, Get, Inject, Query } from '@nestjs/common';
import { z } from 'zod';
import { DASHBOARD } from '../tokens.ts';
import type { Dashboard } from './dashboard.ts';

const name = z.string().max(NAME_BYTES_MAX);
const selectionSchema = z.strictObject({
  kind: z.enum(['queues', 'locks', 'elections']),
  keyspace: z.string().min(1).max(KEYSPACE_NAME_BYTES_MAX),
  prefix: name.default(''),
  after: name.optional(),
});

/** The queues, locks and elections of a keyspace. Only the page uses this route, so it is not in the API document. */
@Controller('v1/dashboard/coordination')
export class CoordinationController {
  constructor(@Inject(DASHBOARD) private readonly dashboard: Dashboard) {}

  @Get()
  @RequireToken()
  list(
    @CurrentCaller() caller: Caller,
    @Query({ schema: selectionSchema }) { kind, ...selection }: z.output<typeof selectionSchema>,
  ): Promise<object> {
    const { coordination } = this.dashboard.options;
    if (coordination === undefined) throw new HoldfastError('HF_UNSUPPORTED');
    return kind === 'queues'
      ? coordination.queues(caller, selection)
      : coordination.locks(caller, kind, selection);
  }
}
