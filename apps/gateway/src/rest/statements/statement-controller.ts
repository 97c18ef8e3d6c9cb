import { getCaller, markAdministrative, PER_OPERATION, RequireToken } from '@holdfast/access';
import {
  StatementError,
  type StatementPage,
  type StatementRequest,
  type StatementRunner,
  mayHaveChanged,
  sumOfChanges,
} from '@holdfast/client';
import { Endpoint, toHoldfastError, toProblem, Resource } from '@holdfast/http';
import { header, ref, REQUEST_ID, success } from '@holdfast/http/openapi';
import { HoldfastError, type Outcome } from '@holdfast/wire';
import { Controller, HttpCode, Inject, Post, Req, Res } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { z } from 'zod';
import type { CursorSecret } from '../../core/cursors/cursor-secret.ts';
import { getRequestContext, type RequestContext, Store } from '../../core/exchange/request-context.ts';
import { readIdempotency } from '../../core/idempotency.ts';
import { JsonBody } from '../../core/json-body.ts';
import { LineStream } from '../listing/line-stream.ts';
import { prefersLines } from '../listing/prefers-lines.ts';
import { DEADLINE, IDEMPOTENCY, READ_LEVEL, WRITE_PROBLEMS } from '../openapi/parts.ts';
import { withOutcome } from '../../core/reply-sink.ts';
import { readDeadline, readLevel, type ReadQuery } from '../../core/request-options.ts';
import { CURSOR_SECRET } from '../../core/tokens.ts';
import { replyWhole } from '../../core/whole-reply.ts';
import { SealedReads } from '../transactions/sealed-reads.ts';
import { TRANSACTION_BODY_BYTES_MAX } from '../transactions/transaction-controller.ts';
import { RAW_MEMBERS } from '../values/json-value.ts';
import { formatEffects, readTransactionState, transactionStateSchema } from './statement-transaction.ts';
import { StatementCursors } from './statement-cursors.ts';
import { STATEMENT_SCHEMAS } from './statement-docs.ts';
import { STATEMENT_BODY_BYTES_MAX, toStatementRequest, statementSchema } from './statement-schema.ts';
import type { CallerClient } from '../../core/caller/caller-client.ts';
import { FENCE, readFence } from '../coordination/write-conditions.ts';

const NDJSON = 'application/x-ndjson';

const bodySchema = statementSchema.extend({ transaction: transactionStateSchema.optional() });
type StatementBody = z.output<typeof bodySchema>;

/** The members of a response other than its rows, without braces. */
type FormatMembers = (page: Omit<StatementPage, 'rows'>) => string;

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
      'A subset of SQL over JSON values. Rows are an object each; with `Accept: application/x-ndjson` they come as lines, all of them, and `{"end": …}` behind the last. With an `Idempotency-Key`, INSERT, UPDATE and DELETE change each row once. `Holdfast-Fence` is for CREATE INDEX and DROP INDEX only.',
    parameters: [DEADLINE, FENCE, REQUEST_ID, ...IDEMPOTENCY, ...READ_LEVEL],
    responses: {
      ...WRITE_PROBLEMS,
      200: success('A page of rows.', ref('QueryResult'), {
        'Holdfast-Revision': header('Of the snapshot.', 'integer'),
      }),
    },
  })
  async execute(
    @JsonBody(bodySchema, {
      bytesMax: STATEMENT_BODY_BYTES_MAX + TRANSACTION_BODY_BYTES_MAX,
      rawMembers: RAW_MEMBERS,
    })
    statement: StatementBody,
    @Store() client: CallerClient,
    @Req() request: FastifyRequest,
    @Res() reply: FastifyReply,
  ): Promise<void> {
    const statements = client.openStatement((keyspace) => markAdministrative(request, keyspace));
    const { headers } = request;
    const given = toRequest(statement, request);
    const transaction =
      statement.transaction &&
      (await request.server.longWork.run(readTransactionState(statement.transaction)));
    const cipher = await this.secret.cipher();
    const cursors = new StatementCursors(cipher, given);
    const reads = new SealedReads(cipher, client.caller.principal.tenant);
    const format: FormatMembers = ({ revision, cursor, plan, changes, warnings, transaction: effects }) =>
      JSON.stringify({
        revision,
        cursor: cursors.seal(cursor),
        plan,
        changes,
        warnings,
        transaction: effects && formatEffects(effects, reads),
      }).slice(1, -1);
    const fenced = client.permitFence(readFence(headers, 'default'));
    const wanted = { ...given, cursor: cursors.open(given.cursor), transaction, ...fenced };
    const exchange = getRequestContext(request);
    if (prefersLines(headers.accept)) return stream(statements, wanted, format, exchange, reply);
    const page = await fetchPage(statements, wanted, exchange);
    const { rows } = page;
    reply.header('holdfast-revision', String(page.revision)).header('content-type', 'application/json');
    const body = Buffer.from(`{"rows":[${rows.join(',')}],"count":${rows.length},${format(page)}}`);
    try {
      exchange.holdLarge(body.length);
    } catch (error) {
      throw error instanceof HoldfastError ? withOutcome(error, classifyOutcome(page)) : error;
    }
    replyWhole(reply, [], body);
  }
}

