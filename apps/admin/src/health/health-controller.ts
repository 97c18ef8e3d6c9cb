import { Public } from '@holdfast/access';
import { Endpoint, Resource } from '@holdfast/http';
import { type Json, success, text } from '@holdfast/http/openapi';
import { METRICS_CONTENT_TYPE, type MetricSource, scrape } from '@holdfast/telemetry';
import { Controller, Get, Header, Inject, Req } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import { METRIC_SOURCES } from '../tokens.ts';

const STATUS: Json = {
  200: success('It does.', { type: 'object', required: ['status'], properties: { status: text } }),
};

/** Status routes for operators, scrapers and load balancers. */
@Controller()
@Resource({ tag: 'Service' })
export class HealthController {
  constructor(@Inject(METRIC_SOURCES) private readonly sources: readonly MetricSource[]) {}

  /** The process is alive. */
  @Get('healthz')
  @Public()
  @Endpoint({ operationId: 'getHealth', summary: 'The process works', responses: STATUS })
  health(): { readonly status: string } {
    return { status: 'ok' };
  }

  /** Always ready: the process reports failed nodes, but does not depend on them. */
  @Get('readyz')
  @Public()
  @Endpoint({ operationId: 'getReadiness', summary: 'The process serves requests', responses: STATUS })
  ready(): { readonly status: string } {
    return { status: 'ready' };
  }

  @Get('metrics')
  @Header('content-type', METRICS_CONTENT_TYPE)
  @Public()
  @Endpoint({
    operationId: 'getMetrics',
    summary: 'Metrics for Prometheus',
    description:
      'Public, unless `HOLDFAST_METRICS_TOKEN` is set: then only that bearer token is accepted, and other requests get 401.',
    responses: { 200: { description: 'Text.', content: { 'text/plain': { schema: text } } } },
  })
  metrics(@Req() { hasMetricsToken }: FastifyRequest): string {
    return scrape(this.sources, hasMetricsToken === true);
  }
}
