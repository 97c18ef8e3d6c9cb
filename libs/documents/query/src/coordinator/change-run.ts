import { ATOMIC_ROWS_MAX, isAmong } from '@holdfast/expression';
import {
  compareBytes,
  EMPTY_BYTES,
  formatKey,
  fromBase64,
  type KeyInterval,
  keySuccessor,
} from '@holdfast/io';
import { type OpResult, revisionRefusal, type TransactionRequest } from '@holdfast/transport';
import { Condition, Consistency, HoldfastError } from '@holdfast/wire';
import type { PinnedBindings } from '../bind/bindings.ts';
import type { PlannedStatement } from '../change/plan-statement.ts';
import { readFoundRows } from '../change/row-writes.ts';
import { type ChangedKeys, findChangedKeys } from '../change/changed-keys.ts';
import { explainKeyWrite } from '../plan/explain.ts';
import { FirstAttempt } from './first-attempt.ts';
import { changeNamedRows } from './named-change.ts';
import { buildKeyWrite, readFirstResult, takesKeyPlan } from './key-write.ts';
import { toTransaction } from './write-operation.ts';
import { AtomicChange, type ChangingStatement, type Selection, type WantedRows } from './atomic-change.ts';
import { asApplied, type ChangeResult } from './change-result.ts';
import { InsertSourceRun } from './insert-source.ts';
import {
  explainPlan,
  KeyspaceReader,
  remainingMs,
  type RequestScope,
  type SelectOptions,
} from './keyspace-reader.ts';
import {
  bindPinned,
  type ParsedRequest,
  planPrepared,
  type PreparedStatement,
} from './prepared-statement.ts';
import { isLateError, type SelectPage } from './result-page.ts';
import type { SelectRun } from './select-page.ts';
import { encodeStatementCursor, type StatementCursor } from './statement-cursor.ts';
import { generateStatementKey, type Intent, StatementRecord } from './statement-record.ts';
import type { GrantedRows, StatementPage, StatementRequest } from './statement.ts';
import { restrictTo } from './transaction-view.ts';

/** A row that is being updated is in memory as text, as a document, and as the new document. */
const UPDATE_COPIES = 3;
/** An update with at most this many bytes is never refused for its memory. */
const SMALL_UPDATE_BYTES = 64 * 1024;

/** The share of its remaining time in which an atomic change must find all its rows. The rest is for the write, or for the error. */
const ATOMIC_SEARCH_SHARE = 0.9;
/** The share after which a batch stops searching, so that the rows that it has found can still be changed. */
const BATCH_SEARCH_SHARE = 0.5;
/** Rows and index entries after which a batch stops searching, once the ranges have answered. A repetition reads them again. */
const BATCH_READS_MAX = 100_000;

/** @throws HoldfastError `HF_BAD_REQUEST` when a change would select its rows from an old state, and so miss some. */
function checkReadsLatest({ consistency = Consistency.strong, revision = 0 }: StatementRequest): void {
  if (consistency === Consistency.strong && revision === 0) return;
  const detail =
    'INSERT, UPDATE and DELETE work on the latest state: they take no revision, and no consistency but strong';
  throw new HoldfastError('HF_BAD_REQUEST', { detail });
}

/** @param repeatedSince a revision from before the first write, or 0 */
function announceRepeatable(request: StatementRequest, repeatedSince: number): void {
  const { idempotencyKey, idempotencyScope } = request;
  if (idempotencyKey !== undefined)
    request.onRepeatable?.({ idempotencyKey, idempotencyScope, repeatedSince });
}

/** A request with the idempotency key under which it writes. */
interface OpenedRecord {
  readonly scope: RequestScope;
  /** Undefined without a key. */
  readonly record: StatementRecord | undefined;
  readonly attempt: FirstAttempt;
}

/** One request of an INSERT, UPDATE or DELETE. */
export class ChangeRun {
  readonly #scope: RequestScope;
  /** A repeated change takes the time and the types of the first request, and is planned again with them. */
  #planned: PlannedStatement;
  #prepared: PreparedStatement;
  readonly #rows: GrantedRows;
  readonly #reader: KeyspaceReader;
  readonly #source: InsertSourceRun | undefined;
  /** Undefined inside a transaction. */
  readonly #named: ChangedKeys | undefined;
  /** The size of the largest selection. The first one stays in memory while its rows are selected again. */
  #reservedChars = 0;

