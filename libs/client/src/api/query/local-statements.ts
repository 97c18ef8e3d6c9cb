/** Executes statements inside a transaction on the rows that it reads. Only this file of the API needs the SQL engine. */
import { compareBytes, EMPTY_BYTES, type KeyInterval, keyText, prefixEnd, type Revision } from '@holdfast/io';
import {
  createLocalTransport,
  type LocalRows,
  QueryCoordinator,
  type Row,
  type RowWrite,
  type StatementRunner,
  toStep,
  usesColumn,
} from '@holdfast/query';
import type { RequestedStep } from '@holdfast/transport';
import { badRequest, HoldfastError, KEEP_TTL, KEY_BYTES_MAX, OpKind, SEEN_ROWS_MAX } from '@holdfast/wire';
import type { Bounds } from '../interval.ts';
import type { StoredItem } from '../results.ts';

import type { StatementHost } from './transaction-statements.ts';

/** The runner for the pages of one query object. They must be requested one after the other. */
export function createLocalRunner(host: StatementHost): StatementRunner {
  let rows: TransactionRows | undefined;
  return {
    async page(request) {
      const { clock } = host;
      const deadlineMs = host.deadlineMs();
      // All pages show the writes from before the first one, so that a loop does not meet the rows that it writes.
      if (rows === undefined || request.cursor === undefined)
        rows = new TransactionRows(host, usesColumn(request.text, request.parameters, 'expires_at'));
      const transport = createLocalTransport(rows, clock, deadlineMs);
      const page = await new QueryCoordinator(transport, clock, { buffer: rows.buffer }).page(request);
      // Changes get their revision at the commit. That of the snapshot would name a state without them.
      return page.changes === undefined ? page : { ...page, revision: 0 as Revision };
    },
  };
}

/** The rows that one statement sees: those of the snapshot, under the writes that the transaction had at its beginning. */
class TransactionRows implements LocalRows {
  readonly #host: StatementHost;
  readonly #writes: readonly RequestedStep[];
  readonly #scanned = new Set<string>();

  readonly #needsExpiry: boolean;

  /** @param needsExpiry whether the statement uses `expires_at` */
  constructor(host: StatementHost, needsExpiry: boolean) {
    this.#host = host;
    this.#needsExpiry = needsExpiry;
    this.#writes = host.writes();
  }

  async revision(): Promise<number> {
    return (await this.#host.revision()) ?? 0;
  }

  async get(keyspace: string, key: Uint8Array): Promise<Row | undefined> {
    if (key.length === 0 || key.length > KEY_BYTES_MAX) return undefined;
    const written = this.#findWrite(keyspace, key);
    if (written !== undefined) return this.#toOwnRow(keyspace, written);
    const item = await this.#host.stored(keyspace).get(key);
    return item && toRow(key, item);
  }

  async *scan(keyspace: string, interval: KeyInterval): AsyncGenerator<Row, void, undefined> {
    const isInside = (key: Uint8Array): boolean =>
      compareBytes(key, interval.start) >= 0 && compareBytes(key, interval.end) < 0;
    const own = this.#writes
      .filter((step) => step.keyspace === keyspace && isInside(step.key))
      .sort((a, b) => compareBytes(a.key, b.key));
    const toOwnRow = this.#toOwnRow.bind(this, keyspace);
    let next = 0;
    /** The own rows up to a key, including it. */
    async function* ownRows(last: Uint8Array): AsyncGenerator<Row> {
      while (next < own.length && compareBytes(own[next].key, last) <= 0) {
        const row = await toOwnRow(own[next++]);
        if (row !== undefined) yield row;
      }
    }
    for await (const { keyBytes, ...item } of this.#host.stored(keyspace).scan(toBounds(interval))) {
      this.#count(keyspace, keyBytes);
      if (!isInside(keyBytes)) continue;
      yield* ownRows(keyBytes);
      if (next === 0 || compareBytes(own[next - 1].key, keyBytes) !== 0) yield toRow(keyBytes, item);
    }
    yield* ownRows(interval.end);
  }

  /** See `BufferWrites`. */
  readonly buffer = (keyspace: string | number, writes: readonly RowWrite[]): void => {
    const current = this.#host.writes();
    if (current.length !== this.#writes.length || current.some((step, i) => step !== this.#writes[i]))
      throw badRequest(
        'the transaction has written while a statement was running: await the statement first',
      );
    const steps = writes.map((write): RequestedStep => {
      const step = { ...toStep(write), keyspace: String(keyspace) };
      const earlier = write.kind === 'update' ? this.#findWrite(step.keyspace, write.key) : undefined;
      // The time to live of a pending write has not begun.
      return earlier === undefined ? step : { ...earlier, value: step.value, contentType: step.contentType };
    });
    for (const step of steps) this.#host.write(step);
  };

  async #toOwnRow(keyspace: string, step: RequestedStep): Promise<Row | undefined> {
    const { kind, key, value = EMPTY_BYTES, contentType = EMPTY_BYTES } = step;
    if (kind === OpKind.delete) return undefined;
    const row = toRow(key, { value, revision: 0 as Revision, contentType: keyText(contentType) });
    if (!this.#needsExpiry || step.ttlMs === 'never' || step.lease !== undefined) return row;
    const stored = step.patchFlags === KEEP_TTL ? await this.#host.stored(keyspace).get(key) : undefined;
    if (stored !== undefined) return { ...row, expiresAtMs: stored.expiresAtMs ?? 0 };
    throw badRequest(
      'the statement uses expires_at, but reads a row whose time to live begins at the commit of the transaction',
    );
  }

  #findWrite(keyspace: string, key: Uint8Array): RequestedStep | undefined {
    return this.#writes.find((step) => step.keyspace === keyspace && compareBytes(step.key, key) === 0);
  }

  #count(keyspace: string, key: Uint8Array): void {
    if (this.#scanned.add(`${keyspace}\0${keyText(key)}`).size <= SEEN_ROWS_MAX) return;
    const detail = `inside a transaction, a statement uses no index and scans at most ${SEEN_ROWS_MAX} rows: add a condition on key`;
    throw new HoldfastError('HF_QUERY_TOO_LARGE', { detail });
  }
}

/** Bounds that are limited like keys, and include the interval. */
function toBounds({ start, end }: KeyInterval): Bounds {
  return {
    start: start.subarray(0, KEY_BYTES_MAX),
    end: end.length > KEY_BYTES_MAX ? prefixEnd(end.subarray(0, KEY_BYTES_MAX)) : end,
  };
}

function toRow(
  key: Uint8Array,
  { value, revision, contentType, expiresAtMs = 0, lease }: StoredItem<Uint8Array>,
): Row {
  return {
    key,
    revision,
    contentType,
    expiresAtMs,
    lease,
    bytes: value,
    start: 0,
    end: value.length,
    epoch: 0,
  };
}
