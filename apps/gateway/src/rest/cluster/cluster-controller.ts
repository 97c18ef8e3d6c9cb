import { RequireCluster } from '@holdfast/access';
import type { ClusterStatus } from '@holdfast/client';
import { Endpoint, Resource } from '@holdfast/http';
import { ref, REQUEST_ID, success } from '@holdfast/http/openapi';
import { type Address, nodeId } from '@holdfast/io';
import { Controller, Delete, Get, HttpCode, Post, Req } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import { z } from 'zod';
import { afterChange } from '@holdfast/wire';
import { JsonBody } from '../../core/json-body.ts';
import { PROBLEMS, RECORDED_CALL, WRITE_PROBLEMS } from '../openapi/parts.ts';
import { CLUSTER_SCHEMAS } from './cluster-docs.ts';
import { Store } from '../../core/exchange/request-context.ts';
import type { CallerClient } from '../../core/caller/caller-client.ts';
import { runOnce } from '../../core/run-once.ts';

const BODY = { bytesMax: 64 * 1024 };
const NODES_MAX = 32;
const idSchema = z.int().min(1).max(0xffff_ffff);

/** Nodes to add and to remove in one change. */
const clusterChangeSchema = z.strictObject({
  add: z
    .array(
      z.strictObject({
        id: idSchema.describe('Never used before.'),
        address: z.string().max(256).describe('host:port, where nodes and clients reach it.'),
      }),
    )
    .max(NODES_MAX)
    .optional()
    .describe('Nodes that were started with `HOLDFAST_JOIN=true` and an empty directory.'),
  remove: z.array(idSchema).max(NODES_MAX).optional().describe('Ids of nodes that leave, running or not.'),
  drain: z
    .array(idSchema)
    .max(NODES_MAX)
    .optional()
    .describe('Ids of nodes that should lead no ranges and get no new replicas, before they are stopped.'),
  undrain: z
    .array(idSchema)
    .max(NODES_MAX)
    .optional()
    .describe('Ids of drained nodes that are in use again.'),
  replicas: z
    .union([z.literal(1), z.literal(3), z.literal(5), z.literal(7)])
    .optional()
    .describe('Replicas of each range. With more nodes, each range lives on so many of them.'),
  finalize: z
    .literal(true)
    .optional()
    .describe(
      'Ends an upgrade: the cluster uses the formats of this release, and nodes of earlier ones cannot return.',
    ),
});

/** `/v1/cluster`: the members of the cluster, for its administrators. */
@Controller('v1/cluster')
@Resource({ tag: 'Cluster', schemas: CLUSTER_SCHEMAS })
export class ClusterController {
  @Get()
  @RequireCluster('monitor')
  @Endpoint({
    operationId: 'getCluster',
    summary: 'The nodes, and the leader of every range',
    description:
      'For callers that may monitor the cluster. While a range has no leader, the answer takes as long as an operation may.',
    parameters: [REQUEST_ID],
    responses: { ...PROBLEMS, 200: success('The cluster as the gateway sees it.', ref('ClusterStatus')) },
  })
  status(@Store() client: CallerClient): Promise<ClusterStatus> {
    return client.asMonitor().status();
  }

  /** Begins a change, which continues in the background until every member is a voter. */
  @Post('changes')
  @HttpCode(202)
  @RequireCluster('admin')
  @Endpoint({
    operationId: 'changeCluster',
    summary: 'Add, remove and drain nodes',
    description:
      'For administrators of the cluster. The change continues by itself, and is complete when every member is a voter. Repeating the request ' +
      'for what has been asked for changes nothing; 409 while another change is under way.',
    parameters: [...RECORDED_CALL, REQUEST_ID],
    responses: { ...WRITE_PROBLEMS, 202: success('It has begun.', ref('ClusterStatus')) },
  })
  async change(
    @Store() client: CallerClient,
    @JsonBody(clusterChangeSchema, BODY) change: z.output<typeof clusterChangeSchema>,
    @Req() request: FastifyRequest,
  ): Promise<ClusterStatus> {
    const { cluster } = client.asAdministrator();
    const { add = [], remove = [], drain, undrain, replicas, finalize } = change;
    const wanted = {
      add: add.map(({ id, address }) => ({ id: nodeId(id), address: address as Address })),
      remove: remove.map(nodeId),
      ...(drain !== undefined && { drain: drain.map(nodeId) }),
      ...(undrain !== undefined && { undrain: undrain.map(nodeId) }),
      ...(replicas !== undefined && { replicas }),
      ...(finalize === true && { finalize }),
    };
    await runOnce(request, () => cluster.change(wanted));
    return afterChange('the change is recorded', () => cluster.status());
  }

  /** Cancels the current change. */
  @Delete('changes')
  @RequireCluster('admin')
  @Endpoint({
    operationId: 'cancelClusterChange',
    summary: 'Revert the change in progress',
    description: 'For administrators of the cluster. Nodes that were to come go, nodes that were to go stay.',
    parameters: [...RECORDED_CALL, REQUEST_ID],
    responses: { ...WRITE_PROBLEMS, 200: success('It is taken back.', ref('ClusterStatus')) },
  })
  async cancel(@Store() client: CallerClient, @Req() request: FastifyRequest): Promise<ClusterStatus> {
    const { cluster } = client.asAdministrator();
    await runOnce(request, () => cluster.cancelChange());
    return afterChange('the change is taken back', () => cluster.status());
  }
}
