import type { Revision } from '@holdfast/io';
import type { StatementPage, StatementRequest, StatementRunner, TransactionState } from '@holdfast/query';
import { badRequest, HoldfastError } from '@holdfast/wire';
import { type Attempt, type ReadInterval, readName } from '../attempt.ts';
import { writes as isWriting } from './query.ts';

/** Runs the statements of one attempt of a transaction, one page at a time, and adds their checks and writes to it (ADR 0129). */
export class TransactionStatements {
  readonly #attempt: Attempt;
  readonly #statements: StatementRunner;

  constructor(attempt: Attempt, statements: StatementRunner) {
    this.#attempt = attempt;
    this.#statements = statements;
  }

  /** The runner for one query object. Its first execution takes its place among the calls of the transaction now. */
  createRunner(first: StatementRequest): StatementRunner {
    return isWriting(first.text) ? this.#startWriting(first) : this.#prepareReading();
  }

  /** Later calls wait for the statement, so it cannot wait to be awaited. It has a single page. */
  #startWriting(request: StatementRequest): StatementRunner {
    const attempt = this.#attempt;
    const result = attempt.request(async (writes) => {
      const page = await this.#read(request, { writes: [...writes.values()] });
      for (const step of page.transaction?.writes ?? []) writes.set(readName(step.keyspace, step.key), step);
      return page;
    });
    // Unless the function asks for the result, it would not learn of rows that have failed.
    attempt.unfinished++;
    return {
      page: () => {
        attempt.open().unfinished--;
        return result;
      },
    };
  }

  #prepareReading(): StatementRunner {
    const attempt = this.#attempt;
    let visible = attempt.listWrites();
    let executions = 0;
    return {
      page: (request) => {
        // All pages show the writes from before the first one, so that a loop does not meet the rows that it writes.
        if (request.cursor === undefined && executions++ > 0) visible = attempt.listWrites();
        const writes = visible;
        return attempt.request(async () => this.#read(request, { writes: await writes }));
      },
    };
  }

  /**
   * Replaces the intervals of scans by statements that read them, for a client that does not know the ranges.
   *
   * @throws HoldfastError `HF_CONFLICT` if a statement finds other rows than its scan, because the cluster has lost writes since
   */
  async readIntervals(): Promise<void> {
    const read = async ({ keyspace, start, end, rows }: ReadInterval): Promise<void> => {
      const [count, newest] = [rows.length, rows.reduce((most, row) => Math.max(most, row.revision), 0)];
      const text = `SELECT COUNT(*) AS n, MAX(t._revision) AS newest FROM "${keyspace.replaceAll('"', '""')}" AS t`;
      const page = await this.#read({ text, parameters: [] }, { writes: [], interval: { start, end } });
      const found = JSON.parse(page.rows[0]) as { readonly n: number; readonly newest: number | null };
      if (found.n !== count || (found.newest ?? 0) !== newest)
        throw new HoldfastError('HF_CONFLICT', { detail: 'the rows of a scan have changed' });
    };
    await Promise.all(this.#attempt.intervals.splice(0).map(read));
  }

  /** An error can follow from rows that no check covers, so it fails the attempt. */
  async #read(request: StatementRequest, transaction: TransactionState): Promise<StatementPage> {
    const attempt = this.#attempt;
    const { text, parameters } = request;
    const page = await attempt.readAtSnapshot((revision) =>
      this.#statements.page({
        ...request,
        revision,
        transaction,
        deadlineMs: attempt.deadlineMs,
        signal: attempt.signal,
      }),
    );
    const { transaction: effects } = page;
    if (effects === undefined)
      return attempt.abort(badRequest('the gateway does not run statements inside transactions'));
    if (effects.checks.length > 0)
      attempt.statementReads.push({ ...effects, name: JSON.stringify([text, parameters]) });
    // Changes get their revision at the commit. That of the snapshot would name a state without them.
    return page.changes === undefined ? page : { ...page, revision: 0 as Revision };
  }
}
