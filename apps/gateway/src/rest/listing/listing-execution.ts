import { PER_OPERATION } from '@holdfast/access';
import type { OpResult } from '@holdfast/client';
import { ExtendedError } from '@holdfast/http';
import { COUNT_ROWS_MAX, HoldfastError, OpKind, SCAN_BYTES_MAX } from '@holdfast/wire';
import type { CursorSecret } from '../../core/cursors/cursor-secret.ts';
import type { ApiRequest } from '../../core/exchange/api-request.ts';
import { MemoryRefusal } from '../../core/exchange/held-bytes.ts';
import { getRequestContext, type RequestContext } from '../../core/exchange/request-context.ts';
import { readDeadline, wantsBase64 } from '../../core/request-options.ts';
import { servedText } from '../keys/key-reply.ts';
import { awaitBudget } from './await-budget.ts';
import { Listing } from './listing.ts';
import { NDJSON, prefersLines } from './prefers-lines.ts';
import {
  COUNT_KEYS_MAX,
  LIST_ROWS_DEFAULT,
  LIST_ROWS_MAX,
  type ListRequest,
  readKeyspaceId,
  readListRequest,
} from './range-request.ts';
import { type RowsJson, writeRows } from './row-text.ts';

const [PAGE_HEAD, COMMA] = [Buffer.from('{"rows":['), Buffer.from(',')];
/** Limit of one JSON page, in bytes of stored rows. The first row is always returned. */
const LIST_BYTES_MAX = 4 * 1024 * 1024;

/** The listing or the count of one request: it reads the rows, charges them, and formats them. */
export class ListingExecution {
  readonly listing: Listing;
  readonly wanted: ListRequest;
  /** In milliseconds. */
  readonly deadlineMs: number;
  readonly #request: ApiRequest;
  readonly #exchange: RequestContext;

  /** @throws HoldfastError when the request is invalid or not allowed. */
  static async create(request: ApiRequest, secret: CursorSecret): Promise<ListingExecution> {
    const { headers, url } = request;
    // Only listings have a response in lines, so generated clients send this media type for no other request.
    const meant = headers.accept?.includes(NDJSON) === true;
    const wanted = readListRequest(url, headers['holdfast-min-revision'], meant, await secret.cipher());
    const execution = new ListingExecution(request, wanted);
    if (execution.listing.complete) await execution.listing.pinIfEmpty(execution.deadlineMs);
    return execution;
  }

  private constructor(request: ApiRequest, wanted: ListRequest) {
    const exchange = getRequestContext(request);
    const granted = exchange.client.openInterval(OpKind.scan, wanted.keyspace, wanted.start, wanted.end);
    this.deadlineMs = readDeadline(request);
    const keyspaceId = readKeyspaceId(request.headers['holdfast-keyspace-id']);
    this.listing = new Listing(granted, wanted, keyspaceId, exchange);
    this.wanted = wanted;
    this.#request = request;
    this.#exchange = exchange;
  }

