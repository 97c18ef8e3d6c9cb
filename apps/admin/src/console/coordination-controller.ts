import { RequireCluster, RequireToken } from '@holdfast/access';
import { NAME_BYTES_MAX } from '@holdfast/coordination';
import { EMPTY_BYTES } from '@holdfast/io';
import { HoldfastError, KEYSPACE_NAME_BYTES_MAX } from '@holdfast/wire';
import { Controller, Get, Inject, Query, Req } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import { z } from 'zod';
import type { CallerHandles } from '../access/caller-handles.ts';
import { CALLER_HANDLES, WEB_CONSOLE } from '../tokens.ts';
import type { WebConsole } from './web-console.ts';
import type { QueueFigures, QueueList } from './messages.ts';

/** Most queues in the list of all keyspaces. */
const LISTED_MAX = 200;
const ALL_KEYS = { start: EMPTY_BYTES, end: EMPTY_BYTES };

const name = z.string().max(NAME_BYTES_MAX);
const selectionSchema = z.strictObject({
  kind: z.enum(['queues', 'locks', 'elections', 'feeds']),
  keyspace: z.string().min(1).max(KEYSPACE_NAME_BYTES_MAX).optional(),
  prefix: name.default(''),
  after: z
    .string()
    .max(KEYSPACE_NAME_BYTES_MAX + 1 + NAME_BYTES_MAX)
    .optional(),
});

const prefixSchema = selectionSchema.pick({ prefix: true });

/** Queues, locks, elections and feeds. Only the page uses these routes, so they are not in the API document. */
@Controller('v1/dashboard')
export class CoordinationController {
  constructor(
    @Inject(WEB_CONSOLE) private readonly webConsole: WebConsole,
    @Inject(CALLER_HANDLES) private readonly handles: CallerHandles | null,
  ) {}

  /** One page of those of a keyspace, or of all keyspaces, as they are now. */
  @Get('coordination')
  @RequireToken()
  list(
    @Req() request: FastifyRequest,
    @Query({ schema: selectionSchema }) { keyspace, ...selection }: z.output<typeof selectionSchema>,
  ): Promise<object> {
    if (this.handles === null) throw new HoldfastError('HF_UNSUPPORTED');
    const { queues } = this.webConsole.options;
    const handle = this.handles.forRequest(request);
    return keyspace === undefined
      ? handle.listAllCoordination(selection)
      : handle.listCoordination(keyspace, selection, (id, queue) => queues?.findRates(id, queue));
  }

  /** The queues of all keyspaces that the caller may read, as they were last measured. It causes no work for the nodes. */
  @Get('queues')
  @RequireCluster('monitor')
  listQueues(
    @Req() request: FastifyRequest,
    @Query({ schema: prefixSchema }) { prefix }: z.output<typeof prefixSchema>,
  ): QueueList {
    const { queues: monitor, collector } = this.webConsole.options;
    if (this.handles === null || monitor === undefined) throw new HoldfastError('HF_UNSUPPORTED');
    const { caller } = this.handles.forRequest(request);
    const { queues, isComplete, failure } = monitor.survey;
    if (queues.length === 0 && failure !== undefined) {
      const reason =
        failure === 'HF_DEADLINE_EXCEEDED'
          ? 'the nodes do not answer in time. The overview shows which of them are down'
          : new HoldfastError(failure).message;
      throw new HoldfastError('HF_UNAVAILABLE', { detail: `the queues cannot be measured: ${reason}` });
    }
    const toLateness = ({ oldestAgeMs = 0 }: QueueFigures): number =>
      oldestAgeMs > collector.backlogWarningMs ? oldestAgeMs : 0;
    const matching = queues
      .filter(
        ({ keyspace, figures }) => figures.name.startsWith(prefix) && caller.mayRead(keyspace, ALL_KEYS),
      )
      .map(({ keyspace, figures }) => ({ ...figures, keyspace: keyspace.name }))
      .sort(
        (a, b) =>
          toLateness(b) - toLateness(a) ||
          b.dead - a.dead ||
          a.keyspace.localeCompare(b.keyspace) ||
          a.name.localeCompare(b.name),
      );
    for (const keyspace of new Set(matching.map((queue) => queue.keyspace)))
      caller.permitInspection('read', keyspace);
    return { queues: matching.slice(0, LISTED_MAX), total: matching.length, isComplete };
  }
}
