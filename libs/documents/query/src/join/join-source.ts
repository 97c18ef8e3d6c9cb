import { compareOrders, type Test, type Write } from '@holdfast/expression';
import { EMPTY_BYTES } from '@holdfast/io';
import type { Partition, PartitionPage, PartitionRequest } from '../execute/gather.ts';
import { Groups } from '../execute/groups.ts';
import { OrderKeys } from '../execute/order-keys.ts';
import { compileColumns, objectText } from '../execute/compiled-select.ts';
import { isInKeyOrder } from '../execute/page.ts';
import { RESULT_CHARS_ENOUGH } from '../execute/result-size.ts';
import { RowGrouper } from '../execute/row-grouper.ts';
import { type ResultRow, sizeOfRow } from '../execute/top-rows.ts';
import type { JoinPlan } from '../plan/join-plan.ts';
import {
  decodePosition,
  encodePosition,
  extendRow,
  type JoinedRow,
  JoinedView,
  type JoinPosition,
  type Origin,
} from './joined-row.ts';
import { JOIN_BATCH_ROWS_MAX, type JoinContext, TableJoin } from './table-join.ts';

/** Steps to number a joined row, also if an earlier page has returned it. */
const SKIP_STEPS = 30;

/** Rows of the first table. */
export interface FirstRows {
  readonly rows: readonly string[];
  /** The order key of each row. */
  readonly orders: readonly Uint8Array[];
  /** The order key up to which the table has been read, if it has further pages. */
  readonly readTo: Uint8Array | undefined;
}

export interface JoinSourceContext extends JoinContext {
  /** The first table after an order key. */
  scan(after: Uint8Array | undefined): AsyncIterable<FirstRows>;
  /** Sees each request, like `PartitionObserver.onRequest`. */
  onRequest(request: PartitionRequest): void;
}

/** A joined row, or none if there is only progress, and the position after it. */
type Found = readonly [position: JoinPosition, row?: JoinedRow];

interface Result {
  readonly where: Test | undefined;
  readonly orderKeys: OrderKeys;
  readonly columns: readonly (readonly [name: string, write: Write])[];
  readonly grouper: RowGrouper | undefined;
}

/** The joined rows of a statement as one partition. The position of a row takes the part of its key. Call {@link close} at the end. */
export class JoinSource implements Partition {
  readonly #plan: JoinPlan;
  readonly #context: JoinSourceContext;
  readonly #joins: readonly TableJoin[];
  readonly #view: JoinedView<Result>;
  #batches: AsyncGenerator<readonly Found[], void, undefined> | undefined;
  /** What earlier pages have left of a batch. */
  #unread: readonly Found[] = [];

