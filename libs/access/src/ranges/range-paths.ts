import {
  json,
  type Json,
  type Paths,
  problem,
  ref,
  REQUEST_ID,
  schemaOf,
  success,
} from '@holdfast/service/openapi';
import { boundSchema, decisionSchema, moveSchema, rangeSchema } from './range-schema.ts';

export const CLUSTER_RANGE_SCHEMAS: Readonly<Record<string, Json>> = {
  ClusterRange: schemaOf(rangeSchema, 'output'),
};

const tags = ['Cluster'];
const id: Json = { name: 'id', in: 'path', required: true, schema: { type: 'integer' } };
const parameter = (name: string, description: string): Json => ({
  name,
  in: 'query',
  description,
  schema: { type: 'integer' },
});

/**
 * The routes of {@link RangeApi}.
 *
 * @param base the path of the listing
 * @param readProblems the errors of every route of the app; `writeProblems`: of every route that changes something
 */
export function clusterRangePaths(base: string, readProblems: Json, writeProblems: Json): Paths {
  const problems = {
    ...readProblems,
    404: problem('There is no such range or keyspace.'),
    503: problem('The cluster does not answer; see `outcome`.'),
  };
  const changeProblems = {
    ...writeProblems,
    ...problems,
    400: problem('The request is malformed, or the range cannot be there.'),
    409: problem('The range is changing: try again.'),
  };
  const change = (operationId: string, summary: string, description: string, body: Json): Json => ({
    operationId,
    summary,
    description: `For administrators of the cluster. ${description}`,
    tags,
    parameters: [REQUEST_ID],
    requestBody: { required: true, content: json(body) },
    responses: { ...changeProblems, 204: { description: 'The change is complete.' } },
  });

  return {
    [base]: {
      get: {
        operationId: 'listRanges',
        summary: 'List ranges',
        description: 'For callers that may read everything. In the order of their keys.',
        tags,
        parameters: [
          REQUEST_ID,
          parameter('after', 'Continue after the range with this id: `next` of the last answer.'),
          parameter('limit', 'Most ranges, up to 10,000. Default: 1,000.'),
        ],
        responses: {
          ...problems,
          200: success('The ranges.', {
            type: 'object',
            required: ['ranges'],
            properties: { ranges: { type: 'array', items: ref('ClusterRange') }, next: { type: 'integer' } },
          }),
        },
      },
    },
    [`${base}/{id}`]: {
      get: {
        operationId: 'getRange',
        summary: 'A range, and the reason for its nodes',
        description: 'For callers that may read everything.',
        tags,
        parameters: [REQUEST_ID, id],
        responses: {
          ...problems,
          200: success(
            'The range.',
            schemaOf(rangeSchema.extend({ decision: decisionSchema.optional() }), 'output'),
          ),
        },
      },
    },
    [`${base}/splits`]: {
      post: change(
        'splitRange',
        'Let a range begin at a key',
        'Ranges also split by themselves.',
        schemaOf(boundSchema, 'input'),
      ),
    },
    [`${base}/merges`]: {
      post: change(
        'mergeRange',
        'Let no range begin at a key',
        'The range before it takes over the one that does. Both must be on the same nodes.',
        schemaOf(boundSchema, 'input'),
      ),
    },
    [`${base}/{id}/moves`]: {
      post: {
        ...change(
          'moveRange',
          'Move a range to other nodes',
          'It continues in the background. The cluster can move the range again, to repair or to balance.',
          schemaOf(moveSchema, 'input'),
        ),
        parameters: [REQUEST_ID, id],
        responses: { ...changeProblems, 202: { description: 'The order is recorded.' } },
      },
    },
  };
}
