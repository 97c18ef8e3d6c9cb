import type { Pacing } from '@holdfast/expression';
import { compareBytes, EMPTY_BYTES, type Revision } from '@holdfast/io';
import { hasCode, HoldfastError, invalidCursor } from '@holdfast/wire';
import { QueryRequestError } from '../bind/bindings.ts';
import { gather, gatherRun, type Partition, type PartitionRequest } from '../execute/gather.ts';
import type { GroupMemory } from '../execute/group-memory.ts';
import { isInKeyOrder } from '../execute/page.ts';
import { RESULT_CHARS_ENOUGH } from '../execute/result-size.ts';
import { type ResultRow, sizeOfRow } from '../execute/top-rows.ts';
import type { PageAnswer } from '../message/page-response.ts';
import type { PlanStep } from '../plan/explain.ts';
import type { SelectPlan } from '../plan/select-plan.ts';
import {
  GroupCheckpoint,
  type GroupProgress,
  parseProgress,
  type Pause,
  PausedError,
} from './group-checkpoint.ts';
import type { RangeResponse, PartitionObserver, RangePartition } from './range-partition.ts';
import { countReads, STEPS_PER_READ } from './read-meter.ts';
import type { ResultPosition } from './statement-cursor.ts';
import { measureRow, type ReadAhead, RunSorter } from '../execute/run-sorter.ts';

export interface SelectPage {
  readonly rows: readonly string[];
  /** The order key of each row. */
  readonly orders: readonly Uint8Array[];
  readonly revision: Revision;
  /** Undefined after the last page. */
  readonly position: ResultPosition | undefined;
  /** The deadline or `readsMax` has ended the page, and not its size. */
  readonly isLate?: boolean;
  readonly plan: PlanStep | undefined;
  /** What it would cost to read it again, in rows. */
  readonly reads: number;
}

/** What the reading of a page shares with the rest of its request, and with other requests. */
export interface PageResources {
  readonly pacing: Pacing;
  readonly memory: GroupMemory;
  /** Whether the deadline has passed. */
  isLate(): boolean;
  /** Receives the warnings of the ranges: see `StatementPage.warnings`. */
  readonly warn: (warning: string) => void;
  /** Undefined: an aggregate is computed in one request. */
  readonly pause?: Pause | undefined;
  /** If set, a sorted or grouped page can have the rows of later pages too. Never inside a transaction. */
  readonly ahead?: ReadAhead | undefined;
  /** For rows in key order: after so many reads, the page ends at the next position from which it can be continued. */
  readonly readsMax?: number | undefined;
}

export function isLateError(error: unknown): boolean {
  return hasCode(error, 'HF_TIMEOUT', 'HF_DEADLINE_EXCEEDED');
}

/** One attempt to read a page of a result from its partitions, and what that has cost. */
export class ResultPage implements PartitionObserver {
  /** The statement with the limit and the offset of this page. */
  readonly plan: SelectPlan;
  /** The unfinished aggregate that this page continues. */
  readonly progress: GroupProgress | undefined;
  /** Adds the work of this client to the cost of the page, and ends it at the deadline. */
  readonly pacing: Pacing;
  readonly #limit: number;
  readonly #given: number;
  readonly #after: Uint8Array | undefined;
  readonly #resources: PageResources;
  #reads = 0;
  /** The position from which a partition has continued last. In key order, all rows up to it have been returned. */
  #resumedAfter: Uint8Array | undefined;
  readonly #steps = new Map<RangePartition, Required<Pick<PlanStep, 'actual' | 'from'>>>();

