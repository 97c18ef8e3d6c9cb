import { ALL_KEYS } from '@holdfast/index';
import {
  compareBytes,
  EMPTY_BYTES,
  equalBytes,
  type KeyInterval,
  type KeyspaceId,
  prefixEnd,
  type RangeId,
} from '@holdfast/io';
import { execute, type RangePart } from '@holdfast/transport';
import { hasCode, HoldfastError, KEY_BYTES_MAX, OpKind } from '@holdfast/wire';
import { encodeQueryRequest } from '../message/query-request.ts';
import type { PlaceRequest } from '../execute/gather.ts';
import { isInKeyOrder } from '../execute/page.ts';
import { NO_RESULTS } from '../message/multi-range-response.ts';
import { deriveRowKeys } from '../plan/row-keys.ts';
import type { SelectPlan } from '../plan/select-plan.ts';
import { MultiRangePages } from './multi-range-pages.ts';
import { type Asking, requestPage, type PlaceAnswer, type PlaceLog, RangeSource } from './range-source.ts';
import { type PageResources, ResultPage, type SelectPage } from './result-page.ts';
import type { ResultPosition } from './statement-cursor.ts';

/** Returns the options for a read at a revision; 0 = the latest one, which the response contains. */
export type ReadAt = (revision: number) => ReturnType<Asking['options']>;

/** Rows that each range returns at first for a query without an order. */
const FIRST_ROWS_MAX = 100;

/** Maximum number of times that one page is read. Each repetition follows the loss of an index. */
const TRIES_MAX = 32;

/** Places that cover all keys of a statement, and the revision at which they are read. */
interface Places {
  readonly all: readonly RangeSource[];
  readonly revision: number;
  /** The first page of the only place, if it has been read. */
  readonly only?: PlaceAnswer;
}

/**
 * Reads the next rows of a query from all ranges with possible matches.
 *
 * The first page determines the revision for all of them: the leader of the first range chooses it, or for a query with a
 * condition or an aggregate, the nodes have one in common (see {@link MultiRangePages.first}).
 */
export class SelectRun {
  readonly #asking: Omit<Asking, 'options'>;
  readonly #readAt: ReadAt;
  readonly #plan: SelectPlan;
  readonly #resources: PageResources;

  constructor(asking: Omit<Asking, 'options'>, readAt: ReadAt, plan: SelectPlan, resources: PageResources) {
    this.#asking = asking;
    this.#readAt = readAt;
    this.#plan = plan;
    this.#resources = resources;
  }

