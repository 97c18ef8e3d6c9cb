import { compareOrders, type Pacing, type Row } from '@holdfast/expression';
import { type KeyInterval, pureKernels } from '@holdfast/io';
import type { RowsPlan } from '../plan/select-plan.ts';
import { compileSelect, type PreparedCall } from './prepared-select.ts';
import type { PageWork } from './page.ts';
import { RawFilter } from './raw-filter.ts';
import { RESULT_CHARS_ENOUGH } from './result-size.ts';
import { type ResultRow, sizeOfRow } from './top-rows.ts';

/** See `SentStatement`. */
interface FetchingStatement {
  readonly plan: RowsPlan;
  readonly keys: readonly KeyInterval[] | undefined;
  readonly call?: PreparedCall | undefined;
}

/** The whole result of a plan over rows that are in memory. */
export interface Evaluated {
  readonly rows: readonly ResultRow[];
  /** See `Page.warning`. */
  readonly warning: string | undefined;
  readonly work: Omit<PageWork, 'access'>;
}

/**
 * Evaluates a plan as a range would for the same rows. Undefined if the result does not fit into one page.
 *
 * @param fetched in key order, and all visible to the caller
 * @throws CostError
 */
export async function evaluateFetched(
  { plan, keys, call }: FetchingStatement,
  fetched: readonly Row[],
  pacing: Pacing,
): Promise<Evaluated | undefined> {
  const compiled = compileSelect(plan, keys !== undefined, call);
  const { view, where, orderKeys, rowSteps } = compiled;
  const parameters = call?.values ?? [];
  const rawFilter = RawFilter.of(plan.where, pureKernels);
  const { orderBy, offset, limit = Number.POSITIVE_INFINITY } = plan;
  const isByKey = isSortedByKey(plan);
  const work = { entries: 0, rows: 0, bytes: 0, steps: 0 };
  const rows: ResultRow[] = [];
  let [warning, chars]: [string | undefined, number] = [undefined, 0];
  try {
    for (const row of isByKey && orderBy.at(0)?.descending === true ? fetched.toReversed() : fetched) {
      if (pacing.isOver) await pacing.wait();
      work.rows++;
      work.bytes += row.end - row.start;
      if (rawFilter?.mayMatch(row) === false) continue;
      try {
        view.parameters = parameters;
        view.load(row);
        warning ??= view.findWarning();
        if (where(view) !== true) continue;
        rows.push({ order: orderKeys.of(view).slice(), text: compiled.formatRow() });
      } finally {
        const steps = rowSteps + view.budget.take();
        work.steps += steps;
        pacing.charge(steps);
      }
      chars += sizeOfRow(rows[rows.length - 1]);
      if (chars >= RESULT_CHARS_ENOUGH) return undefined;
      if (isByKey && rows.length === offset + limit) break;
    }
  } finally {
    compiled.release(work.steps);
  }
  if (!isByKey) rows.sort((a, b) => compareOrders(a.order, b.order));
  return { rows: rows.slice(offset, offset + limit), warning, work };
}

/** Whether the order of the keys, forwards or backwards, is that of the result. */
export function isSortedByKey({ orderBy }: RowsPlan): boolean {
  const first = orderBy.at(0)?.expression;
  return first === undefined || (first.kind === 'column' && first.name === '_key');
}
