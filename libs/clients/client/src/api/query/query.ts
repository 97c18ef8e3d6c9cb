import { asError, assert, type Revision } from '@holdfast/io';
import { parseExactJson, stringifyExactJson } from '@holdfast/json';
import {
  type ChangedRows,
  classifyStatement,
  type StatementPage,
  type StatementRequest,
  type StatementRunner,
  sumOfChanges,
} from '@holdfast/query';
import { describe } from '@holdfast/transport';
import { badRequest, Consistency, HoldfastError } from '@holdfast/wire';
import type { QueryOptions } from '../options.ts';
import { idempotencyKeyBytes } from '../idempotency-key.ts';
import { QUERY } from '../arguments/generated/signatures.ts';
import { checkMethods } from '../arguments/signature.ts';
import { containsStatement, type Statement } from './sql-template.ts';
import { StatementError, UnreadableRowsError } from './statement-error.ts';
import { readRevision } from '../read-revision.ts';

/** See {@link Query.page}. */
export interface QueryPage<T> {
  readonly rows: T[];
  /** Undefined on the last page, which can be empty. */
  readonly cursor: string | undefined;
  /** The revision that all pages show. */
  readonly revision: Revision;
}

/** Keeps the transaction around a statement from committing, and throws the error. */
type Abort = (error: HoldfastError) => never;

/**
 * The rows of a statement. Pages are loaded on demand and all show the same revision.
 *
 * Awaiting it runs the statement once and returns all rows, like {@link all}. Each iteration and each call of a method runs a
 * `SELECT` again. An `INSERT`, `UPDATE` or `DELETE` runs at most once per object, and later uses share its result or its error.
 *
 * One that could not change all of its rows throws a {@link StatementError}, except in
 * {@link changes}, whose result has the failures. One whose rows of `RETURNING` cannot be read throws an
 * {@link UnreadableRowsError}, which has them as text.
 */
export class Query<T> implements AsyncIterable<T>, PromiseLike<T[]> {
  static {
    checkMethods<Omit<Query<unknown>, keyof Promise<unknown>>>(this.prototype, QUERY);
  }

  readonly #text: string;
  readonly #load: () => AsyncGenerator<StatementPage, void, undefined>;
  readonly #bigint: boolean;
  readonly #abort: Abort | undefined;
  #revision: Revision | undefined;
  readonly #warnings = new Set<string>();
  #awaited: Promise<T[]> | undefined;
  #written: Promise<readonly StatementPage[]> | undefined;

  constructor(
    text: string,
    pages: () => AsyncGenerator<StatementPage, void, undefined>,
    bigint: boolean,
    abort?: Abort,
  ) {
    this.#abort = abort;
    this.#text = text;
    this.#load = pages;
    this.#bigint = bigint;
  }

  /** The revision that the rows show, once the first page has arrived. Each execution of the query sets it anew. */
  get revision(): Revision | undefined {
    return this.#revision;
  }

