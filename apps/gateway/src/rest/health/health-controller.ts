import { type Authenticator, Public } from '@holdfast/access';
import { Endpoint, findCredential, Resource } from '@holdfast/http';
import { type Json, json, parameter, text } from '@holdfast/http/openapi';
import { METRICS_CONTENT_TYPE, type MetricSource, scrape } from '@holdfast/telemetry';
import { HoldfastError } from '@holdfast/wire';
import { Controller, Get, Header, Inject, Query, Req } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import { Readiness } from '../../core/readiness.ts';
import { AUTHENTICATOR, METRIC_SOURCES } from '../../core/tokens.ts';

const STATUS: Json = {
  type: 'object',
  required: ['status'],
  properties: { status: { type: 'string' }, reason: { type: 'string' } },
};

/** Status routes for operators and load balancers. */
@Controller()
@Resource({ tag: 'Service' })
export class HealthController {
  constructor(
    @Inject(Readiness) private readonly readiness: Readiness,
    @Inject(METRIC_SOURCES) private readonly sources: readonly MetricSource[],
    @Inject(AUTHENTICATOR) private readonly authenticator: Authenticator,
  ) {}

  /** The process is alive. */
  @Get('healthz')
  @Public()
  @Endpoint({
    operationId: 'getHealth',
    summary: 'The process works',
    responses: { 200: { description: 'It does.', content: json(STATUS) } },
  })
  health(): { readonly status: string } {
    return { status: 'ok' };
  }

  /**
   * The range map is known, a quorum responds, and the process is not stopping. With leaderless keyspaces, one of their
   * replicas is enough, unless the request has `?strong`.
   */
  @Get('readyz')
  @Public()
  @Endpoint({
    operationId: 'getReadiness',
    summary: 'A quorum answers, and the process is not stopping',
    description:
      'Where there are leaderless keyspaces, a connection to one of their replicas is enough: `reason` is set when strong keyspaces may not work.',
    parameters: [
      parameter('query', 'strong', 'Only a quorum counts: for load balancers of strong keyspaces.', text),
    ],
    responses: {
      200: { description: 'Requests to this process can succeed.', content: json(STATUS) },
      503: {
        description: 'Not now.',
        content: { 'application/problem+json': { schema: { $ref: '#/components/schemas/Problem' } } },
      },
    },
  })
  async ready(
    @Query('strong') strong: unknown,
  ): Promise<{ readonly status: string; readonly reason?: string }> {
    const { ready, reason } = await this.readiness.verdict(strong !== undefined);
    if (!ready) throw new HoldfastError('HF_UNAVAILABLE', { detail: reason ?? 'not ready' });
    return { status: 'ready', ...(reason !== undefined && { reason }) };
  }

  @Get('metrics')
  @Header('content-type', METRICS_CONTENT_TYPE)
  @Public()
  @Endpoint({
    operationId: 'getMetrics',
    summary: 'Metrics in the text format of Prometheus',
    description:
      'Public, unless `HOLDFAST_METRICS_TOKEN` is set: then only that bearer token is accepted, and other requests get 401. Without it, only administrators of the cluster see the names of tenants, keyspaces and queues.',
    responses: {
      200: { description: 'Metrics.', content: { 'text/plain': { schema: { type: 'string' } } } },
    },
  })
  async metrics(@Req() request: FastifyRequest): Promise<string> {
    return scrape(this.sources, request.hasMetricsToken === true || (await this.#isAdministrator(request)));
  }

  /** The metrics matter most during an outage, so a token that cannot be checked only hides the names. */
  async #isAdministrator({ headers, raw: { socket } }: FastifyRequest): Promise<boolean> {
    try {
      return (await this.authenticator.authenticate(findCredential(headers, socket))).mayCluster('admin');
    } catch {
      return false;
    }
  }
}