  /** The response is NDJSON, with any number of pages. */
  get wantsLines(): boolean {
    return !this.wanted.countOnly && prefersLines(this.#request.headers.accept);
  }

  /** The response is a count of all keys, which can take any time. */
  get countsAll(): boolean {
    const { countOnly, isBatch } = this.wanted;
    return countOnly && !isBatch && !isFirstPythonClient(this.#request.headers);
  }

  /** The header fields that describe what has been read. They are names and values, alternating. */
  get fields(): string[] {
    const { listing, wanted } = this;
    const fields = ['Holdfast-Consistency', servedText(wanted.level.consistency, listing)];
    if (listing.revision > 0) fields.push('Holdfast-Revision', String(listing.revision));
    return fields;
  }

  /** The response that is one JSON document. The exchange has reserved the memory of its rows. @throws HoldfastError */
  async readWhole(): Promise<{ readonly fields: readonly string[]; readonly body: Buffer }> {
    const endsAtMs = performance.now() + this.deadlineMs;
    let body: Buffer;
    if (this.countsAll) body = await this.#countAll();
    else if (this.wanted.countOnly) body = await this.#countBatch(endsAtMs);
    else body = await this.#readPage(endsAtMs);
    return { fields: [...this.fields, 'Content-Type', 'application/json'], body };
  }

  /** @param separator is between two rows */
  formatRows(page: OpResult, separator: string): RowsJson | Promise<RowsJson> {
    const { headers, server } = this.#request;
    const { keysOnly, keysAsBase64 } = this.wanted;
    const form = { keysOnly, keysAsBase64, valuesAsBase64: wantsBase64(headers) };
    return server.longWork.begin(writeRows(page, form, separator));
  }

  /** The final members of a response with `count` rows, without braces. */
  formatTail(count: number, position = this.listing.position): string {
    const { revision } = this.listing;
    const rest =
      position === undefined ? '' : `,${JSON.stringify(this.wanted.continuationAt(position)).slice(1, -1)}`;
    return `"count":${count}${revision > 0 ? `,"revision":${revision}` : ''}${rest}`;
  }

  async #readPage(endsAtMs: number): Promise<Buffer> {
    const { listing } = this;
    const { limit = LIST_ROWS_DEFAULT } = this.wanted;
    if (limit > LIST_ROWS_MAX) {
      throw new HoldfastError('HF_BAD_REQUEST', {
        detail: `limit is at most ${LIST_ROWS_MAX}; request ${NDJSON} to read more at once`,
      });
    }
    const pieces: Buffer[] = [];
    let count = 0;
    let bytesLeft = LIST_BYTES_MAX;
    let { position } = listing;
    while (count < limit && bytesLeft > 0 && !listing.complete) {
      const page = await listing.nextInTime({ rows: limit - count, bytes: bytesLeft, endsAtMs });
      if (page === undefined) break;
      const rows = await this.formatRows(page, ',');
      bytesLeft -= rows.storedBytes;
      try {
        this.#exchange.hold(rows.bytes.length);
      } catch (error) {
        // The page ends early. If it failed, concurrent listings that each hold a part could all fail, again and again.
        if (error instanceof MemoryRefusal && count > 0) break;
        throw error;
      }
      ({ position } = listing);
      if (count > 0 && page.rowCount > 0) pieces.push(COMMA);
      pieces.push(rows.bytes);
      count += page.rowCount;
      this.#exchange.spendOperations(page.rowCount / PER_OPERATION.returned);
    }
    return Buffer.concat([PAGE_HEAD, ...pieces, Buffer.from(`],${this.formatTail(count, position)}}`)]);
  }

  async #countBatch(endsAtMs: number): Promise<Buffer> {
    const { listing } = this;
    const { limit = COUNT_KEYS_MAX } = this.wanted;
    let count = 0;
    while (count < limit && !listing.complete) {
      const rows = Math.min(limit - count, COUNT_ROWS_MAX);
      const page = await listing.nextInTime({ rows, bytes: SCAN_BYTES_MAX, endsAtMs });
      if (page === undefined) break;
      this.#exchange.spendOperations(page.count / PER_OPERATION.counted);
      count += page.count;
    }
    return Buffer.from(`{${this.formatTail(count)}}`);
  }

  /** The deadline applies to each page. @throws ExtendedError with the progress, after the first page */
  async #countAll(): Promise<Buffer> {
    const { listing, deadlineMs } = this;
    let count = 0;
    let hasBegun = false;
    let paid = { count, atMs: performance.now() };
    try {
      while (!listing.complete) {
        // The caller pays after as much work as one batch can do, so it waits no more often than with batches.
        if (count - paid.count >= COUNT_KEYS_MAX || performance.now() - paid.atMs >= deadlineMs) {
          await awaitBudget(this.#exchange);
          paid = { count, atMs: performance.now() };
        }
        const endsAtMs = performance.now() + deadlineMs;
        const page = await listing.next({ rows: COUNT_ROWS_MAX, bytes: SCAN_BYTES_MAX, endsAtMs });
        this.#exchange.spendOperations(page.count / PER_OPERATION.counted);
        count += page.count;
        hasBegun = true;
      }
    } catch (error) {
      const { position } = listing;
      if (!hasBegun || position === undefined || !(error instanceof HoldfastError)) throw error;
      throw new ExtendedError(error, { count, ...this.wanted.continuationAt(position) });
    }
    return Buffer.from(`{${this.formatTail(count)}}`);
  }
}

/**
 * The Python client of 0.1.0 counts without a `limit`, follows cursors, and gives up on a response after its deadline,
 * so it needs batches. It is known by its user agents, its deadline, and an encoding for values that a count does not have.
 */
function isFirstPythonClient(headers: ApiRequest['headers']): boolean {
  return (
    /^(python-httpx\/|holdfast-kv$)/.test(headers['user-agent'] ?? '') &&
    headers['holdfast-deadline-ms'] !== undefined &&
    headers['holdfast-value-encoding'] !== undefined
  );
}
