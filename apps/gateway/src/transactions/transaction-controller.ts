import { getCaller, RequireGrants } from '@holdfast/access';
import { JSON_TEXT_MEMBERS } from '@holdfast/coordination';
import { Endpoint, Resource } from '@holdfast/http';
import { type Json, json, ref, REQUEST_ID, toJsonSchema, success } from '@holdfast/http/openapi';
import { utf8 } from '@holdfast/io';
import { OpKind, TRANSACTION_BYTES_MAX } from '@holdfast/wire';
import { Controller, HttpCode, Inject, Post, Req, Res } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { z } from 'zod';
import { getRequestContext } from '../exchange/request-context.ts';
import { once } from '../idempotency.ts';
import { JsonBody } from '../json-body.ts';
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
import { QueueMetrics } from '../queues/queue-metrics.ts';
import { readDeadline } from '../request-options.ts';
import type { StoreClient } from '../store-client.ts';
import { CLIENT } from '../tokens.ts';
import { RAW_MEMBERS } from '../values/json-value.ts';
import { TransactionReply } from './transaction-reply.ts';
import { envelopeSchema, readTransaction, stepSchema, transactionSchema } from './transaction-schema.ts';

/** Largest body of a transaction, in bytes. Base64 is a third longer than its content. */
const TRANSACTION_BODY_BYTES_MAX = 2 * TRANSACTION_BYTES_MAX;
const TRANSACTION_RAW_MEMBERS: ReadonlySet<string> = new Set([...RAW_MEMBERS, ...JSON_TEXT_MEMBERS]);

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

type Envelope = z.output<typeof envelopeSchema>;

/** Checks and steps, all applied at one revision or not at all. */
@Controller('v1/transactions')
@Resource({ tag: 'Transactions', schemas: TRANSACTION_SCHEMAS })
export class TransactionController {
  constructor(
    @Inject(CLIENT) private readonly client: StoreClient,
    @Inject(QueueMetrics) private readonly queueMetrics: QueueMetrics,
  ) {}

  @Post()
  @HttpCode(200)
  @RequireGrants()
  @Endpoint({
    operationId: 'executeTransaction',
    summary: 'Apply all steps or none, depending on checks',
    description:
      'Checks are held against the state in front of the transaction. When all hold, the steps of `then` happen, at ' +
      'one revision, each seeing what the ones before it wrote; else those of `else` do, or, without them, nothing. ' +
      'The keys can be in any keyspaces. With `fences`, `enqueue`, `acknowledge` or a `lease`, `else` can only read.',
    parameters: [DEADLINE, REQUEST_ID, ...IDEMPOTENCY, VALUE_ENCODING],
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
  execute(
    @JsonBody(envelopeSchema, { bytesMax: TRANSACTION_BODY_BYTES_MAX, rawMembers: TRANSACTION_RAW_MEMBERS })
    body: Envelope,
    @Req() request: FastifyRequest,
    @Res() reply: FastifyReply,
  ): Promise<void> {
    return request.server.longWork.begin(
      executeInSteps(this.client, this.queueMetrics, body, request, reply),
    );
  }
}

function* executeInSteps(
  client: StoreClient,
  queueMetrics: QueueMetrics,
  body: Envelope,
  request: FastifyRequest,
  reply: FastifyReply,
): Generator<undefined, void, undefined> {
  const transaction = yield* readTransaction(body);
  const { checks, success, failure, fences = [], enqueue = [], acknowledge = [] } = transaction;
  const steps = [...checks, ...success, ...failure];
  const named = [...fences, ...enqueue, ...acknowledge];
  const first = steps.at(0) ?? { keyspace: named[0].keyspace, key: utf8(named[0].name) };
  getRequestContext(request).admitOperations(steps.length + named.length);
  const caller = getCaller(request);
  const operation = caller.permit({
    kind: OpKind.transaction,
    keyspace: first.keyspace,
    key: first.key,
    transaction,
    ...once(request),
    deadlineMs: readDeadline(request),
  });
  for (const queue of [...enqueue, ...acknowledge])
    queueMetrics.used(String(queue.keyspace), caller.permitName('write', queue));
  client.submit(operation, new TransactionReply(reply, transaction, body.else !== undefined));
}
