import { RequireToken } from '@holdfast/access';
import { Endpoint, Resource } from '@holdfast/http';
import { header, parameter, ref, REQUEST_ID, success } from '@holdfast/http/openapi';
import { HoldfastError } from '@holdfast/wire';
import { Controller, HttpCode, Inject, Post, Req, Res } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { CursorSecret } from '../../core/cursors/cursor-secret.ts';
import { getRequestContext } from '../../core/exchange/request-context.ts';
import { JsonBody } from '../../core/json-body.ts';
import { withOutcome } from '../../core/reply-sink.ts';
import { CURSOR_SECRET } from '../../core/tokens.ts';
import { replyWhole } from '../../core/whole-reply.ts';
import { DEADLINE, IDEMPOTENCY, REPLAYED_HEADER, WRITE_PROBLEMS } from '../openapi/parts.ts';
import { executeList, LIST_BODY, type ListBody, listSchema } from './list-execution.ts';
import { LIST_SCHEMAS } from './statement-docs.ts';

const SNAPSHOT = parameter('query', 'revision', 'Only with `transaction`: its snapshot.', {
  type: 'integer',
  minimum: 1,
});

/** Runs several statements as one transaction, or as a part of an interactive one. */
@Controller('v1/statements')
@Resource({ tag: 'Queries', schemas: LIST_SCHEMAS })
export class ListController {
  constructor(@Inject(CURSOR_SECRET) private readonly secret: CursorSecret) {}

  @Post()
  @HttpCode(200)
  @RequireToken()
  @Endpoint({
    operationId: 'executeStatements',
    summary: 'Run several statements as one transaction',
    description:
      'The statements run in order, as one strictly serializable transaction. The gateway retries conflicts until the deadline. One `Idempotency-Key` covers the whole list, and a repetition gets the first results. With `Accept: application/x-ndjson`, the rows of all statements come as lines, and the rest as `{"end": …}` behind them.',
    parameters: [DEADLINE, REQUEST_ID, ...IDEMPOTENCY, SNAPSHOT],
    responses: {
      ...WRITE_PROBLEMS,
      200: success('The results of all statements.', ref('ListResult'), {
        'Holdfast-Revision': header('Of the commit, or else of the snapshot.', 'integer'),
        ...REPLAYED_HEADER,
      }),
      412: {
        description: 'A statement has missed its expectation, or has failed for a row. Nothing was applied.',
        content: { 'application/problem+json': { schema: ref('Problem') } },
      },
    },
  })
  async execute(
    @JsonBody(listSchema, LIST_BODY) body: ListBody,
    @Req() request: FastifyRequest,
    @Res() reply: FastifyReply,
  ): Promise<void> {
    const response = await executeList(request, body, this.secret);
    try {
      getRequestContext(request).holdLarge(response.body.length);
    } catch (error) {
      throw error instanceof HoldfastError ? withOutcome(error, response.outcome) : error;
    }
    replyWhole(reply, response.fields, response.body);
  }
}
