import {
  compareBytes,
  EMPTY_BYTES,
  type KeyInterval,
  prefixEnd,
  type RangeId,
  type Revision,
} from '@holdfast/io';
import { execute, type RangePart } from '@holdfast/transport';
import { HoldfastError, KEY_BYTES_MAX, OpKind } from '@holdfast/wire';
import { encodeQueryRequest } from '../message/query-request.ts';
import { gather, type PlaceRequest } from '../execute/gather.ts';
import { isInKeyOrder } from '../execute/page.ts';
import { NO_RESULTS } from '../message/multi-range-response.ts';
import type { GroupMemory } from '../execute/group-memory.ts';
import type { Pacing } from '../execute/pacer.ts';
import type { PageAnswer } from '../message/page-response.ts';
import type { PlanStep } from '../plan/explain.ts';
import { RESULT_CHARS_ENOUGH } from '../execute/result-size.ts';
import { deriveRowKeys } from '../plan/row-keys.ts';
import type { SelectPlan } from '../plan/select-plan.ts';
import { sizeOfRow } from '../execute/top-rows.ts';
import { MultiRangePages } from './multi-range-pages.ts';
import { type Asking, requestPage, type PlaceAnswer, type PlaceLog, RangeSource } from './range-source.ts';
import type { StatementCursor } from './statement-cursor.ts';

/** Returns the options for a read at a revision; 0 = the latest one, which the response contains. */
export type ReadAt = (revision: number) => ReturnType<Asking['options']>;

/** Rows that each range returns at first for a query without an order. */
const FIRST_ROWS_MAX = 100;

/** Maximum number of times that one page is read. Each repetition follows the loss of an index. */
const TRIES_MAX = 32;

/** A request to a range costs as much as reading so many rows. */
const REQUEST_READS = 100;
/** Rows of short statements that a range reads per millisecond. Those of long ones cost more. */
const READS_PER_MS = 500;

/** Steps of work of the client itself that cost as much as reading one row. */
const STEPS_PER_READ = 200;

const LATE: ReadonlySet<string> = new Set(['HF_TIMEOUT', 'HF_DEADLINE_EXCEEDED']);

/** Places that cover all keys of a statement, and the revision at which they are read. */
interface Places {
  readonly all: readonly RangeSource[];
  readonly revision: number;
}

export interface SelectPage {
  readonly rows: readonly string[];
  readonly revision: Revision;
  /** Undefined after the last page. */
  readonly position: Omit<StatementCursor, 'nowMs' | 'keyspaceId'> | undefined;
  readonly plan: PlanStep | undefined;
  /** See `StatementPage.reads`. */
  readonly reads: number;
}

/**
 * Reads the next rows of a query from all ranges with possible matches.
 *
 * The first page determines the revision for all of them: the leader of the first range chooses it, or for a query with a
 * condition, the nodes have one in common (see {@link MultiRangePages.first}).
 */
export class SelectRun {
  readonly #asking: Omit<Asking, 'options'>;
  readonly #readAt: ReadAt;
  readonly #plan: SelectPlan;
  readonly #pacing: Pacing;
  readonly #memory: GroupMemory;

  constructor(
    asking: Omit<Asking, 'options'>,
    readAt: ReadAt,
    plan: SelectPlan,
    pacing: Pacing,
    memory: GroupMemory,
  ) {
    this.#memory = memory;
    this.#pacing = pacing;
    this.#asking = asking;
    this.#readAt = readAt;
    this.#plan = plan;
  }

  /**
   * Reads a page again when a range has lost the index that it was reading: nothing of the page has been returned.
   *
   * @param revision 0 = the latest one
   */
  async page(
    cursor: Omit<StatementCursor, 'nowMs' | 'keyspaceId'> | undefined,
    pageRowsMax: number,
    revision: number,
  ): Promise<SelectPage> {
    const { given = 0, after } = cursor ?? {};
    const { limit = Number.POSITIVE_INFINITY, offset, kind } = this.#plan;
    const plan = {
      ...this.#plan,
      limit: Math.max(0, Math.min(limit - given, pageRowsMax)),
      // Groups are computed again for each page. Rows continue after the last page.
      offset: kind === 'groups' ? offset + given : after === undefined ? offset : 0,
    };
    let at = cursor?.revision ?? revision;
    for (let tries = 1; ; tries++) {
      const log = new PageLog();
      try {
        const places = await this.#places(after, at, plan.limit + plan.offset, log);
        at = places.revision;
        return await this.#page(plan, places, given, after, log);
      } catch (error) {
        if (!(error instanceof HoldfastError) || error.code !== 'HF_CONFLICT') throw error;
        if (tries < TRIES_MAX) continue;
        const detail = 'the indexes changed too often while the page was read: repeat the request';
        throw new HoldfastError('HF_UNAVAILABLE', { detail, cause: error });
      }
    }
  }

