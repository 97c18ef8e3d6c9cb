import { CLUSTER_RANGE_SCHEMAS, clusterRangePaths } from '@holdfast/access';
import {
  json,
  type Json,
  oneOf,
  type Paths,
  ref,
  REQUEST_ID,
  schemaOf,
  success,
  text,
} from '@holdfast/service/openapi';
import { clusterChangeSchema } from '../cluster/cluster-controller.ts';
import { PROBLEMS, WRITE_PROBLEMS } from './parts.ts';

const ID: Json = { type: 'integer' };

export const CLUSTER_SCHEMAS: Readonly<Record<string, Json>> = {
  ...CLUSTER_RANGE_SCHEMAS,
  ClusterStatus: {
    type: 'object',
    required: ['members', 'ranges', 'formats'],
    properties: {
      members: {
        type: 'array',
        items: {
          type: 'object',
          required: ['id', 'address', 'state', 'connected'],
          properties: {
            id: ID,
            address: text,
            state: oneOf('voter', 'joining', 'leaving'),
            drained: { type: 'boolean', description: 'It leads no ranges, and gets no new replicas.' },
            connected: { type: 'boolean', description: 'The gateway has a connection to the node.' },
          },
        },
      },
      ranges: {
        type: 'array',
        items: {
          type: 'object',
          required: ['id', 'leader'],
          properties: {
            id: ID,
            leader: { ...ID, description: 'Id of the node that leads it; 0 when none does.' },
          },
        },
      },
      lacksMajority: {
        type: 'boolean',
        description: 'Set when no majority of the nodes responds: the members are those of one node.',
      },
      formats: {
        type: 'integer',
        description:
          'The newest formats in use, as a protocol version. Nodes without this version cannot return.',
      },
    },
  },
};

const tags = ['Cluster'];

/** The members and the ranges of the cluster. */
export const CLUSTER_PATHS: Paths = {
  '/v1/cluster': {
    get: {
      operationId: 'getCluster',
      summary: 'The nodes, and the leader of every range',
      description:
        'For callers that may read everything. While a range has no leader, the answer takes as long as an operation may.',
      tags,
      parameters: [REQUEST_ID],
      responses: { ...PROBLEMS, 200: success('The cluster as the gateway sees it.', ref('ClusterStatus')) },
    },
  },
  '/v1/cluster/changes': {
    post: {
      operationId: 'changeCluster',
      summary: 'Add, remove and drain nodes',
      description:
        'For administrators of the cluster. The change continues by itself, and is complete when every member is a voter. Repeating the request ' +
        'for what has been asked for changes nothing; 409 while another change is under way.',
      tags,
      parameters: [REQUEST_ID],
      requestBody: { required: true, content: json(schemaOf(clusterChangeSchema, 'input')) },
      responses: { ...WRITE_PROBLEMS, 202: success('It has begun.', ref('ClusterStatus')) },
    },
    delete: {
      operationId: 'cancelClusterChange',
      summary: 'Revert the change in progress',
      description:
        'For administrators of the cluster. Nodes that were to come go, nodes that were to go stay.',
      tags,
      parameters: [REQUEST_ID],
      responses: { ...WRITE_PROBLEMS, 200: success('It is taken back.', ref('ClusterStatus')) },
    },
  },
  ...clusterRangePaths('/v1/cluster/ranges', PROBLEMS, WRITE_PROBLEMS),
};
