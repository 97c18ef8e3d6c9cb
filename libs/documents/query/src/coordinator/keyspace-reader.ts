import type { Pacing, Row } from '@holdfast/expression';
import {
  base64Url,
  type Clock,
  copyBytes,
  decodeUtf8,
  EMPTY_BYTES,
  type KeyInterval,
  keyText,
  pureKernels,
  type Revision,
  utf8,
} from '@holdfast/io';
import { asIs, execute, type OpResult, type Transport } from '@holdfast/transport';
import { Consistency, hasCode, HoldfastError, KEY_BYTES_MAX, OpKind } from '@holdfast/wire';
import type { PinnedBindings } from '../bind/bindings.ts';
import type { SchemaCatalog } from '../bind/schema-catalog.ts';
import type { UniqueIndexes } from '../change/conflict-target.ts';
import type { GroupMemory } from '../execute/group-memory.ts';
import { encodeQueryRequest, type QueryRequest, type SentStatement } from '../message/query-request.ts';
import { explainGlobalIndex, explainGlobalPlan, type PlanStep } from '../plan/explain.ts';
import type { SelectPlan } from '../plan/select-plan.ts';
import type { Candidates, GlobalLookup } from './global-lookup.ts';
import type { Pause } from './group-checkpoint.ts';
import type { NextBatches } from './next-batches.ts';
import { type ReadMeter, REQUEST_READS } from './read-meter.ts';
import type { PageResources, SelectPage } from './result-page.ts';
import { type ReadAt, SelectRun, spanOfResult } from './select-page.ts';
import type { PagedResult, SortedRuns } from './sorted-runs.ts';
import { type ResultPosition, stringifyWithBytes } from './statement-cursor.ts';
import { choosePageRows, type GrantedRows, type StatementPage, type StatementRequest } from './statement.ts';
import type { TransactionView } from './transaction-view.ts';
import type { ReadAhead } from '../execute/run-sorter.ts';

/** The request for one page of a statement, and what it runs on. */
export interface RequestScope {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly pacing: Pacing;
  readonly reads: ReadMeter;
  readonly memory: GroupMemory;
  readonly nextBatches: NextBatches;
  /** `general` turns off prepared statements and key plans, so that tests can compare their results. */
  readonly plans: 'best' | 'general';
  readonly schemas?: SchemaCatalog | undefined;
  readonly uniqueIndexes?: UniqueIndexes | undefined;
  readonly lookup?: GlobalLookup | undefined;
  /** Undefined inside a transaction, whose rows can change between two pages. */
  readonly runs?: SortedRuns | undefined;
  readonly transaction?: TransactionView | undefined;
  readonly request: StatementRequest;
  /** The deadline, on the monotonic clock. */
  readonly endsAtMs: number;
  readonly isAbandoned?: StatementRequest['isAbandoned'];
  readonly warn: PageResources['warn'];
}

export interface SelectOptions {
  /** Default: that of the request. */
  readonly consistency?: Consistency | undefined;
  /** The pages include the plans and costs of the ranges. */
  readonly isAnalyzed?: boolean;
  readonly pause?: Pause | undefined;
  readonly ahead?: ReadAhead | undefined;
  readonly readsMax?: PageResources['readsMax'];
  /** Default: that of the request. */
  readonly endsAtMs?: number;
}

/** At least one millisecond, also after the deadline. */
export function remainingMs({
  clock,
  endsAtMs,
  isAbandoned,
}: Pick<RequestScope, 'clock' | 'endsAtMs' | 'isAbandoned'>): number {
  return isAbandoned?.() === true ? 1 : Math.max(1, endsAtMs - clock.monotonicMs());
}

/** @throws HoldfastError `HF_DEADLINE_EXCEEDED` */
export function checkDeadline({ clock, endsAtMs }: Pick<RequestScope, 'clock' | 'endsAtMs'>): void {
  if (endsAtMs <= clock.monotonicMs()) throw new HoldfastError('HF_DEADLINE_EXCEEDED');
}

