import { RequireToken } from '@holdfast/access';
import { type OpResult, toPutRows } from '@holdfast/client';
import { Endpoint, Resource, RouteOptions } from '@holdfast/http';
import { flag, json, parameter, REQUEST_ID, success, toJsonSchema } from '@holdfast/http/openapi';
import {
  badRequest,
  Condition,
  HoldfastError,
  listRows,
  nameFailedRow,
  OpKind,
  ROW_BLOCK_ROWS_MAX,
  TRANSACTION_BYTES_MAX,
} from '@holdfast/wire';
import { Controller, HttpCode, Post, Req, Res } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { CallerClient } from '../../core/caller/caller-client.ts';
import { getRequestContext, Store } from '../../core/exchange/request-context.ts';
import { readIdempotency } from '../../core/idempotency.ts';
import { readJsonBytes } from '../../core/json-body.ts';
import { readDeadline, refuseCoordination, ttlMs } from '../../core/request-options.ts';
import {
  CONDITION_PROBLEM,
  DEADLINE,
  IDEMPOTENCY,
  KEYSPACE,
  LEVEL_HEADER,
  REPLAYED_HEADER,
  REVISION_HEADERS,
  WRITE_PROBLEMS,
} from '../openapi/parts.ts';
import { Query } from '../query.ts';
import { TIME_TO_LIVE } from './key-docs.ts';
import { KeyReply, writtenFields } from './key-reply.ts';
import { revisionSchema } from './key-schema.ts';
import { parseKeyspaceName } from './key-target.ts';
import { nameRow, readValueObject } from './value-object.ts';

const PARAMETERS: ReadonlySet<string> = new Set(['if_absent', 'ttl']);

/** Loads many JSON values as one transaction, at a small part of the cost of a step for each (ADR 0177). */
@Controller('v1/keyspaces/:keyspace/keys')
@Resource({ tag: 'Keys' })
export class ManyKeysController {
  @Post()
  @HttpCode(200)
  @RequireToken()
  @RouteOptions({ bodyLimit: TRANSACTION_BYTES_MAX })
  @Endpoint({
    operationId: 'putKeys',
    summary: 'Write many JSON values, all or none',
    description:
      `The body is an object with up to ${ROW_BLOCK_ROWS_MAX} keys and their values, which are stored as they are written. ` +
      'It is one transaction, so it has the limits of one, and is not for leaderless keyspaces. This is the fastest way to load data.',
    parameters: [
      KEYSPACE,
      parameter('query', 'if_absent', 'Only when none of the keys has a value.', flag),
      ...TIME_TO_LIVE,
      DEADLINE,
      REQUEST_ID,
      ...IDEMPOTENCY,
    ],
    requestBody: {
      required: true,
      content: json({ type: 'object', minProperties: 1, additionalProperties: {} }),
    },
    responses: {
      ...WRITE_PROBLEMS,
      ...CONDITION_PROBLEM,
      200: success('Durable on a majority.', toJsonSchema(revisionSchema, 'output'), {
        ...REVISION_HEADERS,
        ...LEVEL_HEADER,
        ...REPLAYED_HEADER,
      }),
    },
  })
  async put(
    @Store() client: CallerClient,
    @Req() request: FastifyRequest,
    @Res() reply: FastifyReply,
  ): Promise<void> {
    const { headers, url, server } = request;
    const keyspace = parseKeyspaceName(url);
    const query = new Query(url, PARAMETERS);
    refuseCoordination(headers, 'a write of many keys');
    if ((headers['if-match'] ?? headers['if-none-match']) !== undefined)
      throw badRequest('If-Match and If-None-Match apply to one key: use if_absent, or a transaction');
    const ttl = ttlMs(query.text('ttl'), headers['holdfast-ttl']);
    const rows = await server.longWork.begin(readValueObject(readJsonBytes(request)));
    const operation = toPutRows(rows, {
      keyspace,
      ttlMs: ttl,
      condition: query.flag('if_absent') ? Condition.absent : undefined,
      ...readIdempotency(request),
      deadlineMs: readDeadline(request),
    });
    getRequestContext(request).admitOperations(rows.count);
    // A body that is too large for a block has checks for `if_absent`, which would be refused first, as reads.
    const steps = operation.kind === OpKind.transaction ? operation.transaction.success : [];
    const denied = steps.find(({ key }) => !client.caller.mayWrite({ name: keyspace }, { key }));
    if (denied !== undefined) client.caller.permit({ kind: OpKind.put, keyspace, key: denied.key });
    client.submit(operation, new ManyKeysReply(reply, operation));
  }
}

type RowsOperation = ReturnType<typeof toPutRows>;

/** The caller knows no steps, so errors name the row. */
class ManyKeysReply extends KeyReply {
  readonly #listKeys: () => readonly { readonly key: Uint8Array }[];

  constructor(reply: FastifyReply, operation: RowsOperation) {
    super(reply);
    // Permitting a transaction replaces its steps by some that name their keyspace.
    const rows = operation.kind === OpKind.putRows ? operation.value : operation.transaction.success;
    this.#listKeys = () => (rows instanceof Uint8Array ? listRows(rows) : rows);
  }

  protected answer(result: OpResult): void {
    if (result.succeeded)
      return this.sendWritten(writtenFields(result, []), `{"revision":${result.revision}}`);
    const { failedCheck = 0 } = result.transaction();
    const detail = `${nameRow(this.#listKeys()[failedCheck].key)} exists`;
    this.sendProblem(new HoldfastError('HF_PRECONDITION_FAILED', { detail }), []);
  }

  protected override refuse(error: HoldfastError, tag: number): void {
    super.refuse(nameFailedRow(error, this.#listKeys()), tag);
  }
}
