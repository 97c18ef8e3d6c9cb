import { asError, type Revision } from '@holdfast/io';
import { parseExactJson, parseVerbatimJson } from '@holdfast/json';
import {
  type ChangedRows,
  classifyStatement,
  isWriting,
  type ResultColumn,
  type StatementPage,
  type StatementRequest,
  type StatementRunner,
  sumOfChanges,
} from '@holdfast/query';
import { StatementError } from '@holdfast/transactions';
import { badRequest, Consistency, HoldfastError } from '@holdfast/wire';
import type { QueryOptions } from '../options.ts';
import { idempotencyKeyBytes } from '../idempotency-key.ts';
import { QUERY } from '../arguments/generated/signatures.ts';
import { checkMethods } from '../arguments/signature.ts';
import { encodeParameters } from './parameters.ts';
import type { Statement } from './sql-template.ts';
import { UnreadableRowsError } from './unreadable-rows.ts';
import { readRevision } from '../read-revision.ts';

/** See {@link Query.page}. */
export interface QueryPage<T> {
  readonly rows: T[];
  /** Undefined on the last page, which can be empty. */
  readonly cursor: string | undefined;
  /** The revision that all pages show. */
  readonly revision: Revision;
}

/** Loads the page after `previous`, which has a cursor; without it, the first page of a new execution. */
type LoadPage = (previous: StatementPage | undefined) => Promise<StatementPage>;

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
  readonly #load: LoadPage;
  readonly #bigint: boolean;
  readonly #abort: Abort | undefined;
  #revision: Revision | undefined;
  #columns: readonly ResultColumn[] = [];
  readonly #warnings = new Set<string>();
  /** The cursor with which the last page was loaded. */
  #cursor: string | undefined;
  #awaited: Promise<T[]> | undefined;
  #written: Promise<StatementPage> | undefined;

  constructor(
    { text, cursor }: Pick<StatementRequest, 'text' | 'cursor'>,
    load: LoadPage,
    bigint: boolean,
    abort?: Abort,
  ) {
    this.#cursor = cursor;
    this.#abort = abort;
    this.#text = text;
    this.#load = load;
    this.#bigint = bigint;
  }

  /** The revision that the rows show, once the first page has arrived. Each execution of the query sets it anew. */
  get revision(): Revision | undefined {
    return this.#revision;
  }

  /** The names and types of the columns in their order, once the first page has arrived. */
  get columns(): readonly ResultColumn[] {
    return this.#columns;
  }

  /** Probable mistakes in the statement that the rows read so far have shown, such as `items.sku` for an array `items`. */
  get warnings(): readonly string[] {
    return [...this.#warnings];
  }

  /** The first page of a `SELECT`, or the last page of a writing statement. Only a page with a cursor has a successor. */
  #begin(): Promise<StatementPage> {
    return isWriting(this.#text) ? (this.#written ??= this.#write()) : this.#next(undefined);
  }

  /** Runs a writing statement to its end. One that returns rows has a single page, so only its last page is kept. */
  async #write(): Promise<StatementPage> {
    let page = await this.#next(undefined);
    while (page.cursor !== undefined) page = await this.#next(page);
    return page;
  }

  /** The `changes` of each page include those of the earlier pages. */
  async #next(previous: StatementPage | undefined): Promise<StatementPage> {
    const before = previous?.changes;
    this.#cursor = previous?.cursor ?? this.#cursor;
    try {
      const page = await this.#load(previous);
      this.#revision = page.revision;
      this.#columns = page.columns ?? [];
      for (const warning of page.warnings ?? []) this.#warnings.add(warning);
      if (before === undefined) return page;
      return { ...page, changes: page.changes === undefined ? before : sumOfChanges(before, page.changes) };
    } catch (error) {
      // The outcome of this error is that of one page.
      throw before !== undefined && error instanceof HoldfastError
        ? new StatementError(before, error, this.#cursor)
        : error;
    }
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<T, void, undefined> {
    for (let page = await this.#begin(); ; page = await this.#next(page)) {
      for (const row of this.#parsePage(page)) yield row;
      if (page.cursor === undefined) return;
    }
  }

  /** The rows of a `SELECT` are parsed one at a time, so that a reader gets those before an unreadable one. */
  *#parsePage({ rows, plan, changes }: StatementPage): Generator<T, void, undefined> {
    // An empty result would look like that of the explained statement.
    if (plan !== undefined) throw badRequest('EXPLAIN has no rows: call plan() for its result');
    if (changes === undefined) {
      for (const row of rows) yield parseRow(row, this.#bigint) as T;
      return;
    }
    yield* this.#parseReturned(rows);
    if (changes.failed > 0) throw new StatementError(changes, undefined, this.#cursor);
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
    // Without the asynchronous iterator, which would cost several promises for each row.
    for (let page = await this.#begin(); ; page = await this.#next(page)) {
      for (const row of this.#parsePage(page)) rows.push(row);
      if (page.cursor === undefined) return rows;
    }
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
   * @throws HoldfastError `HF_BAD_REQUEST` for a statement that writes, which is not run; `HF_CURSOR_INVALID` for the cursor of another
   * statement; `HF_COMPACTED` when the revision of the cursor has left the retention window
   */
  async page(): Promise<QueryPage<T>> {
    if (isWriting(this.#text)) throw badRequest('page() needs a SELECT');
    let page = await this.#next(undefined);
    while (page.rows.length === 0 && page.cursor !== undefined) page = await this.#next(page);
    const { rows, cursor, revision } = page;
    return { rows: rows.map((row) => parseRow(row, this.#bigint) as T), cursor, revision };
  }

  /** For `EXPLAIN`: the execution plan. @throws HoldfastError `HF_BAD_REQUEST` for any other statement, which is not run. */
  async plan(): Promise<StatementPage['plan']> {
    if (!['explain', 'invalid'].includes(classifyStatement(this.#text)))
      throw badRequest('plan() needs a statement that begins with EXPLAIN');
    return (await this.#begin()).plan;
  }

  /** For `INSERT`, `UPDATE` and `DELETE`: executes the whole statement and returns the result for its rows. */
  async changes(): Promise<ChangedRows & { readonly revision: Revision }> {
    const { changes, revision } = await this.#begin();
    if (changes !== undefined) return { ...changes, revision };
    if (!isWriting(this.#text)) throw badRequest('the statement reads rows, and changes none');
    const detail = 'the statement has been executed, but it changes an index and has no counts of rows';
    throw new HoldfastError('HF_BAD_REQUEST', { detail, outcome: 'applied' });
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
  const { consistency = 'strong', idempotencyKey, pageSize, bigint = false, at: _, ...rest } = options;
  if (options.cursor !== undefined && options.atomic !== false && isWriting(text))
    throw badRequest('the option cursor needs a SELECT, or atomic: false');
  const request: StatementRequest = Object.assign(rest, encodeParameters(parameters), {
    revision: readRevision(options),
    text,
    consistency: Consistency[consistency],
    rowsMax: pageSize,
    idempotencyKey: idempotencyKeyBytes(idempotencyKey),
  });
  const runner = createRunner(request);
  // The first page is small, for a short delay. Further pages are large, for fewer requests.
  const load: LoadPage = (previous) =>
    runner.page(
      previous === undefined
        ? request
        : { ...request, cursor: previous.cursor, isStreamed: true, readsAhead: true },
    );
  return new Query(request, load, bigint, abort);
}

/** @throws HoldfastError `HF_BAD_REQUEST` when a number would change */
export function parseRow(text: string, bigint: boolean): unknown {
  try {
    return parseExactJson(text, bigint);
  } catch (cause) {
    const { _key: key } = JSON.parse(text) as { readonly _key?: unknown };
    const place = typeof key === 'string' ? `the row of the key ${JSON.stringify(key)}` : 'a row';
    const detail = `${place} cannot be read: ${describeLongNumber(text, bigint) ?? asError(cause).message}`;
    throw new HoldfastError('HF_BAD_REQUEST', { detail, cause });
  }
}

/** Undefined in a runtime that does not provide the text of numbers. */
function describeLongNumber(row: string, bigint: boolean): string | undefined {
  const columns = Object.entries(parseVerbatimJson(row) as object);
  const findUnreadable = (asBigint: boolean): string | undefined =>
    columns.find(([, value]) => !isReadable(JSON.stringify(value), asBigint))?.[0];
  const fraction = findUnreadable(true);
  const name = fraction ?? findUnreadable(bigint);
  if (name === undefined) return undefined;
  const repair = fraction === undefined ? 'set the option bigint, or select it' : 'select it';
  return `a number in the column ${JSON.stringify(name)} has more digits than a JavaScript number can hold: ${repair} with ::text`;
}

function isReadable(json: string, bigint: boolean): boolean {
  try {
    parseExactJson(json, bigint);
    return true;
  } catch {
    return false;
  }
}
