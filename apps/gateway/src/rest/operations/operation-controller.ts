import { RequireToken } from '@holdfast/access';
import { Endpoint, Resource, RouteOptions } from '@holdfast/http';
import { parameter, REQUEST_ID, toJsonSchema, success, text } from '@holdfast/http/openapi';
import {
  ERRORS,
  hasCode,
  HoldfastError,
  IDEMPOTENCY_KEY_BYTES_MAX,
  type OperationRecord,
  OpKind,
  readTransactionAnswer,
} from '@holdfast/wire';
import { Controller, Get, Req, Res } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { z } from 'zod';
import { WRITTEN_TEXT } from '../keys/key-reply.ts';
import { DEADLINE, LEVEL_HEADER, PROBLEMS } from '../openapi/parts.ts';
import { percentDecoded } from '../../core/percent-encoding.ts';
import { readDeadline } from '../../core/request-options.ts';
import { Store } from '../../core/exchange/request-context.ts';
import type { CallerClient } from '../../core/caller/caller-client.ts';

const PATH = '/v1/operations/';
const OPERATION_NAMES: Readonly<Partial<Record<number, string>>> = {
  [OpKind.put]: 'put',
  [OpKind.delete]: 'delete',
  [OpKind.increment]: 'increment',
  [OpKind.transaction]: 'transaction',
  [OpKind.deleteRange]: 'delete_range',
  [OpKind.query]: 'statement',
};

/** The record of a write with an idempotency key. */
const operationRecordSchema = z.object({
  operation: z
    .enum(['put', 'delete', 'increment', 'transaction', 'delete_range', 'statement', 'call'])
    .describe('`call`: a change of several steps, such as the deletion of a keyspace.'),
  outcome: z
    .enum(['applied', 'not_applied', 'unknown'])
    .describe(
      'What the write did. `unknown`: a statement, a call or the deletion of a range has begun, and has not reached its end. `applied` for a statement does not mean that every row was changed.',
    ),
  status: z
    .int()
    .optional()
    .describe(
      'Of the first answer. Absent for a transaction whose check has failed and that had no steps for that case.',
    ),
  code: z.string().optional().describe('The code of a refusal.'),
  revision: z.int().describe('Of the write; of a refused one: the current one then.'),
  value: z
    .int()
    .optional()
    .describe('After an increment: the counter. Of a range: the number of deleted keys.'),
  existed: z.boolean().optional().describe('The key had a value before, where the write looked.'),
  succeeded: z.boolean().optional().describe('Of a transaction: every check held.'),
  expires_at: z.iso.datetime().describe('When the record is deleted.'),
});

/** The outcome of the write with an idempotency key. */
@Controller(PATH)
@Resource({ tag: 'Operations' })
export class OperationController {
  @Get('*')
  @RequireToken()
  @RouteOptions({ exposeHeadRoute: false })
  @Endpoint({
    operationId: 'getOperation',
    summary: 'Outcome of the write with an idempotency key',
    description:
      'Resolves an unknown outcome. 404: the write was not applied so far; one that is still in progress may be. The ' +
      'deletion of a range has one record for all its parts. Records are kept for as long as the write requested, a day by default. Needs the right to read every key of the write.',
    parameters: [
      parameter('path', 'key', 'The idempotency key, percent-encoded.', { ...text, minLength: 1 }),
      DEADLINE,
      REQUEST_ID,
    ],
    responses: {
      ...PROBLEMS,
      200: success('It was decided.', toJsonSchema(operationRecordSchema, 'output'), LEVEL_HEADER),
    },
  })
  async lookUp(
    @Store() client: CallerClient,
    @Req() request: FastifyRequest,
    @Res() reply: FastifyReply,
  ): Promise<void> {
    const deadlineMs = readDeadline(request);
    const key = keyIn(request.raw.url ?? '');
    const described = await client.findWrite(key, deadlineMs).then(
      ({ record, isCoordinated }) => describe(record, isCoordinated),
      async (error: unknown) => {
        const call = hasCode(error, 'HF_NOT_FOUND') ? await client.findCall(key, deadlineMs) : undefined;
        if (call === undefined) throw error;
        const { outcome, code, revision, expiresAtMs, isTransaction } = call;
        return {
          operation: isTransaction ? 'transaction' : 'call',
          ...(isTransaction && { succeeded: outcome === 'applied' }),
          outcome,
          code,
          revision,
          expires_at: new Date(expiresAtMs).toISOString(),
        };
      },
    );
    void reply
      .header('holdfast-consistency', WRITTEN_TEXT)
      .header('content-type', 'application/json')
      .send(JSON.stringify(described));
  }
}

/** @param readsAfterFailure the transaction cannot have written if a check has failed */
function describe(
  record: OperationRecord,
  readsAfterFailure: boolean,
): z.output<typeof operationRecordSchema> {
  const { kind, refusal, revision, counter, existed, succeeded, expiresAtMs, payload } = record;
  const operation = operationRecordSchema.shape.operation.parse(OPERATION_NAMES[kind]);
  const counts = operation === 'increment' || operation === 'delete_range';
  // The payload of a deletion is the key at which it continues.
  const isOpen = operation === 'statement' ? !succeeded : operation === 'delete_range' && payload.length > 0;
  // Without `else`, the response to a failed check was 412; with an empty one, 200. The record cannot tell them apart.
  const didNothing =
    operation === 'transaction' &&
    refusal === undefined &&
    !succeeded &&
    (readsAfterFailure || (payload.length > 0 && readTransactionAnswer(payload).results.length === 0));
  const status = refusal === undefined ? 200 : ERRORS[refusal].status;
  return {
    operation,
    outcome: refusal !== undefined || didNothing ? 'not_applied' : isOpen ? 'unknown' : 'applied',
    ...(didNothing ? {} : { status }),
    ...(refusal === undefined ? {} : { code: refusal }),
    revision,
    ...(counts && refusal === undefined ? { value: counter } : {}),
    ...(existed ? { existed } : {}),
    ...(operation === 'transaction' ? { succeeded } : {}),
    expires_at: new Date(expiresAtMs).toISOString(),
  };
}

/** The idempotency key of a target, with the same bytes as in the header. @throws HoldfastError. */
function keyIn(target: string): string {
  const start = target.indexOf(PATH) + PATH.length;
  const query = target.indexOf('?', start);
  const end = query < 0 ? target.length : query;
  const bytes = percentDecoded(target, start, end, IDEMPOTENCY_KEY_BYTES_MAX);
  if (typeof bytes === 'string' || bytes.length === 0) throw new HoldfastError('HF_IDEMPOTENCY_KEY_INVALID');
  return Buffer.from(bytes).toString('latin1');
}
