import type { ProducerStatus } from '@holdfast/coordination';
import type { NodeActivity, NodeReport } from '@holdfast/service';
import type { Node } from '@holdfast/store';
import { METRICS_CONTENT_TYPE, type MetricSource, scrape } from '@holdfast/telemetry';
import { Controller, Get, Header, HttpCode, HttpException, Inject, Req } from '@nestjs/common';
import { keyHeat, nodeActivity, type Seal } from './node-activity.ts';
import { nodeReport, type Protections } from './node-report.ts';
import type { Readiness } from './readiness/readiness.ts';
import { METRIC_SOURCES, NODE, PRODUCERS, PROTECTIONS, READINESS, SEAL } from './tokens.ts';

/** Status routes for operators, load balancers and the admin app. */
@Controller()
export class StatusController {
  readonly #node: Node;
  readonly #readiness: Readiness;
  readonly #sources: readonly MetricSource[];
  readonly #seal: Seal;
  readonly #protections: () => Protections;
  readonly #producers: () => readonly ProducerStatus[];

  constructor(
    @Inject(NODE) node: Node,
    @Inject(READINESS) readiness: Readiness,
    @Inject(METRIC_SOURCES) sources: readonly MetricSource[],
    @Inject(SEAL) seal: Seal,
    @Inject(PROTECTIONS) protections: () => Protections,
    @Inject(PRODUCERS) producers: () => readonly ProducerStatus[],
  ) {
    this.#node = node;
    this.#readiness = readiness;
    this.#sources = sources;
    this.#seal = seal;
    this.#protections = protections;
    this.#producers = producers;
  }

  /** The process is alive. */
  @Get('healthz')
  health(): { readonly status: string } {
    return { status: 'ok' };
  }

  /** The node serves requests, votes, applies its logs, and has a leader for every range. */
  @Get('readyz')
  ready(): { readonly status: string } {
    if (this.#node.isReady) return { status: 'ready' };
    const { state, ranges } = this.#node.status();
    const { reason } = this.#readiness;
    const leaderless = ranges.filter(({ leader }) => leader === 0).map(({ id }) => id);
    const catchingUp = ranges.filter(({ hasCaughtUp }) => !hasCaughtUp).map(({ id }) => id);
    const stopped = ranges.filter((range) => range.stopped !== undefined).map(({ id }) => id);
    throw new HttpException({ status: 'not ready', reason, state, leaderless, catchingUp, stopped }, 503);
  }

  @Get('status')
  status(): NodeReport {
    const report = nodeReport(this.#node, this.#readiness.reason, this.#protections());
    return this.#readiness.isAboutToStop && report.state === 'serving'
      ? { ...report, state: 'draining' }
      : report;
  }

  /** Counters since the start of the node, for the console. */
  @Get('activity')
  activity(): NodeActivity {
    return { ...nodeActivity(this.#node), producers: [...this.#producers()] };
  }

  /** Sampled keys, for the heatmap of the console. */
  @Get('key-heat')
  keyHeat(): ReturnType<Seal> {
    return this.#seal(keyHeat(this.#node));
  }

  @Get('metrics')
  @HttpCode(200)
  @Header('content-type', METRICS_CONTENT_TYPE)
  metrics(@Req() { hasMetricsToken }: { readonly hasMetricsToken: boolean }): string {
    return scrape(this.#sources, hasMetricsToken);
  }
}
