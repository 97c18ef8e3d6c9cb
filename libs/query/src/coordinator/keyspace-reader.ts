import {
  base64Url,
  type Clock,
  copyBytes,
  decodeUtf8,
  EMPTY_BYTES,
  type KeyInterval,
  pureKernels,
  type Revision,
  utf8,
} from '@holdfast/io';
import { asIs, execute, type OpResult, type Transport } from '@holdfast/transport';
import { type Consistency, HoldfastError, OpKind } from '@holdfast/wire';
import type { GroupMemory } from '../execute/group-memory.ts';
import type { Pacing } from '../execute/pacer.ts';
import { encodeQueryRequest, type QueryRequest, type SentStatement } from '../message/query-request.ts';
import type { PlanStep } from '../plan/explain.ts';
import type { SelectPlan } from '../plan/select-plan.ts';
import type { Pause } from './group-checkpoint.ts';
import type { PageResources } from './result-page.ts';
import { type ReadAt, SelectRun, spanOfResult } from './select-page.ts';
import { stringifyWithBytes } from './statement-cursor.ts';
import type { GrantedRows, StatementRequest } from './statement.ts';

/** The request for one page of a statement, and what it runs on. */
export interface RequestScope {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly pacing: Pacing;
  readonly memory: GroupMemory;
  readonly request: StatementRequest;
  /** The deadline, on the monotonic clock. */
  readonly endsAtMs: number;
  readonly warn: PageResources['warn'];
}

export interface SelectOptions {
  /** Default: that of the request. */
  readonly consistency?: Consistency | undefined;
  /** The pages include the plans and costs of the ranges. */
  readonly isAnalyzed?: boolean;
  readonly pause?: Pause | undefined;
  /** Default: that of the request. */
  readonly endsAtMs?: number;
}

/** At least one millisecond, also after the deadline. */
export function remainingMs({ clock, endsAtMs }: Pick<RequestScope, 'clock' | 'endsAtMs'>): number {
  return Math.max(1, endsAtMs - clock.monotonicMs());
}

export function toPageResources(scope: RequestScope, pause: Pause | undefined): PageResources {
  return {
    pacing: scope.pacing,
    memory: scope.memory,
    isLate: () => remainingMs(scope) <= 1,
    pause,
    warn: scope.warn,
  };
}

/**
 * An aggregate pauses after half of the time of its request. The rest is for the pages that the ranges are reading, and for the
 * response.
 *
 * @param granted the rows of each keyspace of the statement
 */
export function createPause(scope: RequestScope, granted: readonly GrantedRows[]): Pause {
  const { deadlineMs = scope.transport.deadlineMs } = scope.request;
  let digest: string | undefined;
  return {
    isDue: () => remainingMs(scope) <= deadlineMs / 2,
    rights: () =>
      (digest ??= base64Url(pureKernels.sha256(utf8(stringifyWithBytes(granted.map(({ keys }) => keys)))))),
  };
}

/** Sends the queries of one request to the ranges of one keyspace. */
export class KeyspaceReader {
  /** The id of the keyspace; 0 until the first response. A later keyspace with the same name is not read. */
  id = 0;
  readonly rows: GrantedRows;
  readonly #scope: RequestScope;

  constructor(scope: RequestScope, rows: GrantedRows) {
    this.#scope = scope;
    this.rows = rows;
  }

  select(statement: SentStatement, plan: SelectPlan, options: SelectOptions): SelectRun {
    const { transport, request } = this.#scope;
    const {
      consistency = request.consistency,
      isAnalyzed = false,
      pause,
      endsAtMs = this.#scope.endsAtMs,
    } = options;
    const scope = { ...this.#scope, endsAtMs };
    const asking = {
      transport,
      statement,
      keyspace: this.rows.keyspace,
      explain: isAnalyzed,
      firstPages: new Map<number, Uint8Array>(),
      answered: (result: OpResult): void => this.#answered(result),
    };
    const readAt: ReadAt = (revision) => ({ ...this.#readAt(revision, scope), consistency });
    return new SelectRun(asking, readAt, plan, toPageResources(scope, pause));
  }

  /** The plan of each range that can have matching rows. @param at a revision; 0 = the latest one */
  async explain(
    statement: SentStatement,
    plan: SelectPlan,
    at: number,
    rangesMax: number = Number.POSITIVE_INFINITY,
  ): Promise<{ readonly plan: PlanStep; readonly revision: Revision }> {
    const from: PlanStep[] = [];
    let revision = at as Revision;
    const { start, end } = spanOfResult(plan, statement.keys);
    for (let key: Uint8Array | undefined = start; key !== undefined && from.length < rangesMax;) {
      const result: OpResult = await this.#ask({ kind: 'plan', ...statement }, { start: key, end }, revision);
      ({ revision } = result);
      from.push({
        step: `range ${from.length + 1}`,
        from: [JSON.parse(decodeUtf8(result.value) ?? '{}') as PlanStep],
      });
      key = result.resumeKey === undefined ? undefined : copyBytes(result.resumeKey);
    }
    return { revision, plan: { step: 'merge', from } };
  }

  /** The revision at which a query over the whole keyspace would read now. */
  async latestRevision(): Promise<Revision> {
    return (await this.#ask({ kind: 'probe' }, { start: EMPTY_BYTES, end: EMPTY_BYTES }, 0)).revision;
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
    this.#answered(result);
    return result;
  }

  #answered({ keyspaceId = 0 }: OpResult): void {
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
