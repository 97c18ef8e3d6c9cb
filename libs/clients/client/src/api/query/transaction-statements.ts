import { EMPTY_BYTES, type Revision, utf8 } from '@holdfast/io';
import {
  type Content,
  listParameterStrings,
  type StatementPage,
  type StatementRequest,
  type StatementRunner,
  type TransactionState,
} from '@holdfast/query';
import type { RequestedStep } from '@holdfast/transport';
import { badRequest, HoldfastError, keyBehind } from '@holdfast/wire';
import type { Attempt, ReadInterval } from '../attempt.ts';
import type { PendingWrites } from '../pending-writes.ts';
import { writes as isWriting } from './query.ts';

/** With more written keys in its keyspaces, a statement first gets only the steps of the keys among its parameters. */
const ALL_WRITES_KEYS_MAX = 16;

/** Runs the statements of one attempt of a transaction, one page at a time, and adds their checks and writes to it (ADR 0129). */
export class TransactionStatements {
  readonly #attempt: Attempt;
  readonly #statements: StatementRunner;
  /** The texts that have turned out to need all pending writes. */
  readonly #unnamed = new Set<string>();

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
      const page = await this.#readWith(request, writes, writes.position);
      for (const step of page.transaction?.writes ?? []) writes.add(step, true);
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
    const takePosition = (): Promise<number> => attempt.inOrder(({ position }) => position);
    let visible = takePosition();
    let executions = 0;
    return {
      page: (request) => {
        // All pages show the writes from before the first one, so that a loop does not meet the rows that it writes.
        if (request.cursor === undefined && executions++ > 0) visible = takePosition();
        const position = visible;
        return attempt.request(async (writes) => this.#readWith(request, writes, await position));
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
      const text = `SELECT COUNT(*) AS n, MAX(t._revision) AS newest FROM ${quote(keyspace)} AS t`;
      const page = await this.#read({ text, parameters: [] }, { writes: [], interval: { start, end } });
      const found = JSON.parse(page.rows[0]) as { readonly n: number; readonly newest: number | null };
      if (found.n !== count || (found.newest ?? 0) !== newest)
        throw new HoldfastError('HF_CONFLICT', { detail: 'the rows of a scan have changed' });
    };
    await Promise.all(this.#attempt.intervals.splice(0).map(read));
  }

  /** The value of a key after steps that only a coordinator can evaluate. Its row is then checked as a whole. */
  async readPending(
    keyspace: string,
    key: Uint8Array,
    writes: readonly RequestedStep[],
  ): Promise<Content | undefined> {
    const text = `SELECT t._content_type AS type, t._value AS document FROM ${quote(keyspace)} AS t`;
    const interval = { start: key, end: keyBehind(key) ?? EMPTY_BYTES };
    const row = (await this.#read({ text, parameters: [] }, { writes, interval })).rows.at(0);
    if (row === undefined) return undefined;
    // The document keeps its text.
    const at = row.indexOf(',"document":');
    const { type } = JSON.parse(`${row.slice(0, at)}}`) as { readonly type: string };
    return { contentType: utf8(type), value: utf8(row.slice(at + ',"document":'.length, -1)) };
  }

  /** Sends the pending writes that the statement can see, as they were at a position. */
  async #readWith(
    request: StatementRequest,
    pending: PendingWrites,
    position: number,
  ): Promise<StatementPage> {
    const { text, parameters } = request;
    const { isChecked } = this.#attempt;
    const lowerCase = text.toLowerCase();
    const keyspaces = pending.keyspaces.filter((name) => lowerCase.includes(name.toLowerCase()));
    const count = keyspaces.reduce((sum, name) => sum + pending.countKeys(name), 0);
    if (count > ALL_WRITES_KEYS_MAX && !isChecked && !this.#unnamed.has(text)) {
      const keys = Array.from(listParameterStrings(parameters), (key) => utf8(key));
      const writes = keyspaces.flatMap((name) => keys.flatMap((key) => pending.ofKey(name, key, position)));
      const page = await this.#read(request, { writes, isPartial: true });
      if (page.transaction?.needsAllWrites !== true) return page;
      this.#unnamed.add(text);
    }
    return this.#read(request, { writes: pending.list(keyspaces, position), isChecked });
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

function quote(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}
