import { AccessDenied, getCaller, PER_OPERATION } from '@holdfast/access';
import {
  type ChangedRows,
  StatementError,
  type StatementPage,
  type StatementRequest,
  type StatementRunner,
  sumOfChanges,
} from '@holdfast/client';
import { ExtendedError } from '@holdfast/http';
import { HoldfastError, type Outcome } from '@holdfast/wire';
import type { z } from 'zod';
import type { CursorSecret } from '../../core/cursors/cursor-secret.ts';
import { getRequestContext, type RequestContext } from '../../core/exchange/request-context.ts';
import { readIdempotency } from '../../core/idempotency.ts';
import { awaitBudget } from '../listing/await-budget.ts';
import { NDJSON, prefersLines } from '../listing/prefers-lines.ts';
import { isTrue, readDeadline, readLevel, type ReadQuery } from '../../core/request-options.ts';
import { SealedReads } from '../transactions/sealed-reads.ts';
import { TRANSACTION_BODY_BYTES_MAX } from '../transactions/validate-transaction.ts';
import { RAW_MEMBERS } from '../values/json-value.ts';
import { formatEffects, readTransactionState, transactionStateSchema } from './statement-transaction.ts';
import { StatementCursors } from './statement-cursors.ts';
import { STATEMENT_BODY_BYTES_MAX, toStatementRequest, statementSchema } from './statement-schema.ts';
import { readFence } from '../coordination/write-conditions.ts';
import type { ApiRequest } from '../../core/exchange/api-request.ts';
import { onOneLine } from '../values/one-line.ts';

/** The body of `POST /v1/query`. */
export const bodySchema = statementSchema.extend({ transaction: transactionStateSchema.optional() });
export type StatementBody = z.output<typeof bodySchema>;

/** How that body is parsed. */
export const STATEMENT_BODY = {
  bytesMax: STATEMENT_BODY_BYTES_MAX + TRANSACTION_BODY_BYTES_MAX,
  rawMembers: RAW_MEMBERS,
};

interface StatementParts {
  readonly runner: StatementRunner;
  readonly wanted: StatementRequest;
  readonly cursors: StatementCursors;
  readonly reads: SealedReads;
}

/** The statement of one request: it fetches the pages, charges them, and formats them. */
export class StatementExecution {
  /** The response is NDJSON. */
  readonly wantsLines: boolean;
  readonly #exchange: RequestContext;
  readonly #parts: StatementParts;
  /** The caller waits for as long as the work takes: it has neither asked for pages nor set a deadline. */
  readonly #waitsForRows: boolean;
  #changes: ChangedRows | undefined;
  /** That of the page that was begun last. */
  #cursor: string | undefined;

  /**
   * @param onAdministration see `CallerClient.openStatement`
   * @throws HoldfastError when the request is invalid.
   */
  static async create(
    request: ApiRequest,
    body: StatementBody,
    secret: CursorSecret,
    onAdministration: (keyspace: string) => void,
  ): Promise<StatementExecution> {
    const { client, responseWriter } = getRequestContext(request);
    const runner = client.openStatement(onAdministration);
    const given = toRequest(body, request);
    const cipher = await secret.cipher();
    const cursors = new StatementCursors(cipher, given);
    const reads = new SealedReads(cipher, client.caller.principal.tenant);
    const transaction =
      body.transaction &&
      (await request.server.longWork.begin(readTransactionState(body.transaction, reads)));
    const fenced = client.permitFence(readFence(request.headers, 'default'));
    const isAbandoned = (): boolean => responseWriter.isOver;
    const wanted = Object.assign(
      given,
      { cursor: cursors.open(given.cursor), transaction, isAbandoned },
      fenced,
    );
    return new StatementExecution(request, { runner, wanted, cursors, reads });
  }

  private constructor(request: ApiRequest, parts: StatementParts) {
    this.wantsLines = prefersLines(request.headers.accept);
    this.#exchange = getRequestContext(request);
    this.#parts = parts;
    const { rowsMax, cursor, transaction } = parts.wanted;
    this.#waitsForRows =
      !this.wantsLines &&
      (rowsMax ?? cursor ?? transaction ?? request.headers['holdfast-deadline-ms']) === undefined;
  }

  /** Whether the response ends with the first page. With a limit, the caller requests each page. In a transaction, it needs the reads of each. */
  get hasOnePage(): boolean {
    const { rowsMax, transaction } = this.#parts.wanted;
    return !this.wantsLines || (rowsMax ?? transaction) !== undefined;
  }

