import { CLUSTER_RANGE_SCHEMAS, clusterRangePaths } from '@holdfast/access';
import { newTokenSchema } from '@holdfast/access';
import {
  type ApiDocument,
  json,
  type Json,
  openApiDocument,
  type Paths,
  problem,
  REQUEST_ID,
  schemaOf,
  success,
} from '@holdfast/service/openapi';
import { ACCESS_PROBLEMS } from './access-problems.ts';
import { BACKUP_PATHS, BACKUP_SCHEMAS } from './backup-paths.ts';
import { JOB_PATHS, JOB_SCHEMAS } from './job-paths.ts';

const tags = ['Service'];

/** The routes of version 1, in the order of the documentation. */
export const PATHS: Paths = {
  ...JOB_PATHS,
  ...BACKUP_PATHS,
  ...clusterRangePaths('/v1/ranges', ACCESS_PROBLEMS, ACCESS_PROBLEMS),
  '/v1/cluster': {
    get: {
      operationId: 'getCluster',
      summary: 'The nodes with their state, and the leader of every range',
      description: 'For callers that may read everything.',
      tags: ['Cluster'],
      parameters: [REQUEST_ID],
      responses: {
        200: success('The cluster as its nodes report it.', {
          type: 'object',
          required: ['nodes', 'ranges'],
          properties: {
            nodes: { type: 'array', items: { type: 'object' } },
            ranges: { type: 'array', items: { type: 'object' } },
          },
        }),
        ...ACCESS_PROBLEMS,
      },
    },
  },
  '/v1/tokens': {
    post: {
      operationId: 'createToken',
      summary: 'Create a temporary token',
      description:
        'For pages and event streams: `GET` routes accept it as the parameter `access_token`, too.',
      tags: ['Access'],
      parameters: [REQUEST_ID],
      requestBody: { required: true, content: json(schemaOf(newTokenSchema, 'input')) },
      responses: {
        201: success('The only answer that ever holds the token.', {
          type: 'object',
          required: ['token', 'expires_at', 'grants'],
          properties: {
            token: { type: 'string' },
            expires_at: { type: 'string', format: 'date-time' },
            grants: { type: 'array', items: { type: 'object' } },
          },
        }),
        400: problem('The request is malformed.'),
        401: problem('The token is missing or invalid.'),
        403: problem('The caller lacks one of the rights.'),
      },
    },
  },
  '/healthz': { get: service('getHealth', 'The process works') },
  '/readyz': { get: service('getReadiness', 'The process serves requests') },
  '/metrics': {
    get: {
      ...service('getMetrics', 'Metrics for Prometheus'),
      responses: { 200: { description: 'Text.', content: { 'text/plain': { schema: { type: 'string' } } } } },
    },
  },
};

function service(operationId: string, summary: string): Json {
  const schema = { type: 'object', required: ['status'], properties: { status: { type: 'string' } } };
  return { operationId, summary, tags, security: [], responses: { 200: success('It does.', schema) } };
}

/** The API of the admin app, generated from the schemas that validate requests. */
export function adminDocument(version: string): ApiDocument & Json {
  return openApiDocument({
    title: 'Holdfast admin',
    description: 'Jobs, schedules, backups, ranges and the state of a Holdfast cluster.',
    version,
    server: '/',
    paths: PATHS,
    schemas: { ...JOB_SCHEMAS, ...BACKUP_SCHEMAS, ...CLUSTER_RANGE_SCHEMAS },
  });
}
