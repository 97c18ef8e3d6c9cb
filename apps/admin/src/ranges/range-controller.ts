import { RangeApi, readParameters } from '@holdfast/access';
import type { Cluster } from '@holdfast/client';
import { Controller, Get, HttpCode, Inject, Post, Req } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import { CLUSTER } from '../tokens.ts';

/** `/v1/ranges`: the parts into which the keys are divided, and where they live. */
@Controller('v1/ranges')
export class RangeController {
  readonly #api: RangeApi;

  constructor(@Inject(CLUSTER) cluster: Cluster) {
    this.#api = new RangeApi(cluster, (request, schema) => readParameters(request.body, schema));
  }

  @Get()
  list(@Req() request: FastifyRequest): object {
    return this.#api.list(request);
  }

  @Get(':id')
  explain(@Req() request: FastifyRequest): Promise<object> {
    return this.#api.explain(request);
  }

  @Post('splits')
  @HttpCode(204)
  split(@Req() request: FastifyRequest): Promise<void> {
    return this.#api.split(request);
  }

  @Post('merges')
  @HttpCode(204)
  merge(@Req() request: FastifyRequest): Promise<void> {
    return this.#api.merge(request);
  }

  @Post(':id/moves')
  @HttpCode(202)
  move(@Req() request: FastifyRequest): Promise<void> {
    return this.#api.move(request);
  }
}