  /**
   * As {@link fetchPage}, but it passes over the empty pages of a SELECT if the caller waits, so that an aggregate has its result. The
   * deadline applies to each page.
   *
   * @throws HoldfastError, after the first page with the cursor of the one that has failed
   */
  async fetchFirstRows(): Promise<StatementPage> {
    const { runner, wanted, cursors } = this.#parts;
    let page = await this.fetchPage();
    if (!this.#waitsForRows || page.columns === undefined || page.changes !== undefined) return page;
    while (page.rows.length === 0 && page.cursor !== undefined) {
      const { cursor, warnings } = page;
      try {
        await awaitBudget(this.#exchange);
        page = await runner.page({ ...wanted, cursor });
      } catch (error) {
        throw error instanceof HoldfastError
          ? new ExtendedError(error, { cursor: cursors.seal(cursor) })
          : error;
      }
      page = { ...page, warnings: warnings ?? page.warnings };
      this.#exchange.spendOperations(page.rows.length / PER_OPERATION.returned);
    }
    return page;
  }

  /**
   * @param cursor that of the previous page of the same response
   * @returns its `changes` include those of the earlier pages
   * @throws HoldfastError, also if a row of a change fails outside of a transaction
   */
  async fetchPage(cursor?: string): Promise<StatementPage> {
    const { runner, wanted } = this.#parts;
    this.#cursor = cursor ?? wanted.cursor;
    const page = await runner.page(
      cursor === undefined ? wanted : { ...wanted, cursor, isStreamed: true, readsAhead: true },
    );
    const { rows, changes, transaction } = page;
    // The commit of a transaction pays for its writes.
    const changed = transaction === undefined ? (changes?.changed ?? 0) : 0;
    this.#exchange.spendOperations(changed + rows.length / PER_OPERATION.returned);
    if (changes === undefined || transaction !== undefined) return page;
    this.#changes = sumOfChanges(this.#changes, changes);
    if (changes.failed > 0) throw this.#toError(this.#changes, undefined, page.revision);
    return { ...page, changes: this.#changes };
  }

  /** The error of the whole response, for one of a later page. */
  withProgress(error: HoldfastError): HoldfastError {
    return this.#changes === undefined || error instanceof ExtendedError
      ? error
      : this.#toError(this.#changes, error);
  }

  #toError(changes: ChangedRows, cause: HoldfastError | undefined, revision?: number): HoldfastError {
    const error = new StatementError(changes, cause, this.#cursor);
    const denied = changes.failures.find(({ code }) => code === 'HF_FORBIDDEN');
    const denial = denied && new AccessDenied('HF_FORBIDDEN', { role: 'write', keyspace: denied.keyspace });
    const members = { changes, cursor: this.#parts.cursors.seal(error.cursor), revision };
    return new ExtendedError(error, members, denial ?? cause);
  }

  /** Those of the pages so far. */
  get changes(): ChangedRows | undefined {
    return this.#changes;
  }

  /** A response that consists of one page. Its header fields are names and values, alternating. */
  formatResponse(page: StatementPage): { readonly fields: readonly string[]; readonly body: Buffer } {
    const { rows, revision } = page;
    const [type, text] = this.wantsLines
      ? [NDJSON, onOneLine(formatLines(page)) + this.formatEnd(rows.length, page)]
      : [
          'application/json',
          `{"rows":[${rows.join(',')}],"count":${rows.length},${this.#formatMembers(page)}}`,
        ];
    return { fields: ['Holdfast-Revision', String(revision), 'Content-Type', type], body: Buffer.from(text) };
  }

  /** The last line of a response with `count` rows. */
  formatEnd(count: number, page: StatementPage): string {
    return `{"end":{"count":${count},${this.#formatMembers(page)}}}\n`;
  }

  /** The members of a response other than its rows, without braces. */
  #formatMembers({
    revision,
    columns,
    cursor,
    plan,
    changes,
    warnings,
    transaction: effects,
  }: StatementPage): string {
    const { cursors, reads } = this.#parts;
    const transaction = effects && formatEffects(effects, reads);
    return JSON.stringify({
      columns,
      revision,
      cursor: cursors.seal(cursor),
      plan,
      changes,
      warnings,
      transaction,
    }).slice(1, -1);
  }
}

/** The rows of a page as NDJSON. */
export function formatLines({ rows }: Pick<StatementPage, 'rows'>): string {
  return rows.length === 0 ? '' : `${rows.map(oneLine).join('\n')}\n`;
}

function toRequest(body: StatementBody, request: ApiRequest): StatementRequest {
  const { headers, query } = request;
  const caller = getCaller(request);
  const level = readLevel(query as ReadQuery, headers['holdfast-min-revision']);
  return {
    ...toStatementRequest(body),
    ...level,
    deadlineMs: readDeadline(request),
    readsAhead: isTrue(headers['holdfast-read-ahead'], 'Holdfast-Read-Ahead'),
    ...readIdempotency(request),
    tenant: caller.tenant,
  };
}

/** The outcome for an error that takes the place of a page. */
export function classifyOutcome({ changes, transaction }: StatementPage): Outcome {
  if (changes === undefined || transaction !== undefined || changes.changed === 0) return 'not_applied';
  return changes.atomic ? 'applied' : 'unknown';
}

/** A row has the white space of its document. In JSON, a line break can only stand between two tokens. */
function oneLine(row: string): string {
  return row.includes('\n') || row.includes('\r') ? row.replaceAll(/[\r\n]/g, ' ') : row;
}
