import { isAmong, type Pacing, type Row } from '@holdfast/expression';
import { ALL_KEYS, intersectSpans } from '@holdfast/index';
import {
  base64Url,
  compareBytes,
  EMPTY_BYTES,
  type KeyInterval,
  keyText,
  pureKernels,
  utf8,
} from '@holdfast/io';
import type { RequestedCheck, RequestedStep } from '@holdfast/transport';
import {
  badRequest,
  Condition,
  HoldfastError,
  KEEP_TTL,
  OpKind,
  readSeenMatches,
  TRANSACTION_READS_MAX,
  TRANSACTION_STEPS_MAX,
} from '@holdfast/wire';
import type { PinnedBindings } from '../bind/bindings.ts';
import type { RowWrite } from '../change/row-writes.ts';
import type { Place } from '../execute/gather.ts';
import { SelectRunner } from '../execute/page.ts';
import type { RowCursor, Source } from '../execute/source.ts';
import { parseQuery } from '../language/parse-query.ts';
import type { ReadCheck } from '../message/page-response.ts';
import type { SentStatement } from '../message/query-request.ts';
import { deriveRowKeys } from '../plan/row-keys.ts';
import { UNKNOWN } from '../plan/statistics.ts';
import { encodePinned } from './statement-cursor.ts';
import type { GrantedRows, StatementRequest, TransactionEffects, TransactionState } from './statement.ts';
import { toCheck, toStep } from './write-operation.ts';

/** The stored version of a row at a revision; undefined if there is none. */
export type ReadStored = (
  key: Uint8Array,
  revision: number,
) => Promise<Pick<Row, 'revision' | 'expiresAtMs'> | undefined>;

/** The part of a transaction in one query to the ranges of a keyspace. */
export interface TransactionQuery {
  /** The keys that the transaction has written. The ranges skip their stored rows. */
  readonly hidden: readonly Uint8Array[];
  /** The rows that take their place; undefined if there are none. */
  readonly own: ((revision: number) => Place) | undefined;
  /** Receives the checks of each page that the result depends on. */
  readonly record: (check: ReadCheck, revision: number) => void;
}

/**
 * What one page of a statement sees of its transaction, and what it adds to it. The ranges read the snapshot as for any query, with
 * their indexes. The pending writes are one more place of the query, in this process (ADR 0129).
 */
export class TransactionView {
  /** See `TransactionState.readCommitted`. */
  readonly isReadCommitted: boolean;
  readonly #request: StatementRequest;
  #interval: KeyInterval | undefined;
  readonly #pacing: Pacing;
  /** The last write of each key, by keyspace and `keyText`. */
  readonly #pending = new Map<string, Map<string, RequestedStep>>();
  readonly #checks: RequestedCheck[] = [];
  readonly #writes: RequestedStep[] = [];
  /** The intervals of the checks. */
  readonly #scopes = new Set<string>();
  #reads = 0;
  #needsExpiry: boolean | undefined;
  #pinned: string | undefined;

  constructor(request: StatementRequest, state: TransactionState, pacing: Pacing) {
    this.isReadCommitted = state.readCommitted === true;
    if (this.isReadCommitted && state.writes.length > 0)
      throw badRequest('a statement with read_committed takes no pending writes');
    this.#request = request;
    this.#interval = state.interval;
    this.#pacing = pacing;
    for (const step of state.writes) {
      const name = String(step.keyspace);
      const steps = this.#pending.get(name) ?? new Map<string, RequestedStep>();
      this.#pending.set(name, steps.set(keyText(step.key), step));
    }
  }

