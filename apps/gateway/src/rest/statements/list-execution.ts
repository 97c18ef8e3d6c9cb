import { PER_OPERATION } from '@holdfast/access';
import {
  ExpectationError,
  LIST_STATEMENTS_MAX,
  type ListRequest,
  type StatementPage,
  type StatementRunner,
} from '@holdfast/client';
import { fromJsonForm, MESSAGES_MAX } from '@holdfast/coordination';
import { ExtendedError } from '@holdfast/http';
import { badRequest, Consistency, type Outcome } from '@holdfast/wire';
import { z } from 'zod';
import type { CursorSecret } from '../../core/cursors/cursor-secret.ts';
import type { ApiRequest } from '../../core/exchange/api-request.ts';
import { getRequestContext, type RequestContext } from '../../core/exchange/request-context.ts';
import { readIdempotency } from '../../core/idempotency.ts';
import { atPlace } from '../../core/json-body.ts';
import { readDeadline, readLevel, type ReadQuery } from '../../core/request-options.ts';
import { NDJSON, prefersLines } from '../listing/prefers-lines.ts';
import { SealedReads } from '../transactions/sealed-reads.ts';
import { enqueueSchema } from '../transactions/transaction-schema.ts';
import { TRANSACTION_BODY } from '../transactions/validate-transaction.ts';
import { onOneLine } from '../values/one-line.ts';
import { StatementCursors } from './statement-cursors.ts';
import { formatLines, STATEMENT_BODY } from './statement-execution.ts';
import { statementSchema, toStatementRequest } from './statement-schema.ts';
import { formatEffects, readTransactionState, transactionStateSchema } from './statement-transaction.ts';

const countSchema = z.int().min(0);
const listedSchema = statementSchema
  .pick({ query: true, parameters: true, parameter_types: true })
  .extend({
    expect: z
      .union([
        countSchema,
        z
          .strictObject({ min: countSchema.optional(), max: countSchema.optional() })
          .meta({ title: 'RowBounds' }),
      ])
      .optional()
      .describe(
        'How many rows the statement must change, or for a SELECT, return: a number, or inclusive bounds. Otherwise nothing is applied.',
      ),
  })
  .meta({ title: 'ListedStatement' });

/** The body of `POST /v1/statements`. */
export const listSchema = z.strictObject({
  statements: z
    .array(listedSchema)
    .min(1)
    .max(LIST_STATEMENTS_MAX)
    .describe('They run in order, and each sees the writes of those before it.'),
  enqueue: z
    .array(enqueueSchema.meta({ title: 'ListedMessage' }))
    .max(MESSAGES_MAX)
    .optional()
    .describe('Messages that are added if the list is applied. The id of message `i` is `<revision>-<i>`.'),
  transaction: transactionStateSchema
    .pick({ writes: true, partial: true, checked: true })
    .describe(
      'Runs the statements as a part of an interactive transaction, as in `POST /v1/query`. Nothing is written, and each result is a first page.',
    )
    .meta({ title: 'ListState' })
    .optional(),
});
export type ListBody = z.output<typeof listSchema>;

/** How that body is parsed. */
export const LIST_BODY = { bytesMax: STATEMENT_BODY.bytesMax, rawMembers: TRANSACTION_BODY.rawMembers };

interface ListResponse {
  /** Names and values, alternating. */
  readonly fields: readonly string[];
  readonly body: Buffer;
  readonly outcome: Outcome;
}

/** A result whose members other than `rows` are ready for the response. */
type FormattedResult = Pick<StatementPage, 'rows'> & Readonly<Record<string, unknown>>;

