import { RequireToken } from '@holdfast/access';
import { Endpoint, Resource } from '@holdfast/http';
import { type Json, json, parameter, ref, REQUEST_ID, toJsonSchema, success } from '@holdfast/http/openapi';
import { Controller, HttpCode, Inject, Post, Req, Res } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { z } from 'zod';
import { Store } from '../../core/exchange/request-context.ts';
import { JsonBody } from '../../core/json-body.ts';
import {
  CONDITION_PROBLEM,
  DEADLINE,
  IDEMPOTENCY,
  LEVEL_HEADER,
  REPLAYED_HEADER,
  REVISION_HEADERS,
  VALUE_ENCODING,
  WRITE_PROBLEMS,
} from '../openapi/parts.ts';
import type { CursorSecret } from '../../core/cursors/cursor-secret.ts';
import { CURSOR_SECRET } from '../../core/tokens.ts';
import { TransactionReply } from './transaction-reply.ts';
import { envelopeSchema, stepSchema, transactionSchema } from './transaction-schema.ts';
import type { CallerClient } from '../../core/caller/caller-client.ts';
import { validateTransaction, TRANSACTION_BODY } from './validate-transaction.ts';

/**
 * `then` and `else` refer to one definition of each step. Code generators name a class after the title of a schema, and
 * openapi-python-client leaves out an operation in which two definitions have the same one.
 */
const STEP_SCHEMAS = Object.fromEntries(
  stepSchema.options.map((step) => [String(step.meta()?.title), toJsonSchema(step, 'input')]),
);

function describeBody(): Json {
  const body = toJsonSchema(transactionSchema, 'input');
  const members = body['properties'] as Readonly<Record<string, Json>>;
  const branches = ['then', 'else'].map((name) => [name, { ...members[name], items: ref('Step') }]);
  return { ...body, properties: { ...members, ...Object.fromEntries(branches) } };
}

const TRANSACTION_SCHEMAS: Readonly<Record<string, Json>> = {
  ...STEP_SCHEMAS,
  Step: { oneOf: Object.keys(STEP_SCHEMAS).map(ref) },
  StepResult: {
    type: 'object',
    description: 'The result of one step.',
    properties: {
      found: { type: 'boolean', description: 'Get: the key has a value.' },
      existed: { type: 'boolean', description: 'Put, patch, merge, delete: the key had a value before.' },
      revision: { type: 'integer' },
      expires_at: {
        type: 'string',
        format: 'date-time',
        description: 'Expiry of the returned value, if any.',
      },
      lease: { type: 'integer', description: 'The id of the lease of the key, if any.' },
      content_type: { type: 'string' },
      value: { description: 'JSON, as it was written; after an increment, the counter.' },
      text: { type: 'string' },
      base64: { type: 'string' },
    },
    additionalProperties: false,
  },
};

const ACKNOWLEDGES = parameter(
  'header',
  'Holdfast-Acknowledges',
  'Declares that the transaction acknowledges a message and has no steps in `else`. It is then admitted although its caller has reached a rate limit, and charged afterwards.',
  { type: 'string', enum: ['true'] },
);

type Envelope = z.output<typeof envelopeSchema>;

/** Checks and steps, all applied at one revision or not at all. */
@Controller('v1/transactions')
@Resource({ tag: 'Transactions', schemas: TRANSACTION_SCHEMAS })
export class TransactionController {
  constructor(@Inject(CURSOR_SECRET) private readonly secret: CursorSecret) {}

  @Post()
  @HttpCode(200)
  @RequireToken()
  @Endpoint({
    operationId: 'executeTransaction',
    summary: 'Apply all steps or none, depending on checks',
    description:
      'Checks are held against the state in front of the transaction. When all hold, the steps of `then` happen, at ' +
      'one revision, each seeing what the ones before it wrote; else those of `else` do, or, without them, nothing. ' +
      'The keys can be in any keyspaces. With `fences`, `enqueue`, `acknowledge`, `cancel`, `reschedule` or a `lease`, `else` can only read.',
    parameters: [DEADLINE, REQUEST_ID, ...IDEMPOTENCY, VALUE_ENCODING, ACKNOWLEDGES],
    requestBody: { required: true, content: json(describeBody()) },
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
  })
  async execute(
    @JsonBody(envelopeSchema, TRANSACTION_BODY)
    body: Envelope,
    @Store() client: CallerClient,
    @Req() request: FastifyRequest,
    @Res() reply: FastifyReply,
  ): Promise<void> {
    const validated = await validateTransaction(request, body, this.secret);
    client.submit(validated.operation, new TransactionReply(reply, validated));
  }
}
