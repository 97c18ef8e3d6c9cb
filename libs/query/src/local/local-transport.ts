import {
  type Clock,
  compareBytes,
  EMPTY_BYTES,
  equalBytes,
  type KeyInterval,
  type KeyspaceId,
  keySuccessor,
  type RangeId,
  utf8,
} from '@holdfast/io';
import type { Operation, OpResult, OpSink, RangePart, Transport } from '@holdfast/transport';
import { HoldfastError, OpKind } from '@holdfast/wire';
import type { Row } from '../evaluate/row-view.ts';
import { SelectRunner } from '../execute/page.ts';
import { Pacer } from '../execute/pacer.ts';
import type { RowCursor, Source } from '../execute/source.ts';
import { encodePageAnswer } from '../message/page-response.ts';
import { decodeQueryRequest, parseBindings } from '../message/query-request.ts';
import { explainPlan } from '../plan/explain.ts';
import type { PlanningContext } from '../plan/path-types.ts';
import { planStatement } from '../plan/plan-statement.ts';
import { UNKNOWN } from '../plan/statistics.ts';

/** Rows that the caller reads for a statement, such as those of a transaction. */
export interface LocalRows {
  get(keyspace: string, key: Uint8Array): Promise<Row | undefined>;
  /** In key order. The end is never empty, and both bounds can be longer than a key. */
  scan(keyspace: string, interval: KeyInterval): AsyncIterable<Row>;
  /** The revision that the rows read so far show; 0 if there is none yet. */
  revision(): Promise<number>;
}

const NO_INDEXES: PlanningContext = { rows: UNKNOWN, indexes: [] };

/**
 * A transport for a `QueryCoordinator` that executes the requests for ranges in this process. Each keyspace appears as one
 * range without indexes. It takes no other operations.
 *
 * @param deadlineMs the default for a page of a statement
 */
export function createLocalTransport(rows: LocalRows, clock: Clock, deadlineMs: number): Transport {
  const pacer = Pacer.on(clock);
  const unsupported = (): never => {
    throw new HoldfastError('HF_UNSUPPORTED', { detail: 'this statement cannot run inside a transaction' });
  };
  // The coordinator reads nothing else from the result of a query.
  const respond = async (value: Uint8Array): Promise<OpResult> =>
    ({ value, revision: await rows.revision() }) as OpResult;
  const answer = async (operation: Operation): Promise<OpResult> => {
    const { kind, keyspace, key, endKey = EMPTY_BYTES, value = EMPTY_BYTES } = operation;
    const request = kind === OpKind.query ? decodeQueryRequest(value) : undefined;
    if (request?.kind === 'probe') return respond(EMPTY_BYTES);
    if (request === undefined || request.kind === 'pages' || typeof keyspace !== 'string')
      return unsupported();
    const { plan } = planStatement(request.text, parseBindings(request));
    const runner = new SelectRunner(plan, request.keys);
    if (request.kind === 'plan') {
      if (plan.lookup !== undefined) {
        const detail = 'inside a transaction, a statement uses no index, and can join only by key';
        throw new HoldfastError('HF_QUERY_INVALID', { detail });
      }
      return respond(utf8(JSON.stringify(explainPlan(plan, runner.access(NO_INDEXES), false))));
    }
    const endsAtMs = clock.monotonicMs() + (operation.deadlineMs ?? deadlineMs);
    const pause = async (): Promise<void> => {
      if (pacer.isOver) await pacer.wait();
      if (clock.monotonicMs() >= endsAtMs) throw new HoldfastError('HF_DEADLINE_EXCEEDED');
    };
    const source: Source = {
      rows: (start, end, reverse) =>
        createCursor(readRows(rows, keyspace, clip({ start, end }, key, endKey), reverse), pause),
      row: (wanted) => rows.get(keyspace, wanted),
      entries: unsupported,
      charge: (steps) => pacer.charge(steps),
    };
    const { work, ...page } = await runner.run(source, NO_INDEXES, {
      ...request,
      readsMax: Number.POSITIVE_INFINITY,
      readBytesMax: Number.POSITIVE_INFINITY,
    });
    const cost = { entries: 0, rows: work.rows, bytes: work.bytes, ms: 0 };
    const explained = request.explain ? explainPlan(plan, work.access, false) : undefined;
    return respond(encodePageAnswer({ ...page, cost, plan: explained }));
  };
  return {
    clock,
    deadlineMs,
    pendingOps: 0,
    lastError: undefined,
    topology: undefined,
    submit(operation: Operation, sink: OpSink, tag: number): undefined {
      answer(operation).then(
        (result) => sink.done(result, tag),
        // The coordinator converts the errors of the query library itself.
        (error: unknown) => sink.failed(error as HoldfastError, tag),
      );
    },
    parts: (_, start, end): readonly RangePart[] => [
      { start, end, range: 0 as RangeId, keyspaceId: 0 as KeyspaceId, generation: 0, leader: 0 },
    ],
    whenReady: unsupported,
    connectAll: unsupported,
    cancel: unsupported,
    watch: unsupported,
    close: unsupported,
  };
}

/** @param last empty = no bound */
function clip({ start, end }: KeyInterval, first: Uint8Array, last: Uint8Array): KeyInterval {
  return {
    start: compareBytes(start, first) < 0 ? first : start,
    end: last.length > 0 && compareBytes(last, end) < 0 ? last : end,
  };
}

async function* readRows(
  rows: LocalRows,
  keyspace: string,
  interval: KeyInterval,
  reverse: boolean,
): AsyncGenerator<Row, void, undefined> {
  const { start, end } = interval;
  if (compareBytes(start, end) >= 0) return;
  if (equalBytes(end, keySuccessor(start))) {
    const row = await rows.get(keyspace, start);
    if (row !== undefined) yield row;
  } else if (reverse) {
    const all: Row[] = [];
    for await (const row of rows.scan(keyspace, interval)) all.push(row);
    yield* all.reverse();
  } else {
    yield* rows.scan(keyspace, interval);
  }
}

function createCursor(rows: AsyncGenerator<Row, void, undefined>, pause: () => Promise<void>): RowCursor {
  let current: Row | undefined;
  return {
    get row() {
      return current as Row;
    },
    next: () => false,
    async load() {
      await pause();
      const { done, value } = await rows.next();
      current = value ?? undefined;
      return done !== true;
    },
    close: () => void rows.return().catch(() => undefined),
  };
}
