import type { PlanStep } from '@holdfast/client';
import type { QueryResult } from '@holdfast/transport/http-api';
import { request, RequestError } from '../api/request.ts';
import { splitElements, splitMembers } from '../parts/json-text.ts';
import { changesData, changesRows } from './plan-step.ts';

const PAGE_ROWS = 200;
/** How long a batch of a change is repeated, and the delay between its requests, in milliseconds. */
const BATCH_RETRY_MS = { total: 30_000, delay: 1000 };
const EXPORT_PAGE_ROWS = 1000;
/** An export is assembled in the memory of the tab. */
const EXPORT_ROWS_MAX = 100_000;
const EXPORT_CHARS_MAX = 100_000_000;

/** The response to `POST /v1/query`. */
export interface ResultPage extends Pick<QueryResult, 'changes' | 'columns' | 'cursor' | 'warnings'> {
  /** The source text of each row. */
  readonly rows: readonly string[];
  readonly plan?: PlanStep;
}

interface PageOptions {
  readonly cursor?: string | undefined;
  readonly atomic?: false | undefined;
  readonly limit?: number;
  readonly signal?: AbortSignal;
  /** The idempotency key of a statement that changes rows. All its pages have the same one. */
  readonly identity?: Readonly<Record<string, string>> | undefined;
}

/** Runs a statement up to its next page with a result. A statement that changes data is sent once. @throws RequestError */
export async function fetchPage(query: string, options: PageOptions = {}): Promise<ResultPage> {
  const { limit = PAGE_ROWS, signal, identity, atomic } = options;
  const isChange = changesData(query);
  for (let { cursor } = options; ;) {
    const response = await request('v1/gateway/query', {
      method: 'POST',
      isRead: !isChange,
      headers: { 'content-type': 'application/json', ...(changesRows(query) && identity) },
      body: JSON.stringify(isChange ? { query, cursor, atomic } : { query, limit, cursor }),
      ...(signal !== undefined && { signal }),
    });
    const text = await response.text();
    const page = {
      ...(JSON.parse(text) as ResultPage),
      rows: splitElements(splitMembers(text)?.get('rows') ?? ''),
    };
    // A long aggregate begins with pages that have no rows.
    if (isChange || page.cursor === undefined || page.rows.length > 0 || page.plan !== undefined) return page;
    ({ cursor } = page);
  }
}

/** Runs statements as one transaction. @param identity the header with its idempotency key @throws RequestError */
export async function fetchList(
  queries: readonly string[],
  identity: Readonly<Record<string, string>>,
): Promise<readonly ResultPage[]> {
  const response = await request('v1/gateway/statements', {
    method: 'POST',
    isRead: !queries.some(changesRows),
    headers: { 'content-type': 'application/json', ...identity },
    body: JSON.stringify({ statements: queries.map((query) => ({ query })) }),
  });
  return splitElements(splitMembers(await response.text())?.get('results') ?? '').map((text) => ({
    ...(JSON.parse(text) as ResultPage),
    rows: splitElements(splitMembers(text)?.get('rows') ?? ''),
  }));
}

/** Runs a batch of a change. A later one is repeated when the cluster reports a transient error, so that the change is finished. */
export async function fetchBatch(
  query: string,
  options: PageOptions,
  stopped: AbortSignal,
): Promise<ResultPage> {
  const endsAtMs = performance.now() + BATCH_RETRY_MS.total;
  for (;;) {
    try {
      return await fetchPage(query, options);
    } catch (error) {
      if (error instanceof RequestError && error.changes !== undefined)
        return { rows: [], changes: error.changes };
      const isTransient = error instanceof RequestError && error.isRetryable;
      if (!isTransient || options.cursor === undefined || performance.now() > endsAtMs) throw error;
      await new Promise((resolve) => setTimeout(resolve, BATCH_RETRY_MS.delay));
      if (stopped.aborted) throw error;
    }
  }
}

/** The result of a statement up to and including `page`. */
export function appendPage(before: ResultPage, page: ResultPage): ResultPage {
  const [rows, columns] = [[...before.rows, ...page.rows], page.columns ?? before.columns];
  if (before.changes === undefined || page.changes === undefined) return { ...page, rows, columns };
  const changes = {
    ...before.changes,
    ...page.changes,
    changed: before.changes.changed + page.changes.changed,
  };
  return { ...page, rows, columns, changes };
}

/** All rows of a query: those of `loaded`, and the rest of the same snapshot. @throws Error if there are too many */
export async function fetchAllRows(
  query: string,
  loaded: ResultPage,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const rows = [...loaded.rows];
  let chars = 0;
  for (let cursor = changesData(query) ? undefined : loaded.cursor; cursor !== undefined;) {
    const page = await fetchPage(query, { cursor, limit: EXPORT_PAGE_ROWS, signal });
    rows.push(...page.rows);
    chars += page.rows.reduce((sum, row) => sum + row.length, 0);
    if (rows.length > EXPORT_ROWS_MAX || chars > EXPORT_CHARS_MAX) {
      throw new Error(
        'The console exports at most 100,000 rows or 100 MB. Add a LIMIT, or use holdfast query.',
      );
    }
    ({ cursor } = page);
  }
  return rows;
}