  /**
   * Reads a page again when a range has lost the index that it was reading: nothing of the page has been returned.
   *
   * @param revision 0 = the latest one
   */
  async page(cursor: ResultPosition | undefined, pageRowsMax: number, revision: number): Promise<SelectPage> {
    let at = cursor?.revision ?? revision;
    for (let tries = 1; ; tries++) {
      // The positions of an unfinished aggregate can be in the lost index.
      const from = tries === 1 || cursor === undefined ? cursor : { ...cursor, progress: undefined };
      const page = new ResultPage(this.#plan, from, pageRowsMax, this.#resources);
      const { limit = pageRowsMax, offset } = page.plan;
      try {
        const unread = page.progress?.places.map((span) => new RangeSource(this.#at(at), span, page));
        const places = unread
          ? { all: unread, revision: at }
          : await this.#places(cursor?.after, at, limit + offset, page);
        at = places.revision;
        const own = this.#asking.transaction?.own?.(at);
        const whole =
          own === undefined && places.only ? page.takeWhole(places.all[0], places.only) : undefined;
        return {
          ...(whole ?? (await page.read(places.all, at, own))),
          plan: this.#asking.explain ? page.explain() : undefined,
        };
      } catch (error) {
        if (!hasCode(error, 'HF_CONFLICT')) throw error;
        if (tries < TRIES_MAX) continue;
        const detail = 'the indexes changed too often while the page was read: repeat the request';
        throw new HoldfastError('HF_UNAVAILABLE', { detail, cause: error });
      }
    }
  }

  async #places(
    after: Uint8Array | undefined,
    revision: number,
    rowsMax: number,
    log: ResultPage,
  ): Promise<Places> {
    let whole = spanOfResult(this.#plan, this.#asking.statement.keys);
    if (after !== undefined && isInKeyOrder(this.#plan) && compareBytes(after, whole.start) > 0)
      whole = { start: after, end: whole.end };
    if (revision !== 0) return { all: await this.#placesIn(whole, revision, log), revision };
    const request = { after, resume: undefined, rowsMax, ...(log.sortsAhead && { wantsAll: true }) };
    const begun = await this.#everywhere(whole, request, log);
    if (begun !== undefined) return begun;
    const answer = await requestPage(this.#at(0), whole, request);
    const { next } = answer;
    const first = next === undefined ? answer : { ...answer, next: undefined };
    const span = { start: whole.start, end: next ?? whole.end };
    const place = new RangeSource(this.#at(first.revision), span, log, { first });
    if (next === undefined) return { all: [place], revision: first.revision, only: first };
    const rest = await this.#placesIn({ start: next, end: whole.end }, first.revision, log);
    return { all: [place, ...rest], revision: first.revision };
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
   * Begins in all ranges at once, because an index may find the rows of a condition, and an aggregate needs them all. Neighbours without results become one
   * place. Undefined when the query has to begin in its first range.
   */
  async #everywhere(whole: KeyInterval, request: PlaceRequest, log: PlaceLog): Promise<Places | undefined> {
    if (this.#asking.transaction !== undefined) return undefined;
    const needsAll = this.#plan.where !== undefined || this.#plan.kind === 'groups';
    const parts = needsAll ? this.#knownParts(whole.start, whole.end) : undefined;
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
    const known = this.#knownParts(start, end);
    if (known !== undefined) return known;
    // A new client gets the ranges of a keyspace with its first operation there.
    const value = encodeQueryRequest({ kind: 'probe' });
    const { consistency, deadlineMs, tenant } = this.#readAt(0);
    const request = { kind: OpKind.query, keyspace, key: start, value, consistency, deadlineMs, tenant };
    await execute(transport, request, () => undefined, undefined);
    const unknown = { keyspaceId: 0 as KeyspaceId, range: 0 as RangeId, generation: 0, leader: 0 } as const;
    return this.#knownParts(start, end) ?? [{ start, end, ...unknown }];
  }

  /** Without the ranges between those that can have keys of the statement; undefined while the client does not know them. */
  #knownParts(start: Uint8Array, end: Uint8Array): readonly RangePart[] | undefined {
    const { transport, keyspace, statement } = this.#asking;
    const spans = deriveRowKeys(this.#plan, statement.keys);
    if (spans.length <= 1) return transport.parts(keyspace, start, end);
    const parts: RangePart[] = [];
    let from = start;
    for (const span of spans) {
      const first = span.start.subarray(0, KEY_BYTES_MAX);
      if (compareBytes(first, from) > 0) from = first;
      while (compareBytes(from, span.end) < 0) {
        const part = transport.parts(keyspace, from, end, 1)?.at(0);
        if (part === undefined) return undefined;
        parts.push(part);
        if (equalBytes(part.end, end) || part.end.length === 0) return parts;
        from = part.end;
      }
    }
    return parts.length > 0 ? parts : transport.parts(keyspace, start, end, 1);
  }
}

/** Places that ask for their first pages together. */
function jointPlaces(asking: Asking, log: PlaceLog): (part: RangePart) => RangeSource {
  // Only the response of a single range has a check.
  if (asking.transaction !== undefined) return (part) => new RangeSource(asking, part, log);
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
  if (first.end === ALL_KEYS.end) return { start: first.start.subarray(0, KEY_BYTES_MAX), end: EMPTY_BYTES };
  const end = spans.reduce((most, span) => (compareBytes(span.end, most) > 0 ? span.end : most), first.end);
  // The bounds of a request are limited like keys, and the end of a span can be longer. The ranges apply the exact ones.
  const bound = end.length > KEY_BYTES_MAX ? prefixEnd(end.subarray(0, KEY_BYTES_MAX)) : end;
  return {
    start: first.start.subarray(0, KEY_BYTES_MAX),
    end: bound ?? EMPTY_BYTES,
  };
}
