import { type Caller, CurrentCaller, RequireCluster, RequireToken } from '@holdfast/access';
import { type KeyspaceJson, keyspaceJson } from '@holdfast/client';
import { HoldfastError, isInternalKeyspace } from '@holdfast/wire';
import { Controller, Get, Headers, Inject, Query, Req, Res } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { z } from 'zod';
import type { CallerHandles } from '../access/caller-handles.ts';
import { CALLER_HANDLES, WEB_CONSOLE } from '../tokens.ts';
import type { TimeWindow } from './console-stream.ts';
import type { WebConsole } from './web-console.ts';
import { buildHeatmap } from './heatmap.ts';
import type { CallerRights, GatewaySlowQueries } from './messages.ts';
import { readSlowQueries } from './slow-queries.ts';

const DAY_MS = 86_400_000;
/** Each row has a label, which needs a line of text. */
const ROWS_MAX = 48;
const COLUMNS_MAX = 180;

/** The last `last` milliseconds, or the time between `from` and `to`, in milliseconds since 1970. */
const windowSchema = z.union([
  z
    .object({ last: z.coerce.number().int().min(10_000).max(DAY_MS) })
    .transform(({ last }) => ({ lastMs: last })),
  z
    .object({ from: z.coerce.number().int().min(0), to: z.coerce.number().int().min(0) })
    .refine(({ from, to }) => to - from >= 1000 && to - from <= DAY_MS, 'from one second to a day')
    .transform(({ from, to }) => ({ fromMs: from, toMs: to })),
]);
const kindSchema = z.object({ kind: z.enum(['reads', 'writes']) });

/** The data of the console page. Only that page uses these routes, so they are not in the API document. */
@Controller('v1/dashboard')
export class ConsoleController {
  constructor(
    @Inject(WEB_CONSOLE) private readonly webConsole: WebConsole,
    @Inject(CALLER_HANDLES) private readonly handles: CallerHandles | null,
  ) {}

  @Get('caller')
  @RequireToken()
  caller(@CurrentCaller() { principal: { id, tenant, grants } }: Caller): CallerRights {
    return {
      id,
      tenant,
      grants: grants.map(({ role, keyspace, start }) => ({ role, keyspace, hasPrefix: start.length > 0 })),
    };
  }

  /** As `GET /v1/keyspaces` of a gateway, but it needs no majority. */
  @Get('keyspaces')
  @RequireToken()
  async keyspaces(@CurrentCaller() caller: Caller): Promise<readonly KeyspaceJson[]> {
    const all = await this.webConsole.options.listKeyspaces?.();
    if (all === undefined) throw new HoldfastError('HF_UNAVAILABLE');
    return all.filter((info) => !isInternalKeyspace(info.name) && caller.maySee(info)).map(keyspaceJson);
  }

  @Get('slow-queries')
  @RequireCluster('admin')
  slowQueries(@Headers('authorization') authorization?: string): Promise<readonly GatewaySlowQueries[]> {
    return readSlowQueries(this.webConsole.options, authorization);
  }

  @Get('stream')
  @RequireCluster('monitor')
  stream(
    @Query({ schema: windowSchema }) window: TimeWindow,
    @CurrentCaller() caller: Caller,
    @Res() reply: FastifyReply,
  ): void {
    // The id that a keyspace has between two rollbacks cannot be read later.
    void this.webConsole.readNames();
    this.webConsole.streams.open(() => reply.hijack().raw, window, caller);
  }

  @Get('heatmap')
  @RequireCluster('read')
  async heatmap(
    @Req() request: FastifyRequest,
    @Query({ schema: windowSchema }) window: TimeWindow,
    @Query({ schema: kindSchema }) { kind }: z.output<typeof kindSchema>,
  ): Promise<object> {
    const names = await this.webConsole.readNames();
    const nowMs = Date.now();
    const [fromMs, toMs] = 'lastMs' in window ? [nowMs - window.lastMs, nowMs] : [window.fromMs, window.toMs];
    const options = { kind, fromMs, toMs, rowsMax: ROWS_MAX, columnsMax: COLUMNS_MAX, ...names };
    const heatmap = buildHeatmap(this.webConsole.options.collector.heat.columns, options);
    // Its rows are sampled keys. The response does not wait for the audit log, which needs a majority of the nodes.
    const ids = heatmap.rows.map(({ keyspace }) => keyspace);
    this.handles
      ?.forRequest(request)
      .permitBulkRead(ids)
      .catch(() => undefined);
    return heatmap;
  }
}
