import {
  compareBytes,
  EMPTY_BYTES,
  equalBytes,
  type KeyInterval,
  type RangeId,
  type Revision,
} from '@holdfast/io';
import {
  encodeQuestion,
  gather,
  NO_RESULTS,
  type PlaceRequest,
  type PlanStep,
  type ResumePoint,
  RESULT_CHARS_ENOUGH,
  rowKeysOf,
  type SelectPlan,
} from '@holdfast/query';
import { HoldfastError, OpKind } from '@holdfast/wire';
import { execute } from '../api/promise-sink.ts';
import type { RangePart } from '../transport.ts';
import { JointPages } from './joint-pages.ts';
import { type Asking, askForPage, type PlaceAnswer, RangePlace, RangeSplitError } from './range-place.ts';
import type { StatementCursor } from './statement-cursor.ts';

/** Returns the options for a read at a revision; 0 = the latest one, which the response contains. */
export type ReadAt = (revision: number) => ReturnType<Asking['options']>;

/** Rows that each range returns at first for a query without an order. */
const FIRST_ROWS_MAX = 100;

export interface SelectPage {
  readonly rows: readonly string[];
  readonly revision: Revision;
  /** Undefined after the last page. */
  readonly position: Omit<StatementCursor, 'nowMs'> | undefined;
  readonly plan: PlanStep | undefined;
  /** See `StatementPage.reads`. */
  readonly reads: number;
}

/**
 * Reads the next rows of a query from all ranges with possible matches.
 *
 * The first page determines the revision for all of them: the leader of the first range chooses it, or for a query with a
 * condition, the nodes have one in common (see {@link JointPages.first}).
 */
export class SelectRun {
  readonly #asking: Omit<Asking, 'options'>;
  readonly #readAt: ReadAt;
  readonly #plan: SelectPlan;

  constructor(asking: Omit<Asking, 'options'>, readAt: ReadAt, plan: SelectPlan) {
    this.#asking = asking;
    this.#readAt = readAt;
    this.#plan = plan;
  }

  /** Reads a page again when a range was split meanwhile: nothing of it has been returned. */
  async page(
    cursor: StatementCursor | undefined,
    pageRowsMax: number,
    revision: number,
  ): Promise<SelectPage> {
    for (let tries = 1; ; tries++) {
      try {
        return await this.#page(cursor, pageRowsMax, revision);
      } catch (error) {
        if (!(error instanceof RangeSplitError) || tries === SPLITS_MAX) throw error;
      }
    }
  }