  constructor(scope: RequestScope, prepared: PreparedStatement, planned: PlannedStatement) {
    const [rows] = prepared.granted.values();
    this.#scope = scope;
    this.#planned = planned;
    this.#prepared = prepared;
    this.#source = planned.insertion?.hasSource === true ? new InsertSourceRun(scope) : undefined;
    this.#reader = new KeyspaceReader(scope, rows);
    this.#rows = this.#reader.rows;
    this.#named = scope.transaction ? undefined : findChangedKeys(prepared.parsed, planned);
  }

  page(cursor: StatementCursor | undefined): Promise<StatementPage> {
    return this.#page(cursor).finally(() => this.#scope.memory.release(this));
  }

  async #page(cursor: StatementCursor | undefined): Promise<StatementPage> {
    const { explain } = this.#prepared.parsed;
    if (explain === 'plan') return this.#explain();
    if (explain === 'analyze') {
      const detail = 'EXPLAIN ANALYZE runs a SELECT only; EXPLAIN shows the plan of a change';
      throw new HoldfastError('HF_QUERY_INVALID', { detail });
    }
    if (this.#scope.transaction === undefined) checkReadsLatest(this.#scope.request);
    const refusal = revisionRefusal(this.#scope.request);
    if (refusal !== undefined) throw refusal;
    this.#reader.id = cursor?.keyspaceId ?? this.#reader.id;
    return this.#change(cursor?.after);
  }

  async #explain(): Promise<StatementPage> {
    if (this.#source !== undefined) return this.#source.explain(this.#prepared);
    const steps = (await this.#planKeyWrite())?.success;
    if (steps === undefined) return explainPlan(this.#scope, this.#reader, this.#planned.plan);
    const plan = explainKeyWrite(steps.length, this.#named?.where);
    return { rows: [], plan, revision: await this.#reader.latestRevision() };
  }

  #planKeyWrite(): Promise<TransactionRequest | undefined> | undefined {
    const [scope, planned, named] = [this.#scope, this.#planned, this.#named];
    const isPossible = named !== undefined && takesKeyPlan(scope, planned, named, this.#rows);
    return isPossible ? buildKeyWrite(scope, planned, named) : undefined;
  }

  get #mustBeAtomic(): boolean {
    return this.#planned.mustBeAtomic === true || this.#scope.transaction !== undefined;
  }

  /** False when the request is for a batch, however few rows there are. */
  get #mayBeAtomic(): boolean {
    return this.#scope.request.cursor === undefined && this.#scope.request.atomic !== false;
  }

  /** Commits a whole change, or its batch that begins after this key. */
  async #change(after: Uint8Array | undefined): Promise<StatementPage> {
    if (this.#mustBeAtomic && !this.#mayBeAtomic) {
      const detail = 'the statement is one transaction: it takes no cursor, and atomic cannot be false';
      throw new HoldfastError('HF_BAD_REQUEST', { detail });
    }
    const byKey =
      this.#scope.transaction && (await changeNamedRows(this.#scope, this.#reader, this.#planned));
    if (byKey !== undefined) return byKey;
    const opened = this.#open(this.#scope);
    const { schemaError } = this.#prepared;
    if (schemaError !== undefined) {
      const earlier = await opened.attempt.abort();
      if (earlier === undefined) throw schemaError;
      return this.#toFirstResult(earlier);
    }
    const keyWrite = await this.#planKeyWrite();
    if (keyWrite !== undefined) {
      announceRepeatable(this.#scope.request, 0);
      const response = await opened.attempt.commit(keyWrite);
      if (response !== undefined) return this.#toFirstResult(response);
    }
    const select = (wanted: WantedRows): Promise<Selection> => this.#selectChanged(after, wanted);
    const first = await select({});
    const { batches, request } = this.#scope;
    const write = (): Promise<StatementPage> =>
      this.#write(this.#makeRepeatable(opened, first), first, select);
    const waits = this.#isBatch(first.through) && first.rows.length > 0;
    return waits ? batches.run(request.tenant, remainingMs(this.#scope), write) : write();
  }

  #isBatch(through: Selection['through'] | Intent['through']): boolean {
    return !this.#mustBeAtomic && (through !== undefined || !this.#mayBeAtomic);
  }

  #open(scope: RequestScope): OpenedRecord {
    const record = openRecord(scope, this.#rows, this.#prepared, this.#named?.greatest);
    return { scope, record, attempt: new FirstAttempt(scope, this.#reader, record) };
  }

  #toFirstResult(response: OpResult): StatementPage {
    return readFirstResult(this.#scope, this.#planned, this.#named, response);
  }

  async #write(
    opened: OpenedRecord,
    first: Selection,
    select: ChangingStatement['select'],
  ): Promise<StatementPage> {
    const { scope, record } = opened;
    const { keyspace, keys, writable = keys, onDenied } = this.#rows;
    const keyspaceId = this.#keyspaceId;
    const change = new AtomicChange({
      ...scope,
      attempts: record?.openAttempts(keyspaceId),
      mustBeAtomic: this.#mustBeAtomic,
      mayBeAtomic: this.#mayBeAtomic,
      keyspace,
      keyspaceId,
      readable: keys,
      permitWrite: (key) => {
        const isGranted = isAmong(key, writable);
        if (!isGranted) onDenied?.();
        return isGranted;
      },
      select,
    });
    const ended = await this.#endFirstAttempt(opened, change, first);
    if (ended !== undefined && ended !== 'conflict') return this.#toFirstResult(ended);
    const attempt = await change.plan(first, ended === 'conflict');
    const { intent, result: earlier } = (await record?.begin(keyspaceId, attempt.intent)) ?? {};
    if (earlier?.rows !== undefined) return { ...earlier, rows: earlier.rows };
    const [result, last] = await change.run(attempt, intent).catch((error: unknown) => {
      throw earlier === undefined ? error : asApplied(error, earlier.changes.changed);
    });
    const page = this.#isBatch(last.through) ? this.#toBatch(result, last) : result;
    if (earlier === undefined) await record?.complete(keyspaceId, page);
    return page;
  }

  /**
   * Commits the selected rows as the first attempt, which needs no intent, or else records that it has failed. That is possible if
   * the number of the steps is the whole result, so that a repetition needs nothing but the record.
   *
   * @returns the response if the statement has ended with it
   */
  async #endFirstAttempt(
    { record, attempt }: OpenedRecord,
    change: AtomicChange,
    selection: Selection,
  ): Promise<OpResult | 'conflict' | undefined> {
    if (record === undefined || (await record.checkKey(this.#keyspaceId))) return undefined;
    if (this.#named !== undefined) return attempt.abort();
    // No repetition of such a request can have committed a first attempt, so only a lookup needs its record.
    if (this.#mustBeAtomic || !this.#mayBeAtomic) return record.isPublic ? attempt.abort() : undefined;
    const { anchor } = record;
    const writes = selection.through === undefined ? await change.listWrites(selection) : undefined;
    if (writes === undefined || writes.some(({ key }) => compareBytes(key, anchor) >= 0))
      return attempt.abort();
    const { checks, ...steps } = toTransaction(writes);
    const response = await attempt.commit({
      ...steps,
      checks: [...checks, { key: anchor, condition: Condition.absent }],
    });
    return response ?? (attempt.hasFailed ? 'conflict' : attempt.abort());
  }

  /** Serves a caller that wants to repeat its request. Only a batch is worth the records of a generated key. */
  #makeRepeatable(opened: OpenedRecord, { through, revision }: Selection): OpenedRecord {
    const { request, random } = this.#scope;
    const needsKey =
      request.onRepeatable !== undefined && opened.record === undefined && this.#isBatch(through);
    const keyed =
      needsKey && random !== undefined
        ? this.#open({ ...this.#scope, request: { ...request, ...generateStatementKey(random) } })
        : opened;
    announceRepeatable(keyed.scope.request, revision);
    return keyed;
  }

  /** The cursor names the records of the next batch, so it depends only on the intent, which all repetitions share. */
  #toBatch(
    result: ChangeResult,
    { through, lastKey, pinned }: Intent,
  ): ChangeResult & Pick<StatementPage, 'cursor'> {
    const changes = { ...result.changes, atomic: false };
    if (changes.failed > 0) return { ...result, changes };
    const committed =
      lastKey === undefined ? changes : { ...changes, through: formatKey(fromBase64(lastKey)) };
    if (through === undefined) return { ...result, changes: committed };
    const next = {
      revision: 0,
      given: 0,
      after: fromBase64(through),
      ...pinned,
      keyspaceId: this.#keyspaceId,
    };
    return { ...result, changes: committed, cursor: encodeStatementCursor(this.#scope.request, next) };
  }

  /**
   * The rows for one transaction. Batches proceed in key order, also through an index, and no statement changes a key. So each batch
   * can read the latest state without meeting a row that an earlier one has changed.
   */
  async #selectChanged(after: Uint8Array | undefined, wanted: WantedRows): Promise<Selection> {
    const { request, clock, endsAtMs, memory, pacing } = this.#scope;
    const { through: bound, at } = wanted;
    const interval = bound && { start: EMPTY_BYTES, end: keySuccessor(bound) };
    const { keys } = restrictTo(interval, { ...this.#rows, keys: wanted.keys ?? this.#rows.keys });
    if (at !== undefined) await this.#planAt(at.pinned);
    const revision = at?.revision ?? request.revision ?? 0;
    const limit = this.#mustBeAtomic ? undefined : (wanted.rowsMax ?? request.rowsMax);
    const rowsMax = Math.min(limit ?? ATOMIC_ROWS_MAX, ATOMIC_ROWS_MAX);
    const isBatch = this.#isBatch(bound);
    // Only a further row tells whether a full page has all of them.
    const search = (share: number): Promise<SelectPage> =>
      this.#select(keys, {
        // A change must not take a weak default from its keyspace.
        consistency: Consistency.strong,
        endsAtMs: endsAtMs - (1 - share) * (endsAtMs - clock.monotonicMs()),
        readsMax: isBatch ? BATCH_READS_MAX : undefined,
      }).page(after && { revision, given: 0, after }, rowsMax + 1, revision);
    const searchInTime = async (): Promise<SelectPage> =>
      isBatch
        ? search(BATCH_SEARCH_SHARE).catch((error: unknown) => {
            if (!isLateError(error)) throw error;
            return search(1);
          })
        : this.#checkInTime(await search(ATOMIC_SEARCH_SHARE));
    const page = await searchInTime();
    const isCut = !this.#mustBeAtomic && page.rows.length > rowsMax;
    const results = isCut ? page.rows.slice(0, rowsMax) : page.rows;
    const chars = results.reduce((sum, { length }) => sum + length, 0);
    this.#reservedChars = Math.max(this.#reservedChars, chars);
    memory.resize(this, UPDATE_COPIES * this.#reservedChars, SMALL_UPDATE_BYTES);
    const end = isCut ? page.orders[rowsMax - 1] : page.position?.after;
    return {
      planned: this.#planned,
      pinned: this.#prepared.pinned,
      revision: page.revision,
      rows: await readFoundRows(this.#planned, results, pacing),
      orders: page.orders,
      // A search in an index can stop beyond the interval.
      through: end === undefined || (bound !== undefined && compareBytes(end, bound) > 0) ? bound : end,
    };
  }

  /** Whether a statement is atomic must not depend on time or load. @throws HoldfastError `HF_DEADLINE_EXCEEDED` */
  #checkInTime(page: SelectPage): SelectPage {
    if (page.isLate !== true) return page;
    const optOut = this.#mustBeAtomic ? '' : ', or set atomic to false (--no-atomic) to search in batches';
    const detail = `the statement has not found all its rows in time, so this request has changed none: use an index or a longer deadline${optOut}`;
    // A retry in the rest of this deadline could only replace this error by one without advice.
    const retryAfterMs = Math.max(1, Math.ceil(this.#scope.endsAtMs - this.#scope.clock.monotonicMs()));
    throw new HoldfastError('HF_DEADLINE_EXCEEDED', { detail, outcome: 'not_applied', retryAfterMs });
  }

  async #planAt(pinned: PinnedBindings): Promise<void> {
    if (JSON.stringify(pinned) === JSON.stringify(this.#prepared.pinned)) return;
    const { pacing } = this.#scope;
    this.#prepared = await bindPinned(this.#prepared, pinned, pacing);
    this.#planned = planPrepared(this.#prepared, pacing);
  }

  #select(keys: readonly KeyInterval[] | undefined, options: SelectOptions): Pick<SelectRun, 'page'> {
    const source = this.#source;
    if (source !== undefined) {
      return {
        page: async (cursor, rowsMax, wanted) => {
          const { planned, revision } = await source.load(this.#prepared, wanted);
          this.#planned = planned;
          return this.#reader.select({ plan: planned.plan, keys }, options).page(cursor, rowsMax, revision);
        },
      };
    }
    return this.#reader.select({ plan: this.#planned.plan, keys }, options);
  }

  /** The id of the keyspace that the statement reads; 0 until the first response. */
  get #keyspaceId(): number {
    return this.#reader.id;
  }
}

/** Undefined without an idempotency key. */
export function openRecord(
  scope: RequestScope,
  rows: GrantedRows,
  { granted }: ParsedRequest,
  named?: Uint8Array,
): StatementRecord | undefined {
  const [, ...sources] = granted.values();
  const { transport, request } = scope;
  return (
    request.idempotencyKey &&
    new StatementRecord(transport, request, request.idempotencyKey, [rows, ...sources], named, () =>
      remainingMs(scope),
    )
  );
}
