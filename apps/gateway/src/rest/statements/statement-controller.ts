import { markAdministrative, RequireToken } from '@holdfast/access';
import type { StatementPage } from '@holdfast/client';
import { Endpoint, toHoldfastError, toProblem, Resource } from '@holdfast/http';
import { header, parameter, ref, REQUEST_ID, success } from '@holdfast/http/openapi';
import { HoldfastError } from '@holdfast/wire';
import { Controller, HttpCode, Inject, Post, Req, Res } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { CursorSecret } from '../../core/cursors/cursor-secret.ts';
import { getRequestContext, type RequestContext } from '../../core/exchange/request-context.ts';
import { JsonBody } from '../../core/json-body.ts';
import { LineStream } from '../listing/line-stream.ts';
import { DEADLINE, IDEMPOTENCY, READ_LEVEL, WRITE_PROBLEMS } from '../openapi/parts.ts';
import { withOutcome } from '../../core/reply-sink.ts';
import { CURSOR_SECRET } from '../../core/tokens.ts';
import { replyWhole } from '../../core/whole-reply.ts';
import { STATEMENT_SCHEMAS } from './statement-docs.ts';
import { FENCE } from '../coordination/write-conditions.ts';
import { NDJSON } from '../listing/prefers-lines.ts';
import {
  bodySchema,
  classifyOutcome,
  formatLines,
  StatementExecution,
  STATEMENT_BODY,
  type StatementBody,
} from './statement-execution.ts';

const READ_AHEAD = parameter(
  'header',
  'Holdfast-Read-Ahead',
  'For a batch of a change that directly follows the one before. Each batch then finds its rows while the one before commits, and can miss a row that begins to match after that.',
  { type: 'string', enum: ['true'] },
);

/** Runs one statement and returns its rows as a page or as lines. */
@Controller('v1/query')
@Resource({ tag: 'Queries', schemas: STATEMENT_SCHEMAS })
export class StatementController {
  constructor(@Inject(CURSOR_SECRET) private readonly secret: CursorSecret) {}

  @Post()
  @HttpCode(200)
  @RequireToken()
  @Endpoint({
    operationId: 'query',
    summary: 'Run a statement',
    description:
      'A subset of SQL over JSON values. Rows are an object each; with `Accept: application/x-ndjson` they come as lines, all of them, and `{"end": …}` behind the last. INSERT, UPDATE and DELETE change all their rows or none, and with an `Idempotency-Key` only once. If a row fails, the problem document has `changes`. `Holdfast-Fence` is for CREATE INDEX and DROP INDEX only.',
    parameters: [DEADLINE, FENCE, READ_AHEAD, REQUEST_ID, ...IDEMPOTENCY, ...READ_LEVEL],
    responses: {
      ...WRITE_PROBLEMS,
      200: success('A page of rows.', ref('QueryResult'), {
        'Holdfast-Revision': header('Of the snapshot.', 'integer'),
      }),
    },
  })
  async execute(
    @JsonBody(bodySchema, STATEMENT_BODY) body: StatementBody,
    @Req() request: FastifyRequest,
    @Res() reply: FastifyReply,
  ): Promise<void> {
    const statement = await StatementExecution.create(request, body, this.secret, (keyspace) =>
      markAdministrative(request, keyspace),
    );
    // Until the first page is complete, a failure can be reported by the status.
    const page = await statement.fetchFirstRows();
    const exchange = getRequestContext(request);
    if (statement.wantsLines) return stream(statement, page, exchange, reply);
    const response = statement.formatResponse(page);
    try {
      exchange.holdLarge(response.body.length);
    } catch (error) {
      throw error instanceof HoldfastError ? withOutcome(error, classifyOutcome(page)) : error;
    }
    replyWhole(reply, response.fields, response.body);
  }
}

/** Sends all rows as lines, as fast as the reader accepts them. The deadline of the request applies to each page. */
async function stream(
  statement: StatementExecution,
  first: StatementPage,
  exchange: RequestContext,
  reply: FastifyReply,
): Promise<void> {
  let page = first;
  let count = 0;
  let { warnings } = page;
  reply.header('holdfast-revision', String(page.revision));
  const lines = new LineStream(reply, NDJSON);
  const abort = (error: HoldfastError): void => {
    const problem = toProblem(statement.withProgress(error), reply.request.id);
    lines.abort(`${JSON.stringify({ problem, changes: statement.changes })}\n`);
  };
  exchange.onEnd(abort);
  try {
    for (;;) {
      count += page.rows.length;
      if (page.rows.length > 0) await lines.write(formatLines(page));
      if (page.cursor === undefined || statement.hasOnePage) break;
      exchange.throwIfEnded();
      page = await statement.fetchPage(page.cursor);
      warnings ??= page.warnings;
    }
    lines.end(statement.formatEnd(count, { ...page, warnings }));
  } catch (error) {
    const { server, request } = reply;
    if (!(error instanceof HoldfastError)) server.faults.note('stream', error, request.id);
    abort(toHoldfastError(error));
  }
}