function toRequest(body: StatementBody, request: FastifyRequest): StatementRequest {
  const { headers, query } = request;
  const caller = getCaller(request);
  const level = readLevel(query as ReadQuery, headers['holdfast-min-revision']);
  return {
    ...toStatementRequest(body),
    ...level,
    deadlineMs: readDeadline(request),
    ...readIdempotency(request),
    tenant: caller.tenant,
  };
}

async function fetchPage(
  statements: StatementRunner,
  wanted: StatementRequest,
  exchange: RequestContext,
): Promise<StatementPage> {
  const page = await statements.page({ ...wanted, isAbandoned: () => exchange.responseWriter.isOver });
  const { rows, reads = 0, changes, transaction } = page;
  // The commit of a transaction pays for its writes.
  const changed = transaction === undefined ? (changes?.changed ?? 0) : 0;
  exchange.spendOperations(changed + rows.length / PER_OPERATION.returned);
  exchange.spendReads(reads);
  return page;
}

/** The outcome for an error that takes the place of a page. */
function classifyOutcome({ changes, transaction }: StatementPage): Outcome {
  if (changes === undefined || transaction !== undefined || !mayHaveChanged(changes)) return 'not_applied';
  return changes.atomic && changes.unknown === 0 ? 'applied' : 'unknown';
}

/** Sends all rows as lines, as fast as the reader accepts them. The deadline of the request applies to each page. */
async function stream(
  statements: StatementRunner,
  wanted: StatementRequest,
  format: FormatMembers,
  exchange: RequestContext,
  reply: FastifyReply,
): Promise<void> {
  // Until the first page is complete, a failure can be reported by the status.
  let page = await fetchPage(statements, wanted, exchange);
  let count = 0;
  let { changes, warnings } = page;
  reply.header('holdfast-revision', String(page.revision));
  const lines = new LineStream(reply, NDJSON);
  const abort = (error: HoldfastError): void => {
    // The outcome of the error is that of one page.
    const whole = changes === undefined ? error : new StatementError(changes, error);
    lines.abort(`${JSON.stringify({ problem: toProblem(whole, reply.request.id), changes })}\n`);
  };
  exchange.onEnd(abort);
  try {
    for (;;) {
      count += page.rows.length;
      if (page.rows.length > 0) await lines.write(`${page.rows.map(oneLine).join('\n')}\n`);
      // With a limit, the caller requests each page itself. In a transaction, it needs the reads of each.
      if (page.cursor === undefined || (wanted.rowsMax ?? wanted.transaction) !== undefined) break;
      exchange.throwIfEnded();
      page = await fetchPage(statements, { ...wanted, cursor: page.cursor, isStreamed: true }, exchange);
      if (page.changes !== undefined) changes = sumOfChanges(changes, page.changes);
      warnings ??= page.warnings;
    }
    lines.end(`{"end":{"count":${count},${format({ ...page, changes, warnings })}}}\n`);
  } catch (error) {
    const { server, request } = reply;
    if (!(error instanceof HoldfastError)) server.faults.note('stream', error, request.id);
    abort(toHoldfastError(error));
  }
}

/** A row has the white space of its document. In JSON, a line break can only stand between two tokens. */
function oneLine(row: string): string {
  return row.includes('\n') || row.includes('\r') ? row.replaceAll(/[\r\n]/g, ' ') : row;
}
