import { json, type Json, type Paths, ref, REQUEST_ID, schemaOf, success } from '@holdfast/service/openapi';
import { batchSchema } from '../batch/batch-routes.ts';
import { DEADLINE, IDEMPOTENCY, LEVEL_HEADER, READ_LEVEL, WRITE_PROBLEMS, WRITE_WINDOW } from './parts.ts';

const RESULTS: Json = {
  type: 'object',
  required: ['results'],
  properties: { results: { type: 'array', items: ref('Result') } },
  additionalProperties: false,
};

export const BATCH_SCHEMAS: Readonly<Record<string, Json>> = {
  Result: {
    type: 'object',
    description: 'The outcome of one operation, with the status of a single request.',
    required: ['status'],
    properties: {
      status: { type: 'integer' },
      revision: { type: 'integer' },
      replayed: { type: 'boolean' },
      content_type: { type: 'string' },
      value: { description: 'JSON, as it was written; after an increment, the counter.' },
      text: { type: 'string' },
      base64: { type: 'string' },
      existed: { type: 'boolean', description: 'With `return_existed`: the key had a value before.' },
      consistency: { type: 'string', description: 'With `details`: as `Holdfast-Consistency`.' },
      context: { type: 'string', description: 'With `details`: as `Holdfast-Context`.' },
      expires_at: { type: 'string', description: 'With `details`: as `Holdfast-Expires-At`.' },
      retry_after: { type: 'integer', description: 'With `details`: as `Retry-After`, in seconds.' },
      problem: ref('Problem'),
    },
    additionalProperties: false,
  },
};

export const BATCH_PATHS: Paths = {
  '/v1/batch': {
    post: {
      operationId: 'executeBatch',
      summary: 'Execute independent operations',
      description:
        'Each operation is executed by itself, in no order: this saves round trips, it is not a transaction. Results ' +
        'are in the order of the operations. With an `Idempotency-Key`, operation i has the key `<key>#<i>`, ' +
        'unless it has an `idempotency_key`.',
      tags: ['Batch'],
      parameters: [DEADLINE, REQUEST_ID, ...IDEMPOTENCY, ...READ_LEVEL, ...WRITE_WINDOW],
      requestBody: { required: true, content: json(schemaOf(batchSchema, 'input')) },
      responses: {
        ...WRITE_PROBLEMS,
        200: success('Every operation succeeded.', RESULTS, LEVEL_HEADER),
        207: success('Some operations failed; each has its own result.', RESULTS, LEVEL_HEADER),
      },
    },
  },
};