  constructor(plan: JoinPlan, context: JoinSourceContext) {
    const { steps, result } = plan;
    this.#plan = plan;
    this.#context = context;
    this.#joins = steps.slice(1).map((step, i) => new TableJoin(step, i + 1, context));
    this.#view = new JoinedView(context.pacing, (compiler, fields) => ({
      where: result.where && compiler.test(result.where),
      orderKeys: new OrderKeys(compiler, result.kind === 'rows' ? result.orderBy : []),
      columns: result.kind === 'rows' ? compileColumns(result.items, fields) : [],
      grouper: result.kind === 'groups' ? new RowGrouper(result, fields) : undefined,
    }));
  }

  /** The results of at most one batch. After the first page, it continues where the previous one has ended. */
  async page(request: PartitionRequest): Promise<PartitionPage> {
    const { pacing } = this.#context;
    const { result } = this.#plan;
    const isSorted = isInKeyOrder(result);
    this.#context.onRequest(request);
    this.#batches ??= this.#find(
      decodePosition(request.resume?.position.key ?? (isSorted ? request.after : undefined)),
    );
    const batch = this.#unread.length > 0 ? this.#unread : (await this.#batches.next()).value;
    if (batch === undefined) return { rows: [], groups: [], isSorted, resume: undefined };
    const rows: ResultRow[] = [];
    const groups = new Groups(result.kind === 'groups' ? result.aggregates : [], this.#view.view.budget);
    let read = 0;
    for (let chars = 0; read < batch.length && chars + groups.bytes < RESULT_CHARS_ENOUGH; read++) {
      if (pacing.isOver) await pacing.wait();
      const row = this.#evaluate(batch[read], groups, request.after);
      if (row === undefined) continue;
      rows.push(row);
      chars += sizeOfRow(row);
    }
    this.#unread = batch.slice(read);
    const position = { branch: 0, key: encodePosition(batch[read - 1][0]) };
    return {
      rows,
      groups: groups.parts(),
      isSorted,
      isLossless: !isSorted,
      resume: { access: undefined, position },
    };
  }

  close(): void {
    for (const join of this.#joins) join.release();
  }

  /** Adds a row to its group, or returns its result. */
  #evaluate([position, row]: Found, groups: Groups, after: Uint8Array | undefined): ResultRow | undefined {
    if (row === undefined) return undefined;
    const { where, orderKeys, columns, grouper } = this.#view.compiled;
    const key = encodePosition({ ...position, after: EMPTY_BYTES });
    return this.#view.evaluate(
      row,
      (view) => {
        if (where !== undefined && where(view) !== true) return undefined;
        grouper?.add(view, groups);
        if (grouper !== undefined) return undefined;
        if (isInKeyOrder(this.#plan.result))
          return { order: encodePosition(position), text: objectText(columns, view) };
        const order = orderKeys.of(view).slice();
        return after !== undefined && compareOrders(order, after) <= 0
          ? undefined
          : { order, text: objectText(columns, view) };
      },
      key,
    );
  }

  /** Yields the joined rows after a position, in batches that are not empty. */
  async *#find(from: JoinPosition): AsyncGenerator<readonly Found[], void, undefined> {
    let last: JoinPosition = { ...from, rows: 0 };
    for await (const { rows, next } of this.#firstRows(from)) {
      for await (const batch of this.#join(rows, 0)) {
        const found: Found[] = [];
        for (const row of batch) {
          last = { ...row.origin, rows: row.origin.number === last.number ? last.rows + 1 : 1 };
          if (last.number > from.number || last.rows > from.rows) found.push([last, row]);
        }
        const { pacing } = this.#context;
        pacing.charge(SKIP_STEPS * batch.length);
        if (found.length > 0) yield found;
        else if (pacing.isOver) await pacing.wait();
      }
      if (next.number > from.number || from.rows === 0) yield [[{ ...next, rows: 0 }]];
    }
  }

  /** Yields batches of the first table, each with the origin of the row after it. */
  async *#firstRows(
    from: Origin,
  ): AsyncGenerator<{ readonly rows: readonly JoinedRow[]; readonly next: Origin }> {
    let next: Origin = { number: from.number, after: from.after };
    const first = this.#plan.steps.at(0);
    if (first === undefined) {
      if (from.number === 0) yield { rows: [{ origin: next, members: '' }], next: { ...next, number: 1 } };
      return;
    }
    for await (const page of this.#context.scan(from.after.length === 0 ? undefined : from.after)) {
      let rows: JoinedRow[] = [];
      for (const [i, json] of page.rows.entries()) {
        rows.push(extendRow({ origin: next, members: '' }, first.name, json));
        next = { number: next.number + 1, after: page.orders[i] };
        if (rows.length < JOIN_BATCH_ROWS_MAX) continue;
        yield { rows, next };
        rows = [];
      }
      next = { ...next, after: page.readTo ?? next.after };
      yield { rows, next };
    }
  }

  async *#join(
    rows: readonly JoinedRow[],
    depth: number,
  ): AsyncGenerator<readonly JoinedRow[], void, undefined> {
    if (depth === this.#joins.length) yield rows;
    else for await (const batch of this.#joins[depth].join(rows)) yield* this.#join(batch, depth + 1);
  }
}
