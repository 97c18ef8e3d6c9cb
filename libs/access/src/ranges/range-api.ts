import type { Cluster } from '@holdfast/client';
import { nodeId, rangeId } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import type { FastifyRequest } from 'fastify';
import type { z } from 'zod';
import { readParameters } from '../parameters.ts';
import { callerOf } from '../token-gate.ts';
import { boundSchema, idSchema, keyOf, listSchema, moveSchema, rangeJson } from './range-schema.ts';

/** Parses and validates the JSON body of a request. @throws HoldfastError */
type ReadBody = <S extends z.ZodType>(request: FastifyRequest, schema: S) => z.output<S>;

/** The handlers of the routes for ranges, which gateways and the admin app both serve. They check the rights of the caller. */
export class RangeApi {
  readonly #cluster: Cluster;
  readonly #readBody: ReadBody;

  constructor(cluster: Cluster, readBody: ReadBody) {
    this.#cluster = cluster;
    this.#readBody = readBody;
  }

  /** One page of the ranges, in the order of their keys. */
  list(request: FastifyRequest): object {
    callerOf(request).permitCluster('read');
    const { after, limit } = readParameters(request.query, listSchema);
    const all = this.#cluster.ranges();
    const first = after === undefined ? 0 : all.findIndex(({ id }) => id === after) + 1;
    if (after !== undefined && first === 0)
      throw new HoldfastError('HF_NOT_FOUND', {
        detail: `there is no range ${after}; start the listing again`,
      });
    const page = all.slice(first, first + limit);
    const isLast = first + limit >= all.length;
    return { ranges: page.map(rangeJson), ...(!isLast && { next: page.at(-1)!.id }) };
  }

  /** A range, with the reason why it is on its nodes. */
  async explain(request: FastifyRequest): Promise<object> {
    callerOf(request).permitCluster('read');
    const { id } = readParameters(request.params, idSchema);
    const range = this.#cluster.ranges().find((one) => one.id === id);
    if (range === undefined) throw new HoldfastError('HF_NOT_FOUND', { detail: `there is no range ${id}` });
    const decision = (await this.#cluster.placementOf(range.id))?.decision;
    return {
      ...rangeJson(range),
      ...(decision !== undefined && { decision: { reason: decision.reason, at: decision.at.toISOString() } }),
    };
  }

  /** Afterwards, a range begins at the key. */
  async split(request: FastifyRequest): Promise<void> {
    callerOf(request).permitCluster('admin');
    const bound = this.#readBody(request, boundSchema);
    await this.#cluster.split(bound.keyspace, keyOf(bound));
  }

  /** Afterwards, no range begins at the key. */
  async merge(request: FastifyRequest): Promise<void> {
    callerOf(request).permitCluster('admin');
    const bound = this.#readBody(request, boundSchema);
    await this.#cluster.merge(bound.keyspace, keyOf(bound));
  }

  /** Orders a move, which continues in the background. */
  async move(request: FastifyRequest): Promise<void> {
    callerOf(request).permitCluster('admin');
    const { id } = readParameters(request.params, idSchema);
    const { nodes } = this.#readBody(request, moveSchema);
    await this.#cluster.move(rangeId(id), nodes.map(nodeId));
  }
}
