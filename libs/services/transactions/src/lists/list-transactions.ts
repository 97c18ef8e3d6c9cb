import { type Random, type Revision, utf8 } from '@holdfast/io';
import type { CallRecordRow, RecordedCall } from './call-record.ts';
import {
  checkList,
  isWritingList,
  type ListedResult,
  type ListedStatement,
  type ListEnding,
  type ListPagesRequest,
  type ListRequest,
  type ListResult,
  type ListRunner,
} from './statement-list.ts';
import type { StatementPage, StatementRunner } from '@holdfast/query';
import type { Transport } from '@holdfast/transport';
import { hasCode, HoldfastError, isVerdict } from '@holdfast/wire';
import type { Attempt } from '../interactive/attempt.ts';
import { InteractiveTransactions } from '../interactive/interactive-transactions.ts';
import { CONCURRENT_STATEMENTS_MAX, nameStatement, readListPages } from './list-pages.ts';
import type { TransactionStatements } from '../interactive/transaction-statements.ts';

/** The rows of all results of a list, in bytes. Those of a list that writes must fit into its record, as JSON strings. */
const RESULT_BYTES_MAX = { reading: 4 * 1024 * 1024, writing: 256 * 1024 };

/** These take precedence over a mismatch of the idempotency key, so that the audit log gets them. */
const DENIALS: ReadonlySet<string> = new Set(['HF_FORBIDDEN', 'HF_KEYSPACE_NOT_FOUND', 'HF_KEY_NOT_FOUND']);

/** The caller for whom a gateway runs a list. */
export interface ListCaller extends Pick<RecordedCall, 'meter'> {
  /** Runs a page with its rights. */
  readonly statements: StatementRunner;
  readonly permit?: Attempt['permit'];
  /** Who may learn the outcome. */
  readonly principal?: string | undefined;
  /** JSON data or bytes. A repetition with other rights is another request, so it does not get the results. */
  readonly rights?: object | undefined;
}

/** Runs lists of statements on the nodes (ADR 0174). */
export class ListTransactions implements ListRunner {
  readonly #transport: Transport;
  readonly #statements: StatementRunner;
  readonly #interactions: InteractiveTransactions;
  readonly #openRecord: (call: RecordedCall) => Promise<CallRecordRow<ListEnding>>;

  constructor(
    transport: Transport,
    random: Random,
    statements: StatementRunner,
    openRecord: (call: RecordedCall) => Promise<CallRecordRow<ListEnding>>,
  ) {
    this.#transport = transport;
    this.#statements = statements;
    this.#interactions = new InteractiveTransactions(transport, random);
    this.#openRecord = openRecord;
  }

  pages(request: ListPagesRequest, statements = this.#statements): Promise<readonly StatementPage[]> {
    const { clock, deadlineMs } = this.#transport;
    return readListPages(statements, clock, { ...request, deadlineMs: request.deadlineMs ?? deadlineMs });
  }