export function toPageResources(
  scope: RequestScope,
  pause: Pause | undefined,
  ahead?: ReadAhead,
): PageResources {
  return {
    ahead,
    pacing: scope.pacing,
    memory: scope.memory,
    isLate: () => remainingMs(scope) <= 1,
    pause,
    warn: scope.warn,
  };
}

/**
 * An aggregate pauses after half of the time of its request. The rest is for the pages that the ranges are reading, and for the
 * response. It never pauses inside a transaction.
 *
 * @param granted the rows of each keyspace of the statement
 */
export function createPause(scope: RequestScope, granted: readonly GrantedRows[]): Pause | undefined {
  if (scope.transaction !== undefined) return undefined;
  const { deadlineMs = scope.transport.deadlineMs } = scope.request;
  let digest: string | undefined;
  return {
    isDue: () => remainingMs(scope) <= deadlineMs / 2,
    rights: () =>
      (digest ??= base64Url(pureKernels.sha256(utf8(stringifyWithBytes(granted.map(({ keys }) => keys)))))),
  };
}

/**
 * A page of a SELECT, from a run that an earlier page has left if there is one.
 *
 * @param readers of all keyspaces of the statement
 */
export function readResultPage(
  scope: RequestScope,
  result: Pick<PagedResult, 'read'> & {
    readonly plan: SelectPlan;
    readonly pinned: PinnedBindings;
    readonly isAnalyzed: boolean;
  },
  readers: readonly KeyspaceReader[],
  cursor: ResultPosition | undefined,
): Promise<SelectPage> {
  const { runs, request } = scope;
  const rowsMax = choosePageRows(request);
  const fitsOnePage = cursor === undefined && (result.plan.limit ?? Number.POSITIVE_INFINITY) <= rowsMax;
  if (runs === undefined || result.isAnalyzed || fitsOnePage) return result.read(cursor, rowsMax);
  const paged: PagedResult = {
    ...result,
    tenant: request.tenant,
    remainingMs: remainingMs(scope),
    identify: () => [
      request.text,
      request.parameters,
      JSON.stringify(result.pinned),
      stringifyWithBytes(readers.map(({ id, rows }) => [id, rows.keys])),
    ],
    confirm: (revision) => Promise.all(readers.map((reader) => reader.confirm(revision))),
  };
  return runs.page(paged, cursor, rowsMax);
}

/** The result of EXPLAIN for a query to the ranges of one keyspace. */
export async function explainPlan(
  { request }: RequestScope,
  reader: KeyspaceReader,
  plan: SelectPlan,
): Promise<StatementPage> {
  const statement = [{ plan, keys: reader.rows.keys }, request.revision ?? 0] as const;
  return {
    rows: [],
    ...((await reader.explainLookup(...statement)) ?? (await reader.explain(...statement))),
  };
}

/** Sends the queries of one request to the ranges of one keyspace. */
export class KeyspaceReader {
  /** The id of the keyspace; 0 until it is known. A later keyspace with the same name is not read. */
  id: number;
  readonly rows: GrantedRows;
  readonly #scope: RequestScope;

  constructor(scope: RequestScope, rows: GrantedRows) {
    this.#scope = scope;
    this.id = rows.keyspaceId ?? 0;
    this.rows = scope.transaction?.restrict(rows) ?? rows;
  }

