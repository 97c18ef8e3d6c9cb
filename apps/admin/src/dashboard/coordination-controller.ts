import { RequireToken } from '@holdfast/access';
import { NAME_BYTES_MAX } from '@holdfast/coordination';
import { HoldfastError, KEYSPACE_NAME_BYTES_MAX } from '@holdfast/wire';
import { Controller, Get, Inject, Query, Req } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import { z } from 'zod';
import type { CallerHandles } from '../access/caller-handles.ts';
import { CALLER_HANDLES } from '../tokens.ts';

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
  constructor(@Inject(CALLER_HANDLES) private readonly handles: CallerHandles | null) {}

  @Get()
  @RequireToken()
  list(
    @Req() request: FastifyRequest,
    @Query({ schema: selectionSchema }) { keyspace, ...selection }: z.output<typeof selectionSchema>,
  ): Promise<object> {
    if (this.handles === null) throw new HoldfastError('HF_UNSUPPORTED');
    return this.handles.forRequest(request).listCoordination(keyspace, selection);
  }
}