  async transact(
    request: ListRequest,
    caller: ListCaller = { statements: this.#statements },
  ): Promise<ListResult> {
    checkList(request);
    const { statements, enqueue, idempotencyKey, idempotencyScope, signal } = request;
    if (idempotencyKey === undefined || !isWritingList(request)) return this.#run(request, caller, undefined);
    const { clock } = this.#transport;
    const { deadlineMs = this.#transport.deadlineMs } = request;
    const endsAtMs = clock.monotonicMs() + deadlineMs;
    const getOptions = (): Pick<ListRequest, 'deadlineMs' | 'signal'> => ({
      deadlineMs: Math.max(1, Math.floor(endsAtMs - clock.monotonicMs())),
      signal,
    });
    const record = await this.#openRecord({
      ...getOptions(),
      idempotencyKey,
      idempotencyScope,
      principal: caller.principal,
      meter: caller.meter,
      request: { statements, enqueue, rights: caller.rights },
    });
    try {
      return await this.#run({ ...request, ...getOptions() }, caller, record);
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.retryable || error.outcome !== 'not_applied')
        throw error;
      if (error.code === 'HF_CANCELLED' || error.code === 'HF_IDEMPOTENCY_MISMATCH') throw error;
      // A caller concludes from such a refusal that no copy of its request will be applied.
      if (isVerdict(error) && (await record.refuse(error, getOptions()))) throw error;
      // The error can follow from the writes of an earlier copy.
      const earlier = await record.read(getOptions()).catch((failure: unknown) => {
        throw hasCode(failure, 'HF_IDEMPOTENCY_MISMATCH') && DENIALS.has(error.code) ? error : failure;
      });
      if (earlier === undefined) throw error;
      return { ...earlier.result, revision: earlier.revision, replayed: true };
    }
  }

  async #run(
    request: ListRequest,
    caller: ListCaller,
    record: CallRecordRow<ListEnding> | undefined,
  ): Promise<ListResult> {
    let attempts = 0;
    const perform = async (
      attempt: Attempt,
      statements: TransactionStatements,
    ): Promise<() => Promise<ListResult>> => {
      // Repetitions are rare, so the first attempt leaves it to its commit to find a record.
      const options = { deadlineMs: attempt.deadlineMs, signal: attempt.signal };
      const earlier = attempts++ === 0 ? undefined : await record?.read(options);
      if (earlier !== undefined)
        return () => Promise.resolve({ ...earlier.result, revision: earlier.revision, replayed: true });
      const ending = await runStatements(request, attempt, statements);
      attempt.coordinated.enqueue.push(...request.enqueue);
      attempt.isRolledBack = 'failure' in ending;
      attempt.permit = caller.permit;
      attempt.record = record?.toParts(ending, 'failure' in ending ? 'HF_PRECONDITION_FAILED' : undefined);
      return async () => {
        const revision = attempt.committedAt ?? (await attempt.revision) ?? (0 as Revision);
        return { ...ending, revision, replayed: false };
      };
    };
    const runner = {
      page: caller.statements.page.bind(caller.statements),
      pages: (list: ListPagesRequest) => this.pages(list, caller.statements),
      takesAllWrites: true,
    };
    const { deadlineMs = this.#transport.deadlineMs, signal } = request;
    const endsAtMs = this.#transport.clock.monotonicMs() + deadlineMs;
    const getResult = await this.#interactions.run({
      runner,
      perform,
      deadlineMs,
      signal,
      getEndMs: () => endsAtMs,
    });
    return getResult();
  }
}

/** Runs the statements up to the first failure. @throws HoldfastError that names its statement */
async function runStatements(
  request: ListRequest,
  attempt: Attempt,
  runner: TransactionStatements,
): Promise<ListEnding> {
  const bytesMax = RESULT_BYTES_MAX[isWritingList(request) ? 'writing' : 'reading'];
  let bytes = 0;
  const results: ListedResult[] = [];
  const readAll = async (
    statement: ListedStatement,
    pages: StatementRunner,
    first: Promise<StatementPage>,
  ): Promise<ListedResult> => {
    const rows: string[] = [];
    for (let page = await first; ; page = await pages.page({ ...statement, cursor: page.cursor })) {
      for (const row of page.rows) bytes += utf8(row).length;
      if (bytes > bytesMax) {
        const detail = `the rows of all results exceed ${bytesMax} bytes: select fewer rows or columns`;
        throw new HoldfastError('HF_QUERY_TOO_LARGE', { detail });
      }
      rows.push(...page.rows);
      if (page.cursor === undefined)
        return { rows, columns: page.columns, changes: page.changes, warnings: page.warnings };
    }
  };

  while (results.length < request.statements.length) {
    const next = request.statements.slice(results.length, results.length + CONCURRENT_STATEMENTS_MAX);
    const started = next.map(({ expect, ...statement }, i) => {
      const pages = runner.createRunner(statement, `statements.${results.length + i}`);
      return { statement, expect, pages, first: pages.page(statement) };
    });
    await Promise.allSettled(started.map(({ first }) => first));
    // Errors are thrown below, in order. Nothing follows from those of statements behind a failure.
    attempt.failure = undefined;
    for (const { statement, expect: { min = 0, max = Infinity } = {}, pages, first } of started) {
      const position = results.length;
      const result = await readAll(statement, pages, first).catch((error: unknown) =>
        attempt.abort(nameStatement(error, position)),
      );
      const { rows, changes } = result;
      const count = changes?.changed ?? rows.length;
      if (changes !== undefined && changes.failed > 0)
        return { failure: { statement: position, count, changes } };
      if (count < min || count > max) return { failure: { statement: position, count } };
      results.push(result);
    }
  }
  return { results };
}