  /** @throws HoldfastError `HF_CURSOR_INVALID` */
  constructor(
    whole: SelectPlan,
    cursor: ResultPosition | undefined,
    rowsMax: number,
    resources: PageResources,
  ) {
    const { given = 0, after, progress } = cursor ?? {};
    const { limit = Number.POSITIVE_INFINITY, offset, kind } = whole;
    this.plan = {
      ...whole,
      limit: Math.max(0, Math.min(limit - given, rowsMax)),
      // Groups are computed again for each page. Rows continue after the last page.
      offset: kind === 'groups' ? offset + given : after === undefined ? offset : 0,
    };
    this.progress = acceptProgress(progress, whole, resources.pause);
    this.#limit = limit;
    this.#given = given;
    this.#after = after;
    this.#resources = resources;
    const { pacing } = resources;
    this.pacing = {
      charge: (steps) => {
        pacing.charge(steps);
        this.#reads += steps / STEPS_PER_READ;
      },
      get isOver() {
        return pacing.isOver;
      },
      async wait() {
        await pacing.wait();
        if (resources.isLate()) throw new HoldfastError('HF_DEADLINE_EXCEEDED');
      },
    };
  }

  /** Whether the partitions are asked for all their rows, to sort a run. */
  get sortsAhead(): boolean {
    const { kind, offset, limit = 0 } = this.plan;
    // A first page that covers the LIMIT is the last one too, unless its rows are large.
    const mayHaveMore = this.#given > 0 ? limit > 0 : limit < this.#limit;
    return this.#resources.ahead !== undefined && kind === 'rows' && offset === 0 && mayHaveMore;
  }