  async #page(
    cursor: StatementCursor | undefined,
    pageRowsMax: number,
    revision: number,
  ): Promise<SelectPage> {
    const { given = 0, after } = cursor ?? {};
    const { limit = Number.POSITIVE_INFINITY, offset, orderBy } = this.#plan;
    const isGrouped = this.#plan.kind === 'groups';
    const rowsMax = Math.min(limit - given, pageRowsMax);
    const plan = {
      ...this.#plan,
      limit: rowsMax + (cursor?.skip ?? 0),
      // Groups are computed again for each page. Rows continue after the last page.
      offset: isGrouped ? offset + given : given > 0 ? 0 : offset,
    };
    let opened: RangePlace | undefined;
    let skipped = cursor?.skip ?? 0;
    /** Rows before the page of the place that was opened last, less those that are still to be skipped there. */
    let rowsBefore = 0;
    const rows: string[] = [];
    const onOpen = (place: RangePlace): void => {
      rowsBefore = rows.length - skipped;
      opened = place;
    };
    const places = await this.#places(cursor, revision, plan.limit + plan.offset, onOpen);
    let chars = 0;
    let last: Uint8Array | undefined = after;
    let isOver = true;
    try {
      for await (const { order, text } of gather(plan, places.all, after)) {
        if (skipped > 0) {
          skipped--;
          continue;
        }
        rows.push(text);
        chars += text.length;
        if (order.length > 0) last = order.slice();
        if (chars < RESULT_CHARS_ENOUGH && rows.length < rowsMax) continue;
        isOver = given + rows.length >= limit;
        break;
      }
    } catch (error) {
      // Rows that were already read are returned. The next page continues after them.
      const isLate = error instanceof HoldfastError && LATE.has(error.code);
      if (!isLate || rows.length === 0) throw error;
      isOver = false;
    }
    const isOrdered = orderBy.length > 0;
    const position = { revision: places.revision, given: given + rows.length };
    // Otherwise the rows were sorted here, and pages that were read may have rows that were not returned.
    const areMerged = places.all.every(({ isSorted }) => isSorted);
    const resumes = places.all.map(({ opened: at }) => (areMerged ? at : undefined));
    return {
      rows,
      revision: places.revision as Revision,
      plan: this.#asking.explain ? explanationOf(places.all) : undefined,
      reads: places.all.reduce((sum, { reads }) => sum + reads, 0),
      position: isOver
        ? undefined
        : isGrouped || isOrdered
          ? {
              ...position,
              after: isGrouped ? undefined : last,
              start: undefined,
              resumes,
              starts: places.all.map(({ span }) => span.start),
              skip: 0,
            }
          : behind(position, places.all, opened, rows.length - rowsBefore),
    };
  }

  async #places(
    cursor: StatementCursor | undefined,
    revision: number,
    rowsMax: number,
    onOpen: (place: RangePlace) => void,
  ): Promise<{ readonly all: readonly RangePlace[]; readonly revision: number }> {
    const whole = spanOfResult(this.#plan, this.#asking.statement.keys);
    const at = cursor?.revision ?? revision;
    const asking: Asking = { ...this.#asking, options: () => this.#readAt(at) };
    if (cursor !== undefined) {
      const start = cursor.start ?? whole.start;
      const { skip, until, starts = [] } = cursor;
      const bounds = until === undefined ? starts : [...starts, until];
      const ranges = await this.#partsFrom(start, whole.end);
      const parts = cutAt(bounds, ranges);
      // The skipped rows can be in both halves of a split.
      if (skip > 0 && until !== undefined && !equalBytes(parts[0].end, until)) throw new RangeSplitError();
      const joint = new JointPages(asking, { start, end: whole.end });
      const all = parts.map((part, i) => {
        const resume = resumeIn(cursor, part.start, i);
        // A part of a range is asked by itself.
        if (parts.length !== ranges.length) return new RangePlace(asking, part, onOpen, { resume });
        const askJointly = (request: PlaceRequest): Promise<PlaceAnswer | undefined> =>
          joint.ask(ranges[i]!, request);
        return new RangePlace(asking, part, onOpen, { resume, askJointly });
      });
      return { all, revision: at };
    }
    const begun = at === 0 ? await this.#everywhere(asking, whole, rowsMax, onOpen) : undefined;
    if (begun !== undefined) return begun;
    const wanted = { after: undefined, resume: undefined, rowsMax };
    const first: PlaceAnswer = await askForPage(asking, whole, wanted);
    const rest: Asking = { ...asking, options: () => this.#readAt(first.revision) };
    const { next } = first;
    const place = new RangePlace(rest, { start: whole.start, end: next ?? whole.end }, onOpen, { first });
    if (next === undefined) return { all: [place], revision: first.revision };
    const parts = await this.#partsFrom(next, whole.end);
    const placeOf = jointPlaces(rest, whole, onOpen);
    return { all: [place, ...parts.map(placeOf)], revision: first.revision };
  }

  /**
   * Begins in all ranges at once, because an index may find the rows of a condition. Neighbours without results become one
   * place. Undefined when the query has to begin in its first range.
   */
  async #everywhere(
    asking: Asking,
    whole: KeyInterval,
    rowsMax: number,
    onOpen: (place: RangePlace) => void,
  ): Promise<{ readonly all: readonly RangePlace[]; readonly revision: number } | undefined> {
    const { where, kind, orderBy } = this.#plan;
    const { transport, keyspace } = asking;
    const parts = where === undefined ? undefined : transport.parts(keyspace, whole.start, whole.end);
    if (parts === undefined || parts.length < 2) return undefined;
    // Without an order, the first ranges may have enough rows.
    const isInTurn = kind === 'rows' && orderBy.length === 0;
    const first = await new JointPages(asking, whole).first(parts, {
      after: undefined,
      resume: undefined,
      rowsMax: isInTurn ? Math.min(rowsMax, FIRST_ROWS_MAX) : rowsMax,
    });
    if (first === undefined) return undefined;
    const rest: Asking = { ...asking, options: () => this.#readAt(first.revision) };
    const placeOf = jointPlaces(rest, whole, onOpen);
    const all: RangePlace[] = [];
    for (let i = 0; i < parts.length;) {
      const { start } = parts[i]!;
      const page = first.pages[i];
      let last = i;
      if (page === NO_RESULTS) while (first.pages[last + 1] === NO_RESULTS) last++;
      const { end } = parts[last]!;
      all.push(
        page === undefined
          ? placeOf(parts[i]!)
          : new RangePlace(rest, { start, end }, onOpen, { first: page }),
      );
      i = last + 1;
    }
    return { all, revision: first.revision };
  }

  /** The parts of the interval, one per range. */
  async #partsFrom(start: Uint8Array, end: Uint8Array): Promise<readonly RangePart[]> {
    const { transport, keyspace } = this.#asking;
    const known = transport.parts(keyspace, start, end);
    if (known !== undefined) return known;
    // A new client gets the ranges of a keyspace with its first operation there.
    const value = encodeQuestion({ ask: 'indexes' });
    await execute(transport, { kind: OpKind.query, keyspace, key: start, value }, () => undefined, undefined);
    return (
      transport.parts(keyspace, start, end) ?? [{ start, end, range: 0 as RangeId, generation: 0, leader: 0 }]
    );
  }
}

/** Places that ask for their first pages together. */
function jointPlaces(
  asking: Asking,
  whole: KeyInterval,
  onOpen: (place: RangePlace) => void,
): (part: RangePart) => RangePlace {
  const joint = new JointPages(asking, whole);
  return (part) => {
    const askJointly = (request: PlaceRequest): Promise<PlaceAnswer | undefined> => joint.ask(part, request);
    return new RangePlace(asking, part, onOpen, { askJointly });
  };
}

/** The smallest interval with all possible keys of the result. @param keys those that exist for the caller */
export function spanOfResult(plan: SelectPlan, keys: readonly KeyInterval[] | undefined): KeyInterval {
  const spans = rowKeysOf(plan, keys);
  const [first] = spans;
  // No row can match, so any range can return the empty result.
  if (first === undefined) return { start: EMPTY_BYTES, end: Uint8Array.of(0) };
  const end = spans.reduce((most, span) => (compareBytes(span.end, most) > 0 ? span.end : most), first.end);
  // FF ends all spans, but a key can begin with it.
  return { start: first.start, end: end.length === 1 && end[0] === 0xff ? EMPTY_BYTES : end };
}

/** Most times that one page is read again. */
const SPLITS_MAX = 8;

/** The parts, divided where other ranges began on the last page: each continues by itself, also after a merge. */
function cutAt(bounds: readonly Uint8Array[], parts: readonly KeyInterval[]): readonly KeyInterval[] {
  const sorted = bounds.filter(({ length }) => length > 0).toSorted(compareBytes);
  return parts.flatMap(({ start, end }) => {
    const inside = sorted.filter(
      (bound) => compareBytes(start, bound) < 0 && (end.length === 0 || compareBytes(bound, end) < 0),
    );
    const cuts = inside.filter((bound, i) => i === 0 || !equalBytes(bound, inside[i - 1]));
    return [start, ...cuts].map((from, i) => ({ start: from, end: cuts[i] ?? end }));
  });
}

/** Where a range continues. Both halves of a split continue where the whole one was. */
function resumeIn(
  { resumes, starts, until }: StatementCursor,
  start: Uint8Array,
  number: number,
): ResumePoint | undefined {
  if (starts === undefined) return resumes[number];
  const isBehind = until !== undefined && until.length > 0 && compareBytes(start, until) >= 0;
  const at = starts.findLastIndex((known) => compareBytes(known, start) <= 0);
  return isBehind ? undefined : resumes[at];
}

const LATE: ReadonlySet<string> = new Set(['HF_TIMEOUT', 'HF_DEADLINE_EXCEEDED']);

/** The cursor for rows without an order: the next page continues in the range of the last row. */
function behind(
  position: Pick<StatementCursor, 'revision' | 'given'>,
  places: readonly RangePlace[],
  opened: RangePlace | undefined,
  given: number,
): Omit<StatementCursor, 'nowMs'> | undefined {
  const at = opened ?? places[0];
  const { start, end: until } = at.span;
  const rest = { ...position, after: undefined };
  const here = { ...rest, start, starts: [start], until };
  if (given < at.rows) return { ...here, resumes: [at.repeated], skip: given };
  if (at.next !== undefined) return { ...here, resumes: [at.next], skip: 0 };
  const following = places[places.indexOf(at) + 1] as RangePlace | undefined;
  if (following === undefined) return undefined;
  return { ...rest, start: following.span.start, resumes: [], skip: 0 };
}

/** Combines the plans and costs of all ranges. */
function explanationOf(places: readonly RangePlace[]): PlanStep {
  const from = places
    .filter(({ isOpened }) => isOpened)
    .map(({ answers }, i): PlanStep => {
      const cost = answers.reduce(
        (sum, answer) => ({
          entries: sum.entries + answer.cost.entries,
          rows: sum.rows + answer.cost.rows,
          bytes: sum.bytes + answer.cost.bytes,
          ms: sum.ms + answer.cost.ms,
        }),
        { entries: 0, rows: 0, bytes: 0, ms: 0 },
      );
      const given = answers.reduce((sum, answer) => sum + answer.rows.length + answer.groups.length, 0);
      const { plan } = answers[0];
      return { step: `range ${i + 1}`, actual: { ...cost, given }, from: plan === undefined ? [] : [plan] };
    });
  return { step: 'merge', from };
}