  select(statement: SentStatement, options: SelectOptions): Pick<SelectRun, 'page'> {
    const { transport, request } = this.#scope;
    const { plan } = statement;
    const {
      consistency = request.consistency,
      isAnalyzed = false,
      pause,
      endsAtMs = this.#scope.endsAtMs,
    } = options;
    const scope = { ...this.#scope, endsAtMs };
    const context = {
      transport,
      statement,
      tenant: request.tenant,
      reads: this.#scope.reads,
      keyspace: this.rows.keyspace,
      explain: isAnalyzed,
      transaction: this.#scope.transaction?.open(statement, this),
      firstPages: new Map<number, Uint8Array>(),
      onResponse: (result: OpResult): void => this.#checkKeyspace(result),
    };
    const readAt: ReadAt = (revision) => ({ ...this.#readAt(revision, scope), consistency });
    const resources = { ...toPageResources(scope, pause, options.ahead), readsMax: options.readsMax };
    const whole = new SelectRun(context, readAt, plan, resources);
    return {
      page: async (cursor, rowsMax, revision) => {
        const at = cursor?.revision ?? revision;
        const found =
          cursor?.progress === undefined && (await this.#lookUp(statement, readAt, at, isAnalyzed));
        if (!found) return whole.page(cursor, rowsMax, revision);
        const { keys, keyspaceId, index } = found;
        this.#scope.reads.charge(keys.length);
        const narrow = {
          ...context,
          statement: { ...statement, keys },
          firstPages: new Map<number, Uint8Array>(),
        };
        // The positions of a paused aggregate would be valid for these keys only.
        const run = new SelectRun(
          narrow,
          (of) => ({ ...readAt(of), keyspaceId }),
          plan,
          toPageResources(scope, undefined, options.ahead),
        );
        try {
          const page = await run.page(
            cursor && { ...cursor, revision: found.revision },
            rowsMax,
            found.revision,
          );
          const step = page.plan && {
            ...page.plan,
            from: [explainGlobalIndex(index, keys.length), ...(page.plan.from ?? [])],
          };
          return { ...page, reads: page.reads + keys.length, plan: step };
        } catch (error) {
          // Another keyspace has got the name since.
          if (!hasCode(error, 'HF_KEYSPACE_NOT_FOUND') && !hasCode(error, 'HF_COMPACTED')) throw error;
          return whole.page(cursor, rowsMax, revision);
        }
      },
    };
  }

  /** The plan of a statement that finds its rows by a global or unique index; otherwise undefined. */
  async explainLookup(
    statement: SentStatement,
    at: number,
  ): Promise<{ readonly plan: PlanStep; readonly revision: Revision } | undefined> {
    const found = await this.#lookUp(statement, (revision) => this.#readAt(revision, this.#scope), at, true);
    return found && { revision: found.revision, plan: explainGlobalPlan(statement.plan, found.index) };
  }

  #lookUp(
    { plan, keys }: SentStatement,
    readAt: ReadAt,
    at: number,
    isExplained: boolean,
  ): Promise<Candidates | undefined> | undefined {
    // Other levels read each range at a replica that can lag behind the index.
    if ((readAt(at).consistency ?? Consistency.strong) !== Consistency.strong) return undefined;
    return this.#scope.lookup?.find({ keyspace: this.rows.keyspace, plan, keys, readAt }, at, isExplained);
  }

  /** The plan of each range that can have matching rows. @param at a revision; 0 = the latest one */
  async explain(
    statement: SentStatement,
    at: number,
    rangesMax: number = Number.POSITIVE_INFINITY,
  ): Promise<{ readonly plan: PlanStep; readonly revision: Revision }> {
    const from: PlanStep[] = [];
    let revision = at as Revision;
    const { start, end } = spanOfResult(statement.plan, statement.keys);
    for (let key: Uint8Array | undefined = start; key !== undefined && from.length < rangesMax;) {
      const result: OpResult = await this.#ask({ kind: 'plan', ...statement }, { start: key, end }, revision);
      ({ revision } = result);
      this.#scope.reads.charge(REQUEST_READS);
      from.push({
        step: `range ${from.length + 1}`,
        from: [JSON.parse(decodeUtf8(result.value) ?? '{}') as PlanStep],
      });
      key = result.resumeKey === undefined ? undefined : copyBytes(result.resumeKey);
    }
    return { revision, plan: { step: 'merge', from } };
  }

  /**
   * The rows of some keys at one snapshot, as a query would read them.
   *
   * Each leader chooses a snapshot that includes all writes that it has acknowledged. A value is the same from its own revision up to
   * its snapshot, so the earliest snapshot usually serves all keys. Otherwise the latest one does, at which the others are read again.
   *
   * @param at 0 = the latest revision
   */
  async getRows(
    keys: readonly Uint8Array[],
    at: number,
  ): Promise<{ readonly rows: readonly (Row | undefined)[]; readonly revision: Revision }> {
    if (keys.length === 0) return { rows: [], revision: at as Revision };
    const first =
      keys.length === 1
        ? [await this.#get(keys[0], at)]
        : await Promise.all(keys.map((key) => this.#get(key, at)));
    const snapshots = first.map(({ snapshot }) => snapshot as Revision);
    const earliest = Math.min(...snapshots);
    const isServed = first.every(
      ({ found, revision }, i) => snapshots[i] === earliest || (found && revision <= earliest),
    );
    const revision = (isServed ? earliest : Math.max(...snapshots)) as Revision;
    const results = isServed
      ? first
      : await Promise.all(
          first.map(async (result, i) => (snapshots[i] === revision ? result : this.#get(keys[i], revision))),
        );
    return {
      rows: results.map((result, i) => (result.found ? toRow(keys[i], result) : undefined)),
      revision,
    };
  }

  #get(key: Uint8Array, revision: number): Promise<OpResult> {
    const { keyspace } = this.rows;
    const operation = {
      kind: OpKind.get,
      keyspace,
      key,
      pinned: true,
      ...this.#readAt(revision, this.#scope),
    };
    // A transaction must not take a weak default from its keyspace.
    if (this.#scope.transaction !== undefined) operation.consistency = Consistency.strong;
    const check = (result: OpResult): OpResult => {
      if (result.found) this.#scope.reads.charge(1);
      this.#checkKeyspace(result);
      return result;
    };
    return execute(this.#scope.transport, operation, check, undefined);
  }

  /** The revision at which a query over the whole keyspace would read now. */
  async latestRevision(): Promise<Revision> {
    return (await this.#ask({ kind: 'probe' }, { start: EMPTY_BYTES, end: EMPTY_BYTES }, 0)).revision;
  }

  /** @throws HoldfastError if the keyspace cannot be read at this revision */
  async confirm(revision: number): Promise<void> {
    await this.#ask(
      { kind: 'probe' },
      { start: this.rows.keys?.at(0)?.start.subarray(0, KEY_BYTES_MAX) ?? EMPTY_BYTES, end: EMPTY_BYTES },
      revision,
    );
  }

  async #ask(request: QueryRequest, { start, end }: KeyInterval, revision: number): Promise<OpResult> {
    const value = encodeQueryRequest(request);
    const operation = { kind: OpKind.query, keyspace: this.rows.keyspace, key: start, endKey: end, value };
    const result = await execute(
      this.#scope.transport,
      { ...operation, ...this.#readAt(revision, this.#scope) },
      asIs,
      undefined,
    );
    this.#checkKeyspace(result);
    return result;
  }

  #checkKeyspace({ keyspaceId = 0 }: OpResult): void {
    this.id ||= keyspaceId;
    if (keyspaceId !== this.id) throw new HoldfastError('HF_KEYSPACE_NOT_FOUND');
  }

  #readAt(
    revision: number,
    scope: RequestScope,
  ): ReturnType<ReadAt> & Pick<StatementRequest, 'repeatedSince'> {
    const { consistency, maxStalenessMs, minRevision, tenant, repeatedSince } = scope.request;
    return {
      repeatedSince,
      keyspaceId: this.id,
      consistency,
      ...(revision === 0 ? { maxStalenessMs, minRevision, pinned: true } : { revision }),
      deadlineMs: remainingMs(scope),
      tenant,
    };
  }
}

function toRow(key: Uint8Array, { revision, contentType, expiresAtMs, lease, value }: OpResult): Row {
  return {
    key,
    revision,
    contentType: keyText(contentType),
    expiresAtMs,
    lease,
    bytes: value,
    start: 0,
    end: value.length,
    epoch: 0,
  };
}