  /** The result, if the first page of its only partition has all of it and so nothing has to be merged. Otherwise call {@link read}. */
  takeWhole(partition: RangePartition, first: RangeResponse): Omit<SelectPage, 'plan'> | undefined {
    const { kind, offset, limit: pageRows = 0 } = this.plan;
    if (kind !== 'rows' || !first.isSorted || this.#after !== undefined || pageRows === 0) return undefined;
    const rows = first.rows.slice(offset, offset + pageRows);
    const isOver =
      this.#given + rows.length >= this.#limit || (first.resume === undefined && rows.length < pageRows);
    if (!isOver || rows.reduce((sum, row) => sum + sizeOfRow(row), 0) >= RESULT_CHARS_ENOUGH)
      return undefined;
    partition.accept(first);
    return {
      rows: rows.map(({ text }) => text),
      orders: rows.map(({ order }) => order),
      revision: first.revision,
      reads: Math.floor(this.#reads),
      position: undefined,
    };
  }

  /** @param partitions those of {@link progress}, if there is one @param own see `gather` */
  async read(
    partitions: readonly Partition[],
    revision: number,
    own?: Partition,
  ): Promise<Omit<SelectPage, 'plan'>> {
    const { plan, pacing } = this;
    const { memory, pause, ahead } = this.#resources;
    const [{ limit: pageRows = 0 }, rowsLeft] = [plan, this.#limit - this.#given];
    let found: AsyncIterable<ResultRow> | undefined;
    if (ahead !== undefined && this.sortsAhead) {
      const sorter = new RunSorter(pageRows, rowsLeft, ahead, pacing);
      found = await gatherRun(partitions, this.#after, pageRows, sorter, ahead);
      if (found === undefined) return this.#toRun(sorter, revision);
    }
    // All groups are computed for any page. A second page shows that the caller wants more of them.
    const groupsAhead = plan.kind === 'groups' && this.#given > 0 && pageRows > 0 ? ahead : undefined;
    const checkpoint =
      plan.kind === 'groups' && pause ? new GroupCheckpoint(plan.aggregates, pause, pacing) : undefined;
    const rows: string[] = [];
    const orders: Uint8Array[] = [];
    let [chars, bytes] = [0, 0];
    let after = this.#after;
    let progress: GroupProgress | undefined;
    let isOver = true;
    let isLate = false;
    try {
      found ??= gather(
        groupsAhead ? { ...plan, limit: rowsLeft } : plan,
        checkpoint?.track(partitions, this.progress) ?? partitions,
        after,
        pacing,
        memory,
        own,
      );
      for await (const row of found) {
        rows.push(row.text);
        orders.push(row.order);
        chars += sizeOfRow(row);
        bytes += measureRow(row);
        if (plan.kind === 'rows') after = row.order;
        if (chars < RESULT_CHARS_ENOUGH && rows.length < pageRows) continue;
        if (groupsAhead?.reserve(bytes) === bytes && !groupsAhead.isLate()) continue;
        isOver = this.#given + rows.length >= this.#limit;
        break;
      }
    } catch (error) {
      if (!isLateError(error) && !(error instanceof PausedError)) throw error;
      // The next page continues after what has been read, also if none of it has matched.
      progress = error instanceof PausedError ? error.progress : checkpoint?.progress();
      const read = own === undefined ? this.#resumedAfter : undefined;
      const hasRead = isInKeyOrder(plan) && read !== undefined && (plan.offset === 0 || rows.length > 0);
      if (hasRead && compareBytes(read, after ?? EMPTY_BYTES) > 0) after = read;
      else if (rows.length === 0 && progress === undefined) throw error;
      isOver = false;
      isLate = true;
    }
    const position = { revision, given: this.#given + rows.length, after, ...(progress && { progress }) };
    return {
      rows,
      orders,
      isLate,
      revision: revision as Revision,
      reads: Math.floor(this.#reads),
      position: isOver ? undefined : position,
    };
  }

  async #toRun(sorter: RunSorter, revision: number): Promise<Omit<SelectPage, 'plan'>> {
    const rows = await sorter.sorted();
    const given = this.#given + rows.length;
    const isOver = sorter.cutoff === undefined || given >= this.#limit;
    return {
      rows: rows.map(({ text }) => text),
      orders: rows.map(({ order }) => order),
      revision: revision as Revision,
      reads: Math.floor(this.#reads),
      position: isOver ? undefined : { revision, given, after: rows.at(-1)?.order },
    };
  }

  onRequest({ resume }: PartitionRequest): void {
    if (resume === undefined) return;
    this.#resumedAfter = resume.position.key;
    const hasAdvanced = compareBytes(resume.position.key, this.#after ?? EMPTY_BYTES) > 0;
    if (hasAdvanced && this.#reads >= (this.#resources.readsMax ?? Number.POSITIVE_INFINITY))
      throw new HoldfastError('HF_DEADLINE_EXCEEDED');
  }

  onResponse(partition: RangePartition, { cost, rows, groups, plan, warning }: PageAnswer): void {
    if (warning !== undefined) this.#resources.warn(warning);
    this.#reads += countReads(cost);
    if (plan === undefined) return;
    const { actual, from = [plan] } = this.#steps.get(partition) ?? {};
    this.#steps.set(partition, {
      actual: addCosts(actual, { ...cost, given: rows.length + groups.length }),
      from,
    });
  }

  /** Combines the plans and costs of all ranges, in key order. */
  explain(): PlanStep {
    const steps = [...this.#steps].toSorted(([a], [b]) => compareBytes(a.spans[0].start, b.spans[0].start));
    return { step: 'merge', from: steps.map(([, step], i) => ({ step: `range ${i + 1}`, ...step })) };
  }
}

type Cost = NonNullable<PlanStep['actual']>;

export function addCosts(before: Cost | undefined, cost: Cost): Cost {
  const sum = (name: keyof Cost): number => (cost[name] ?? 0) + (before?.[name] ?? 0);
  return {
    entries: sum('entries'),
    rows: sum('rows'),
    bytes: sum('bytes'),
    ...(cost.ms !== undefined && { ms: sum('ms') }),
    ...((cost.skipped ?? before?.skipped) !== undefined && { skipped: sum('skipped') }),
    given: sum('given'),
  };
}

/** Undefined when the aggregate begins anew. @throws HoldfastError `HF_CURSOR_INVALID` */
function acceptProgress(
  json: unknown,
  plan: SelectPlan,
  pause: Pause | undefined,
): GroupProgress | undefined {
  if (json === undefined || pause === undefined || plan.kind !== 'groups') return undefined;
  try {
    const progress = parseProgress(json, plan.aggregates, plan.groupBy.length);
    return progress.rights === pause.rights() ? progress : undefined;
  } catch (error) {
    throw error instanceof QueryRequestError ? invalidCursor(error.message) : error;
  }
}