  /** Probable mistakes in the statement that the rows read so far have shown, such as `items.sku` for an array `items`. */
  get warnings(): readonly string[] {
    return [...this.#warnings];
  }

  async *#pages(): AsyncGenerator<StatementPage, void, undefined> {
    yield* writes(this.#text) ? await (this.#written ??= this.#write()) : this.#run();
  }

  /** Runs a writing statement to its end. One that returns rows has a single page, so only its last page is kept. */
  async #write(): Promise<readonly StatementPage[]> {
    let last: readonly StatementPage[] = [];
    for await (const page of this.#run()) last = [page];
    return last;
  }

  /** The `changes` of each page include those of the earlier pages. */
  async *#run(): AsyncGenerator<StatementPage, void, undefined> {
    let changes: ChangedRows | undefined;
    try {
      for await (const page of this.#load()) {
        this.#revision = page.revision;
        for (const warning of page.warnings ?? []) this.#warnings.add(warning);
        if (page.changes !== undefined) changes = sumOfChanges(changes, page.changes);
        yield { ...page, changes };
      }
    } catch (error) {
      // The outcome of this error is that of one page.
      throw changes !== undefined && error instanceof HoldfastError
        ? new StatementError(changes, error)
        : error;
    }
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<T, void, undefined> {
    let changes: ChangedRows | undefined;
    for await (const page of this.#pages()) {
      // An empty result would look like that of the explained statement.
      if (page.plan !== undefined) throw badRequest('EXPLAIN has no rows: call plan() for its result');
      ({ changes } = page);
      if (changes !== undefined) yield* this.#parseReturned(page.rows);
      else for (const row of page.rows) yield parseRow(row, this.#bigint) as T;
    }
    if (changes !== undefined && changes.failed > 0) throw new StatementError(changes);
  }

  /** All at once, so that a caller gets each row either from the result or from the error. */
  #parseReturned(rows: readonly string[]): T[] {
    try {
      return rows.map((row) => parseRow(row, this.#bigint) as T);
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      this.#abort?.(new UnreadableRowsError(rows, error, 'not_applied'));
      throw new UnreadableRowsError(rows, error, 'applied');
    }
  }

  // oxlint-disable-next-line unicorn/no-thenable -- An awaited statement that does not run would lose its writes silently.
  then<R = T[], F = never>(
    fulfilled?: ((rows: T[]) => R | PromiseLike<R>) | null,
    rejected?: ((reason: unknown) => F | PromiseLike<F>) | null,
  ): Promise<R | F> {
    this.#awaited ??= this.all();
    return this.#awaited.then(fulfilled, rejected);
  }

  catch<F = never>(rejected?: ((reason: unknown) => F | PromiseLike<F>) | null): Promise<T[] | F> {
    return this.then(undefined, rejected);
  }

  finally(settled?: (() => void) | null): Promise<T[]> {
    return this.then().finally(settled);
  }

  /** All rows. */
  async all(): Promise<T[]> {
    const rows: T[] = [];
    for await (const row of this) rows.push(row);
    return rows;
  }

  /** The first row; undefined when there is none. */
  async first(): Promise<T | undefined> {
    for await (const row of this) return row;
    return undefined;
  }

  /**
   * One page of a `SELECT`, with up to `pageSize` rows. Unless it is the last one, it has at least one row and a `cursor`: pass
   * that as the option `cursor` to read the next page, also in another process.
   *
   * @throws HoldfastError `HF_BAD_REQUEST` for a statement that writes, which is not run, and for the cursor of another
   * statement; `HF_COMPACTED` when the revision of the cursor has left the retention window
   */
  async page(): Promise<QueryPage<T>> {
    if (writes(this.#text)) throw badRequest('page() needs a SELECT');
    let last: StatementPage | undefined;
    for await (last of this.#run()) if (last.rows.length > 0) break;
    assert(last !== undefined, 'a statement has at least one page');
    const { rows, cursor, revision } = last;
    return { rows: rows.map((row) => parseRow(row, this.#bigint) as T), cursor, revision };
  }

  /** For `EXPLAIN`: the execution plan. @throws HoldfastError `HF_BAD_REQUEST` for any other statement, which is not run. */
  async plan(): Promise<StatementPage['plan']> {
    if (!['explain', 'invalid'].includes(classifyStatement(this.#text)))
      throw badRequest('plan() needs a statement that begins with EXPLAIN');
    for await (const { plan } of this.#pages()) return plan;
    return undefined;
  }

  /** For `INSERT`, `UPDATE` and `DELETE`: executes the whole statement and returns the result for its rows. */
  async changes(): Promise<ChangedRows & { readonly revision: Revision }> {
    let sum: ChangedRows = { changed: 0, failed: 0, failures: [], atomic: false };
    let revision = 0 as Revision;
    for await (const { changes, ...page } of this.#pages()) {
      ({ revision } = page);
      if (changes === undefined && writes(this.#text)) {
        const detail = 'the statement has been executed, but it changes an index and has no counts of rows';
        throw new HoldfastError('HF_BAD_REQUEST', { detail, outcome: 'applied' });
      }
      if (changes === undefined) {
        throw new HoldfastError('HF_BAD_REQUEST', { detail: 'the statement reads rows, and changes none' });
      }
      sum = changes;
    }
    return { ...sum, revision };
  }
}

/** The statement for the arguments of `query`. @throws HoldfastError `HF_BAD_REQUEST` */
export function toStatement(statement: string | Statement, parameters: readonly unknown[]): Statement {
  if (typeof statement === 'string') return { text: statement, parameters };
  if (parameters.length > 0) throw badRequest('query(): a statement from sql`…` has its own parameters');
  return statement;
}

export function queryOver<T>(
  createRunner: (first: StatementRequest) => StatementRunner,
  { text, parameters }: Statement,
  options: QueryOptions,
  abort?: Abort,
): Query<T> {
  const {
    consistency = 'strong',
    idempotencyKey,
    pageSize,
    signal,
    bigint = false,
    cursor: start,
    at: _,
    ...rest
  } = options;
  if (start !== undefined && writes(text)) throw badRequest('the option cursor needs a SELECT');
  const request = {
    ...rest,
    revision: readRevision(options),
    text,
    parameters: parameters.map(encodeParameter),
    consistency: Consistency[consistency],
    rowsMax: pageSize,
    idempotencyKey: idempotencyKeyBytes(idempotencyKey),
  };
  const runner = createRunner(request);
  return new Query(
    text,
    async function* () {
      let cursor = start;
      do {
        // The first page is small, for a short delay. Further pages are large, for fewer requests.
        const page = await loadPage(runner, { ...request, signal, cursor, isStreamed: cursor !== start });
        yield page;
        ({ cursor } = page);
      } while (cursor !== undefined);
    },
    bigint,
    abort,
  );
}

/** Ends as soon as the signal of the request is aborted, although the cluster may still finish the page. */
function loadPage(runner: StatementRunner, request: StatementRequest): Promise<StatementPage> {
  const { signal, text } = request;
  if (signal === undefined) return runner.page(request);
  return new Promise((resolve, reject) => {
    const cancel = (outcome: 'unknown' | 'not_applied'): void =>
      reject(new HoldfastError('HF_CANCELLED', { outcome, cause: signal.reason }));
    if (signal.aborted) return cancel('not_applied');
    const onAbort = (): void =>
      cancel(['read', 'explain'].includes(classifyStatement(text)) ? 'not_applied' : 'unknown');
    signal.addEventListener('abort', onAbort);
    void runner
      .page(request)
      .then(resolve, reject)
      .finally(() => signal.removeEventListener('abort', onAbort));
  });
}

/** Whether a statement changes rows or indexes. */
export function writes(text: string): boolean {
  return ['write', 'drop'].includes(classifyStatement(text));
}

/** @throws HoldfastError `HF_BAD_REQUEST` when a number would change */
function parseRow(text: string, bigint: boolean): unknown {
  try {
    return parseExactJson(text, bigint);
  } catch (cause) {
    const { _key: key } = JSON.parse(text) as { readonly _key?: unknown };
    const place = typeof key === 'string' ? `the row of the key ${JSON.stringify(key)}` : 'a row';
    const detail = `${place} cannot be read: ${asError(cause).message}${bigint ? '' : '; see the option bigint'}`;
    throw new HoldfastError('HF_BAD_REQUEST', { detail, cause });
  }
}

/** @throws HoldfastError `HF_BAD_REQUEST` for a value without a JSON form */
export function encodeParameter(value: unknown): string {
  try {
    const text = stringifyExactJson(value, true);
    if (text === undefined) throw new TypeError(`it is ${describe(value)}`);
    if (containsStatement(value, text)) throw new TypeError('it contains a statement of sql');
    return text;
  } catch (cause) {
    throw new HoldfastError('HF_BAD_REQUEST', {
      detail: `a parameter has no JSON form: ${asError(cause).message}`,
      cause,
    });
  }
}
