import { type Json, ref } from '@holdfast/http/openapi';

const RESULT_MEMBERS: Readonly<Record<string, Json>> = {
  rows: { type: 'array', items: { type: 'object', additionalProperties: true } },
  count: { type: 'integer', description: 'Rows of this page.' },
  columns: {
    type: 'array',
    items: ref('ResultColumn'),
    description: 'Those of a SELECT or of RETURNING, in their order.',
  },
  revision: {
    type: 'integer',
    description:
      'All pages show the keyspaces as they were at this revision; 0 if the statement reads none. After a change: the revision of its writes.',
  },
  cursor: {
    type: 'string',
    description: 'For the next page or batch; absent on the last one.',
  },
  plan: ref('PlanStep'),
  transaction: {
    type: 'object',
    description: 'For a request with `transaction`: what this page adds to the commit.',
    required: ['scope', 'writes'],
    properties: {
      reads: {
        type: 'string',
        description: 'For a check of the commit. Absent if no write could change the result.',
      },
      scope: { type: 'string', description: 'Equal for pages whose `reads` are about the same keys.' },
      pinned: {
        type: 'string',
        description: 'The time and the types with which the statement was bound. Opaque.',
      },
      writes: {
        type: 'array',
        items: ref('Step'),
        description: 'Each replaces all pending steps of its key.',
      },
      needs_all_writes: {
        type: 'boolean',
        description: 'The statement has not run: send it again without `partial`.',
      },
    },
  },
  warnings: {
    type: 'array',
    items: { type: 'string' },
    description: 'Probable mistakes in the statement that its rows have shown; absent if there are none.',
  },
  changes: {
    type: 'object',
    description: 'For INSERT, UPDATE and DELETE: the outcome of the transaction of this request.',
    required: ['changed', 'failed', 'failures', 'atomic'],
    properties: {
      changed: { type: 'integer' },
      failed: {
        type: 'integer',
        description:
          'Rows that have kept the transaction from committing. In a 200, only with `transaction`.',
      },
      atomic: {
        type: 'boolean',
        description:
          'The statement was one transaction, and has changed all of its rows or none. False: this was one of its batches.',
      },
      through: {
        type: 'string',
        description:
          'The greatest key of this batch, if it has committed rows. Batches proceed in key order.',
      },
      failures: {
        type: 'array',
        items: {
          type: 'object',
          properties: {
            key: { type: 'string' },
            keyspace: { type: 'string' },
            code: { type: 'string' },
            detail: { type: 'string' },
            conflict: {
              type: 'object',
              description:
                'For `HF_NOT_UNIQUE`: the index, and the row that has the value if the caller can read it.',
              required: ['index', 'keyspace'],
              properties: {
                index: { type: 'string' },
                keyspace: { type: 'string' },
                key: { type: 'string' },
              },
            },
          },
        },
      },
    },
  },
};

export const STATEMENT_SCHEMAS: Readonly<Record<string, Json>> = {
  PlanStep: {
    type: 'object',
    description: 'A step of a plan, over the steps that feed it.',
    required: ['step'],
    properties: {
      step: { type: 'string' },
      detail: { type: 'string' },
      estimatedRows: { type: 'integer' },
      actual: { type: 'object', additionalProperties: { type: 'number' } },
      from: { type: 'array', items: ref('PlanStep') },
    },
  },
  ResultColumn: {
    type: 'object',
    required: ['name', 'type'],
    properties: {
      name: { type: 'string', description: 'A row lacks this member if its value is missing.' },
      type: {
        type: 'string',
        description:
          '`text`, `number`, `decimal`, `boolean`, `time`, `duration`, `array`, `object`, one of those with `[]` for an array of them, or `unknown`. A duration is a number of milliseconds, or a string of ISO 8601.',
      },
    },
  },
  QueryResult: { type: 'object', required: ['rows', 'count', 'revision'], properties: RESULT_MEMBERS },
};

export const LIST_SCHEMAS: Readonly<Record<string, Json>> = {
  ListedResult: {
    type: 'object',
    description:
      'The result of one statement. It has `revision`, `cursor`, `plan` and `transaction` only in an interactive transaction.',
    required: ['rows', 'count'],
    properties: RESULT_MEMBERS,
  },
  ListResult: {
    type: 'object',
    required: ['results', 'revision'],
    properties: {
      results: {
        type: 'array',
        items: ref('ListedResult'),
        description:
          'In the order of the statements. With `transaction`, it can end early: send the others again.',
      },
      revision: {
        type: 'integer',
        description: 'Of the commit, or of the snapshot if there was nothing to commit.',
      },
    },
  },
};
