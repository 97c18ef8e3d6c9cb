import {
  json,
  type Json,
  parameter,
  type Paths,
  ref,
  REQUEST_ID,
  schemaOf,
  success,
  text,
} from '@holdfast/service/openapi';
import { operationRecordSchema } from '../operations/operation-routes.ts';
import { transactionSchema } from '../transactions/transaction-schema.ts';
import {
  CONDITION_PROBLEM,
  DEADLINE,
  IDEMPOTENCY,
  PROBLEMS,
  LEVEL_HEADER,
  REPLAYED_HEADER,
  REVISION_HEADERS,
  WRITE_PROBLEMS,
  VALUE_ENCODING,
} from './parts.ts';

export const TRANSACTION_SCHEMAS: Readonly<Record<string, Json>> = {
  StepResult: {
    type: 'object',
    description: 'The result of one step.',
    properties: {
      found: { type: 'boolean', description: 'Get: the key has a value.' },
      existed: { type: 'boolean', description: 'Put, delete: the key had a value before.' },
      revision: { type: 'integer' },
      expires_at: {
        type: 'string',
        format: 'date-time',
        description: 'Get: expiry of the value, if any.',
      },
      content_type: { type: 'string' },
      value: { description: 'JSON, as it was written; after an increment, the counter.' },
      text: { type: 'string' },
      base64: { type: 'string' },
    },
    additionalProperties: false,
  },
};

export const TRANSACTION_PATHS: Paths = {
  '/v1/transactions': {
    post: {
      operationId: 'executeTransaction',
      summary: 'Apply all steps or none, depending on checks',
      description:
        'Checks are held against the state in front of the transaction. When all hold, the steps of `then` happen, at ' +
        'one revision, each seeing what the ones before it wrote; else those of `else` do, or, without them, nothing. ' +
        'The keys can be in any keyspaces.',
      tags: ['Transactions'],
      parameters: [DEADLINE, REQUEST_ID, ...IDEMPOTENCY, VALUE_ENCODING],
      requestBody: { required: true, content: json(schemaOf(transactionSchema, 'input')) },
      responses: {
        ...WRITE_PROBLEMS,
        ...CONDITION_PROBLEM,
        200: success(
          'It was decided, durable on a majority.',
          {
            type: 'object',
            required: ['succeeded', 'revision', 'results'],
            properties: {
              succeeded: { type: 'boolean', description: 'Every check held.' },
              failed_check: { type: 'integer', description: 'Position of the first that did not.' },
              revision: { type: 'integer' },
              results: {
                type: 'array',
                items: ref('StepResult'),
                description: 'Of the steps that were done.',
              },
            },
            additionalProperties: false,
          },
          { ...REVISION_HEADERS, ...LEVEL_HEADER, ...REPLAYED_HEADER },
        ),
      },
    },
  },
  '/v1/operations/{key}': {
    get: {
      operationId: 'getOperation',
      summary: 'Outcome of the write with an idempotency key',
      description:
        'Resolves an unknown outcome. 404: the write was not applied so far; one that is still in progress may be. The ' +
        'deletion of a range has one record for all its parts. Records are kept for as long as the write requested, a day by default. Needs the right to read every key of the write.',
      tags: ['Operations'],
      parameters: [
        parameter('path', 'key', 'The idempotency key, percent-encoded.', { ...text, minLength: 1 }),
        DEADLINE,
        REQUEST_ID,
      ],
      responses: {
        ...PROBLEMS,
        200: success('It was decided.', schemaOf(operationRecordSchema, 'output'), LEVEL_HEADER),
      },
    },
  },
};