  get effects(): TransactionEffects {
    const scope = pureKernels.sha256(utf8(JSON.stringify([...this.#scopes].sort())));
    return {
      checks: [...this.#checks],
      scope: base64Url(scope.subarray(0, 16)),
      writes: this.#writes,
      pinned: this.#pinned,
    };
  }

  pin(pinned: PinnedBindings): void {
    this.#pinned = encodePinned(pinned);
  }

  /** The rows of the caller that exist for the statement. */
  restrict(rows: GrantedRows): GrantedRows {
    return restrictTo(this.#interval, rows);
  }

  /** From here on, the interval applies only to the rows that are passed to the result. */
  takeInterval(): (rows: GrantedRows) => GrantedRows {
    const interval = this.#interval;
    this.#interval = undefined;
    return (rows) => restrictTo(interval, rows);
  }

  open({ plan, keys }: SentStatement, readStored: ReadStored): TransactionQuery {
    const { keyspace } = plan;
    const pending = [...(this.#pending.get(keyspace)?.values() ?? [])];
    const possible = pending.length === 0 ? [] : deriveRowKeys(plan, keys);
    this.#pacing.charge(pending.length * possible.length);
    const steps = pending.filter(({ key }) => isAmong(key, possible));
    const puts = steps.filter(({ kind }) => kind === OpKind.put).sort((a, b) => compareBytes(a.key, b.key));
    const createPlace = (revision: number): Place => {
      const runner = new SelectRunner(plan, keys);
      const source = new PendingRows(puts, this.#pacing, (step) =>
        this.#toRow(keyspace, step, (key) => readStored(key, revision)),
      );
      const unlimited = { readsMax: Number.POSITIVE_INFINITY, readBytesMax: Number.POSITIVE_INFINITY };
      return { page: (request) => runner.run(source, NO_INDEXES, { ...request, ...unlimited }) };
    };
    return {
      hidden: steps.map(({ key }) => key),
      own: puts.length === 0 ? undefined : createPlace,
      record: ({ key, value }, revision) => {
        if (this.isReadCommitted) return;
        const { endKey, reads } = readSeenMatches(value);
        this.#add({ keyspace, key, condition: Condition.sameMatches, revision, value }, endKey, reads);
      },
    };
  }

  /** Takes all writes of the statement. @param evaluated steps that can take their place, and need no checks */
  buffer(keyspace: string, writes: readonly RowWrite[], evaluated?: readonly RequestedStep[]): void {
    if (evaluated !== undefined)
      return void this.#writes.push(...evaluated.map((step) => ({ ...step, keyspace })));
    if (this.isReadCommitted) this.#checks.push(...writes.map((write) => ({ ...toCheck(write), keyspace })));
    for (const write of writes) {
      const step = { ...toStep(write), keyspace };
      const earlier =
        write.kind === 'update' ? this.#pending.get(keyspace)?.get(keyText(write.key)) : undefined;
      // The time to live of a pending write has not begun.
      this.#writes.push(earlier ? { ...earlier, value: step.value, contentType: step.contentType } : step);
    }
  }

  /** @throws HoldfastError `HF_QUERY_TOO_LARGE` as soon as the transaction could not commit */
  #add(check: RequestedCheck, endKey: Uint8Array, reads: number): void {
    this.#checks.push(check);
    this.#scopes.add(JSON.stringify([check.keyspace, keyText(check.key), keyText(endKey)]));
    this.#reads += reads;
    if (this.#reads <= TRANSACTION_READS_MAX && this.#checks.length <= TRANSACTION_STEPS_MAX) return;
    const detail = `the statements of a transaction read at most ${TRANSACTION_READS_MAX} rows and entries, in ${TRANSACTION_STEPS_MAX} requests to ranges (each granted prefix counts as one): use an index, or a condition on _key`;
    throw new HoldfastError('HF_QUERY_TOO_LARGE', { detail });
  }

  async #toRow(
    keyspace: string,
    step: RequestedStep,
    readStored: (key: Uint8Array) => ReturnType<ReadStored>,
  ): Promise<Row> {
    const { key, value: bytes = EMPTY_BYTES, contentType = EMPTY_BYTES, ttlMs, lease, patchFlags } = step;
    const place = { bytes, start: 0, end: bytes.length, epoch: 0 };
    const row = { key, revision: 0, contentType: keyText(contentType), expiresAtMs: 0, ...place };
    if (ttlMs === 'never' || ttlMs === 0 || lease !== undefined) return row;
    this.#needsExpiry ??= parseQuery(this.#request.text).rowColumns.has('_expires_at');
    if (!this.#needsExpiry) return row;
    const stored = patchFlags === KEEP_TTL ? await readStored(key) : undefined;
    if (stored === undefined)
      throw badRequest(
        'the statement uses _expires_at, but reads a row whose time to live begins at the commit of the transaction',
      );
    this.#add({ keyspace, key, condition: Condition.revisionEquals, revision: stored.revision }, key, 1);
    return { ...row, expiresAtMs: stored.expiresAtMs };
  }
}

/** The part of the rows in an interval, whose empty end is that of the keyspace. */
export function restrictTo(interval: KeyInterval | undefined, rows: GrantedRows): GrantedRows {
  if (interval === undefined) return rows;
  const close = ({ start, end }: KeyInterval): KeyInterval => ({
    start,
    end: end.length === 0 ? ALL_KEYS.end : end,
  });
  const keys = (rows.keys ?? [ALL_KEYS]).flatMap(
    (span) => intersectSpans(close(span), close(interval)) ?? [],
  );
  return { ...rows, keys };
}

const NO_INDEXES = { rows: UNKNOWN, indexes: [] };

/** The pending puts of a keyspace as rows. */
class PendingRows implements Source {
  readonly #puts: readonly RequestedStep[];
  readonly #pacing: Pacing;
  readonly #toRow: (step: RequestedStep) => Promise<Row>;

  /** @param puts in the order of their keys */
  constructor(puts: readonly RequestedStep[], pacing: Pacing, toRow: (step: RequestedStep) => Promise<Row>) {
    this.#puts = puts;
    this.#pacing = pacing;
    this.#toRow = toRow;
  }

  rows(start: Uint8Array, end: Uint8Array, reverse: boolean): RowCursor {
    this.#pacing.charge(this.#puts.length);
    const inside = this.#puts.filter(({ key }) => isAmong(key, [{ start, end }]));
    const left = reverse ? inside : inside.reverse();
    let current: Row | undefined;
    return {
      get row() {
        return current as Row;
      },
      next: () => false,
      load: async () => {
        if (this.#pacing.isOver) await this.#pacing.wait();
        const step = left.pop();
        current = step && (await this.#toRow(step));
        return current !== undefined;
      },
      close: () => undefined,
    };
  }

  entries(): never {
    throw new Error('pending rows have no indexes');
  }

  row(): never {
    throw new Error('only the entries of an index lead to single rows');
  }

  charge(steps: number): void {
    this.#pacing.charge(steps);
  }
}