  /** @param plan with the limit and the offset of this page */
  async #page(
    plan: SelectPlan,
    { all, revision }: Places,
    given: number,
    after: Uint8Array | undefined,
    log: PageLog,
  ): Promise<SelectPage> {
    const { limit = Number.POSITIVE_INFINITY } = this.#plan;
    const rows: string[] = [];
    let chars = 0;
    let last = after;
    let isOver = true;
    try {
      for await (const row of gather(plan, all, after, this.#createPacing(log), this.#memory)) {
        rows.push(row.text);
        chars += sizeOfRow(row);
        if (plan.kind === 'rows') last = row.order;
        if (chars < RESULT_CHARS_ENOUGH && rows.length !== plan.limit) continue;
        isOver = given + rows.length >= limit;
        break;
      }
    } catch (error) {
      if (!(error instanceof HoldfastError) || !LATE.has(error.code)) throw error;
      // The next page continues after what has been read, also if none of it has matched.
      const { resumedAfter } = log;
      const hasRead = isInKeyOrder(plan) && resumedAfter !== undefined;
      if (hasRead && compareBytes(resumedAfter, last ?? EMPTY_BYTES) > 0) last = resumedAfter;
      else if (rows.length === 0) throw error;
      isOver = false;
    }
    return {
      rows,
      revision: revision as Revision,
      plan: this.#asking.explain ? log.explain() : undefined,
      reads: log.reads + Math.floor(log.steps / STEPS_PER_READ),
      position: isOver ? undefined : { revision, given: given + rows.length, after: last },
    };
  }

  /** Adds the work of this client to the cost of the page, and ends it at the deadline. */
  #createPacing(log: PageLog): Pacing {
    const pacing = this.#pacing;
    return {
      charge(steps) {
        pacing.charge(steps);
        log.steps += steps;
      },
      get isOver() {
        return pacing.isOver;
      },
      wait: async () => {
        await pacing.wait();
        // The remaining time of a read is at least a millisecond, also after the deadline.
        if ((this.#readAt(0).deadlineMs ?? 0) <= 1) throw new HoldfastError('HF_DEADLINE_EXCEEDED');
      },
    };
  }

  async #places(
    after: Uint8Array | undefined,
    revision: number,
    rowsMax: number,
    log: PlaceLog,
  ): Promise<Places> {
    let whole = spanOfResult(this.#plan, this.#asking.statement.keys);
    if (after !== undefined && isInKeyOrder(this.#plan) && compareBytes(after, whole.start) > 0)
      whole = { start: after, end: whole.end };
    if (revision !== 0) return { all: await this.#placesIn(whole, revision, log), revision };
    const request = { after, resume: undefined, rowsMax };
    const begun = await this.#everywhere(whole, request, log);
    if (begun !== undefined) return begun;
    const { next, ...first } = await requestPage(this.#at(0), whole, request);
    const span = { start: whole.start, end: next ?? whole.end };
    const place = new RangeSource(this.#at(first.revision), span, log, {
      first: { ...first, next: undefined },
    });
    const rest = next && (await this.#placesIn({ start: next, end: whole.end }, first.revision, log));
    return { all: [place, ...(rest ?? [])], revision: first.revision };
  }

  /** One place for each range that the client knows in the interval. */
  async #placesIn(
    { start, end }: KeyInterval,
    revision: number,
    log: PlaceLog,
  ): Promise<readonly RangeSource[]> {
    return (await this.#partsFrom(start, end)).map(jointPlaces(this.#at(revision), log));
  }

  /**
   * Begins in all ranges at once, because an index may find the rows of a condition. Neighbours without results become one
   * place. Undefined when the query has to begin in its first range.
   */
  async #everywhere(whole: KeyInterval, request: PlaceRequest, log: PlaceLog): Promise<Places | undefined> {
    const { transport, keyspace } = this.#asking;
    const parts = this.#plan.where && transport.parts(keyspace, whole.start, whole.end);
    if (parts === undefined || parts.length < 2) return undefined;
    // In key order, the first ranges may have enough rows.
    const rowsMax = isInKeyOrder(this.#plan) ? Math.min(request.rowsMax, FIRST_ROWS_MAX) : request.rowsMax;
    const first = await new MultiRangePages(this.#at(0)).first(parts, { ...request, rowsMax });
    if (first === undefined) return undefined;
    const { revision } = first;
    const asking = this.#at(revision);
    const createPlace = jointPlaces(asking, log);
    const all: RangeSource[] = [];
    for (let i = 0; i < parts.length;) {
      const { start } = parts[i]!;
      const page = first.pages[i];
      let last = i;
      if (page === NO_RESULTS) while (first.pages[last + 1] === NO_RESULTS) last++;
      const { end } = parts[last]!;
      all.push(
        page === undefined
          ? createPlace(parts[i]!)
          : new RangeSource(asking, { start, end }, log, { first: { ...page, revision, next: undefined } }),
      );
      i = last + 1;
    }
    return { all, revision };
  }

  #at(revision: number): Asking {
    return { ...this.#asking, options: () => this.#readAt(revision) };
  }

  /** The parts of the interval, one per range. */
  async #partsFrom(start: Uint8Array, end: Uint8Array): Promise<readonly RangePart[]> {
    const { transport, keyspace } = this.#asking;
    const known = transport.parts(keyspace, start, end);
    if (known !== undefined) return known;
    // A new client gets the ranges of a keyspace with its first operation there.
    const value = encodeQueryRequest({ kind: 'probe' });
    const { consistency, deadlineMs, tenant } = this.#readAt(0);
    const request = { kind: OpKind.query, keyspace, key: start, value, consistency, deadlineMs, tenant };
    await execute(transport, request, () => undefined, undefined);
    return (
      transport.parts(keyspace, start, end) ?? [{ start, end, range: 0 as RangeId, generation: 0, leader: 0 }]
    );
  }
}

/** Places that ask for their first pages together. */
function jointPlaces(asking: Asking, log: PlaceLog): (part: RangePart) => RangeSource {
  const joint = new MultiRangePages(asking);
  return (part) => {
    const sendCombined = (request: PlaceRequest): Promise<PlaceAnswer | undefined> =>
      joint.ask(part, request);
    return new RangeSource(asking, part, log, { sendCombined });
  };
}

/** The smallest interval with all possible keys of the result. @param keys those that exist for the caller */
export function spanOfResult(plan: SelectPlan, keys: readonly KeyInterval[] | undefined): KeyInterval {
  const spans = deriveRowKeys(plan, keys);
  const [first] = spans;
  // No row can match, so any range can return the empty result.
  if (first === undefined) return { start: EMPTY_BYTES, end: Uint8Array.of(0) };
  const end = spans.reduce((most, span) => (compareBytes(span.end, most) > 0 ? span.end : most), first.end);
  // The bounds of a request are limited like keys, and the end of a span can be longer. The ranges apply the exact ones.
  const bound = end.length > KEY_BYTES_MAX ? prefixEnd(end.subarray(0, KEY_BYTES_MAX)) : end;
  return {
    start: first.start.subarray(0, KEY_BYTES_MAX),
    end: bound ?? EMPTY_BYTES,
  };
}

/** What the ranges have done for one page. */
class PageLog implements PlaceLog {
  /** See `StatementPage.reads`. */
  reads = 0;
  /** The work of this client, in the steps of a `WorkBudget`. */
  steps = 0;
  /** The position from which a place has continued last. In key order, all rows up to it have been returned. */
  resumedAfter: Uint8Array | undefined;
  readonly #steps = new Map<RangeSource, Required<Pick<PlanStep, 'actual' | 'from'>>>();

  asks({ resume }: PlaceRequest): void {
    this.resumedAfter = resume?.position.key ?? this.resumedAfter;
  }

  answered(place: RangeSource, { cost, rows, groups, plan }: PageAnswer): void {
    this.reads += REQUEST_READS + Math.max(cost.entries + cost.rows, READS_PER_MS * cost.ms);
    if (plan === undefined) return;
    const { actual, from = [plan] } = this.#steps.get(place) ?? {};
    const sum = {
      entries: cost.entries + (actual?.entries ?? 0),
      rows: cost.rows + (actual?.rows ?? 0),
      bytes: cost.bytes + (actual?.bytes ?? 0),
      ms: cost.ms + (actual?.ms ?? 0),
      given: rows.length + groups.length + (actual?.given ?? 0),
    };
    this.#steps.set(place, { actual: sum, from });
  }

  /** Combines the plans and costs of all ranges, in key order. */
  explain(): PlanStep {
    const steps = [...this.#steps].toSorted(([a], [b]) => compareBytes(a.start, b.start));
    return { step: 'merge', from: steps.map(([, step], i) => ({ step: `range ${i + 1}`, ...step })) };
  }
}
