import type { Revision } from '@holdfast/io';
import type { StatementPage, StatementRequest, StatementRunner, TransactionState } from '@holdfast/query';
import type { RequestedStep } from '@holdfast/transport';
import { badRequest } from '@holdfast/wire';
import { type Attempt, type ReadInterval, readName } from '../attempt.ts';

/** Runs the statements of one attempt of a transaction, one page at a time, and adds their checks and writes to it (ADR 0129). */
export class TransactionStatements {
  readonly #attempt: Attempt;
  readonly #statements: StatementRunner;
  #last: Promise<unknown> = Promise.resolve();
  /** The number of pages that were requested and have not ended. */
  #pending = 0;
  /** The runners of writing statements that have not been started. */
  readonly #due = new Set<StatementRunner>();

  constructor(attempt: Attempt, statements: StatementRunner) {
    this.#attempt = attempt;
    this.#statements = statements;
  }

  /** Whether a statement is running, or one that writes has never been started. A commit would lack its writes. */
  get isUnfinished(): boolean {
    return this.#pending > 0 || this.#due.size > 0;
  }

  /** The runner for one query object. After `expect`, the transaction is unfinished until the runner has been used. */
  createRunner(): { readonly runner: StatementRunner; readonly expect: () => void } {
    let writes: readonly RequestedStep[] | undefined;
    const load = (request: StatementRequest): Promise<StatementPage> => {
      this.#attempt.open();
      // All pages show the writes from before the first one, so that a loop does not meet the rows that it writes.
      if (writes === undefined || request.cursor === undefined) writes = [...this.#attempt.writes.values()];
      return this.#read(request, { writes });
    };
    const runner: StatementRunner = {
      page: (request) => {
        this.#due.delete(runner);
        return this.runInOrder(() => load(request));
      },
    };
    return { runner, expect: () => void this.#due.add(runner) };
  }

  /** Runs work that reads and then writes, after all such work that was started before. */
  runInOrder<R>(work: () => Promise<R>): Promise<R> {
    this.#pending++;
    const result = this.#last.then(work).finally(() => this.#pending--);
    this.#last = result.catch(() => undefined);
    return result;
  }

  /** Replaces the intervals of scans by statements that read them, for a client that does not know the ranges. */
  async readIntervals(): Promise<void> {
    const read = ({ keyspace, start, end }: ReadInterval): Promise<unknown> =>
      this.#read(
        { text: `SELECT COUNT(*) FROM "${keyspace.replaceAll('"', '""')}"`, parameters: [] },
        { writes: [], interval: { start, end } },
      );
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
    if (effects.writes.length > 0) this.#write(transaction.writes, effects.writes);
    // Changes get their revision at the commit. That of the snapshot would name a state without them.
    return page.changes === undefined ? page : { ...page, revision: 0 as Revision };
  }

  #write(seen: readonly RequestedStep[], steps: readonly RequestedStep[]): void {
    const { writes } = this.#attempt.open();
    if (writes.size !== seen.length || [...writes.values()].some((step, i) => step !== seen[i]))
      throw badRequest(
        'the transaction has written while a statement was running: await the statement first',
      );
    for (const step of steps) writes.set(readName(step.keyspace, step.key), step);
  }
}