/** Runs a list of statements, and charges it. @throws HoldfastError */
export async function executeList(
  request: ApiRequest,
  body: ListBody,
  secret: CursorSecret,
): Promise<ListResponse> {
  const exchange = getRequestContext(request);
  const { client } = exchange;
  const statements = body.statements.map(({ expect, ...statement }, i) => {
    const { text, parameters, parameterTypes } = atPlace(`statements.${i}`, () =>
      toStatementRequest(statement),
    );
    return {
      text,
      parameters,
      parameterTypes,
      expect: typeof expect === 'number' ? { min: expect, max: expect } : expect,
    };
  });
  const enqueue: ListRequest['enqueue'] = (body.enqueue ?? []).map((message) => fromJsonForm(message));
  const revision = readLevel(request.query as ReadQuery, undefined).revision || undefined;
  const { idempotencyKey, idempotencyScope } = readIdempotency(request);
  const deadlineMs = readDeadline(request);
  if (body.transaction === undefined && revision !== undefined)
    throw badRequest('a list takes the parameter revision only together with transaction');
  const expects = statements.some(({ expect }) => expect !== undefined);
  if (body.transaction !== undefined && (expects || enqueue.length > 0 || idempotencyKey !== undefined))
    throw badRequest('a list with transaction takes no expect, no messages and no idempotency key');
  exchange.admitOperations(statements.length + enqueue.length);

  if (body.transaction === undefined) {
    const result = await client.transact(
      { statements, enqueue, idempotencyKey, idempotencyScope, deadlineMs },
      (runner) => charging(runner, exchange),
      ({ success }) => exchange.spendOperations(success.length),
    );
    if ('failure' in result) throw new ExtendedError(new ExpectationError(result.failure), result.failure);
    const isApplied = enqueue.length > 0 || result.results.some(({ changes }) => changes !== undefined);
    const { fields, body: bytes } = format(request, result.results, result.revision);
    const replayed = result.replayed ? ['Idempotent-Replayed', 'true'] : [];
    return { fields: [...fields, ...replayed], body: bytes, outcome: isApplied ? 'applied' : 'not_applied' };
  }

  const cipher = await secret.cipher();
  const reads = new SealedReads(cipher, client.caller.principal.tenant);
  const transaction = await request.server.longWork.begin(readTransactionState(body.transaction, reads));
  const pages = await client.readListPages({ statements, revision, transaction, deadlineMs }, (runner) =>
    charging(runner, exchange),
  );
  const results = pages.map(({ cursor, transaction: effects, ...page }, i) => ({
    ...page,
    reads: undefined,
    cursor: cursor && new StatementCursors(cipher, statements[i]).seal(cursor),
    transaction: effects && formatEffects(effects, reads),
  }));
  const snapshot = revision ?? pages.find((page) => page.revision !== 0)?.revision ?? 0;
  return { ...format(request, results, snapshot), outcome: 'not_applied' };
}

/** Charges each page as a single statement is charged, and begins none for a caller that has left. */
function charging(runner: StatementRunner, exchange: RequestContext): StatementRunner {
  const isAbandoned = (): boolean => exchange.responseWriter.isOver;
  return {
    async page(request) {
      exchange.throwIfEnded();
      const page = await runner.page({ ...request, consistency: Consistency.strong, isAbandoned });
      exchange.spendOperations(page.rows.length / PER_OPERATION.returned);
      return page;
    },
  };
}

function format(
  { headers }: ApiRequest,
  results: readonly FormattedResult[],
  revision: number,
): Omit<ListResponse, 'outcome'> {
  const members = results.map(({ rows, ...others }) => JSON.stringify({ count: rows.length, ...others }));
  const toObject = (texts: readonly string[]): string =>
    `{"results":[${texts.join(',')}],"revision":${revision}}`;
  const [type, text] = prefersLines(headers.accept)
    ? [NDJSON, `${onOneLine(results.map(formatLines).join(''))}{"end":${toObject(members)}}\n`]
    : [
        'application/json',
        toObject(results.map(({ rows }, i) => `{"rows":[${rows.join(',')}],${members[i].slice(1)}`)),
      ];
  return { fields: ['Holdfast-Revision', String(revision), 'Content-Type', type], body: Buffer.from(text) };
}
