import { HttpRequests, RouteInputs } from '@holdfast/http';
import { Inject } from '@nestjs/common';
import { Admission } from '../../core/admission.ts';
import type { CursorSecret } from '../../core/cursors/cursor-secret.ts';
import { Exchanges } from '../../core/exchange/exchanges.ts';
import { RequestTraces } from '../../core/tracing/request-traces.ts';
import { CURSOR_SECRET } from '../../core/tokens.ts';
import { listRoutes, type PipelinedRoute } from './pipelined-routes.ts';

/** The providers that hooks apply to a single request, and that a pipeline applies to each of its own. */
export class PipelineServices {
  readonly #routes: readonly PipelinedRoute[];

  constructor(
    @Inject(Exchanges) readonly exchanges: Exchanges,
    @Inject(Admission) readonly admission: Admission,
    @Inject(HttpRequests) readonly requests: HttpRequests,
    @Inject(RequestTraces) readonly traces: RequestTraces | undefined,
    @Inject(CURSOR_SECRET) readonly secret: CursorSecret,
    @Inject(RouteInputs) inputs: RouteInputs,
  ) {
    this.#routes = listRoutes(inputs);
  }

  /** Undefined for a request that a pipeline cannot carry. @param path without the query */
  findRoute(method: string, path: string): PipelinedRoute | undefined {
    return this.#routes.find((route) => route.method === method && route.path.test(path));
  }
}
