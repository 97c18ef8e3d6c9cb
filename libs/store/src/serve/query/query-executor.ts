import { type Clock, EMPTY_BYTES, equalBytes, type Kernels, type KeyInterval, utf8 } from '@holdfast/io';
import type { Reads, Tree } from '@holdfast/lsm';
import {
  AccessGoneError,
  type AccessPath,
  checkLookup,
  describeMismatch,
  decodeQueryRequest,
  encodePageAnswer,
  explainPlan,
  IndexNotReadyError,
  isInKeyOrder,
  type PageAnswer,
  type PageQuery,
  ProgramCache,
  QueryError,
  type QueryRequest,
  QueryRequestError,
  SpanRecorder,
  type SelectPlan,
  SelectRunner,
  type SentStatement,
  PAGE_READS_MAX,
} from '@holdfast/query';
import { CostError, MismatchError, type Pacer, PROGRAM_BYTE_STEPS } from '@holdfast/expression';
import type { DataRequestReader, ErrorCode } from '@holdfast/wire';
import { encodeSchemaJson } from '@holdfast/catalog';
import type { NodeContext } from '../../base/node-context.ts';
import { isMaintained, type RangeIndex } from '../../range/state/indexes/range-index.ts';
import { toTreeInterval } from '../../range/state/indexes/row-bounds.ts';
import type { Replica } from '../../range/replica.ts';
import type { Ranges } from '../../range/ranges.ts';
import { buildReadChecks } from './read-check.ts';
import { QueryStatistics } from './statistics.ts';
import { SHARED_STEPS_MIN, type SourceRange, type SourceView, TreeSource } from './tree-source.ts';
import { findLocalEntrySpace } from '../../range/local-entry-space.ts';

export interface QueryHost {
  readonly clock: Clock;
  readonly tree: Tree;
  readonly kernels: Kernels;
  readonly buggify: NodeContext['buggify'];
}

/** Limit for the bytes of the rows and entries that one response reads. The caller continues after them. */
const PAGE_READ_BYTES_MAX = 32 * 1024 * 1024;

/** In key order, the ranges of other nodes may have enough rows, so a page of several ranges reads less. */
const KEY_ORDER_READS_MAX = 10_000;
/** Up to this cost of a path, in rows of a scan and beyond what the requests would cost, several ranges are always read together. */
const CHEAP_COST_MAX = 5000;
const REQUEST_COST = 100;
/** Most intervals of an index times ranges, each of which takes a seek and can keep a cursor open. */
const MERGED_SEEKS_MAX = 16_384;

/** The keys that a request has in one range. */
export interface RangeScan {
  readonly replica: Replica;
  /** User keys. An empty end is that of the keyspace. */
  readonly requested: KeyInterval;
  /** The same as tree keys. */
  readonly bounds: KeyInterval;
}

/** A page, and the requested intervals that it covers. */
export interface MergedPage {
  readonly page: PageAnswer;
  readonly covered: ReadonlySet<KeyInterval>;
}

/** The error for a request that the range cannot execute. */
export interface QueryRefusal {
  readonly code: ErrorCode;
  readonly detail: string;
}

/** Undefined for errors that are not caused by the request. */
export function toQueryRefusal(error: unknown): QueryRefusal | undefined {
  if (error instanceof QueryError) return { code: 'HF_QUERY_INVALID', detail: error.message };
  if (error instanceof MismatchError) return { code: 'HF_QUERY_INVALID', detail: describeMismatch(error) };
  if (error instanceof QueryRequestError) return { code: 'HF_BAD_REQUEST', detail: error.message };
  if (error instanceof CostError) return { code: 'HF_QUERY_TOO_LARGE', detail: error.message };
  if (error instanceof IndexNotReadyError) return { code: 'HF_CONFLICT', detail: error.message };
  if (error instanceof AccessGoneError) {
    return { code: 'HF_CONFLICT', detail: 'the index that the previous page used is no longer available' };
  }
  return undefined;
}

/** Executes requests about the rows of ranges: pages of statements, and plans. */
export class QueryExecutor {
  readonly #host: QueryHost;
  readonly #statistics: QueryStatistics;
  /** Shared by all statements of the node. */
  readonly #turns: Pacer;
  /** Usually, all ranges of a node get the same request in one frame. */
  #last: { readonly bytes: Uint8Array; readonly request: QueryRequest } | undefined;

  readonly #programs = new ProgramCache();
  readonly #ranges: Pick<Ranges, 'get'>;

  constructor(host: QueryHost, ranges: Pick<Ranges, 'get'>, pacer: Pacer) {
    this.#ranges = ranges;
    this.#host = host;
    this.#turns = pacer;
    this.#statistics = new QueryStatistics(host.tree, host.clock, this.#turns);
  }

  /** Executes a request to one range. @throws errors that {@link toQueryRefusal} converts, and CorruptionError */
  async execute(
    replica: Replica,
    reader: DataRequestReader,
    op: number,
    view: SourceView,
  ): Promise<Uint8Array> {
    // A snapshot, because old versions can be dropped during the request.
    const rows = this.#host.tree.snapshot();
    try {
      const keyspace = reader.keyspaceId(op);
      // The range contains all of these keys: see `holdsKeysOf`.
      const requested = { start: reader.key(op).slice(), end: reader.endKey(op).slice() };
      const decoded = this.decode(reader.value(op));
      const request = decoded instanceof Promise ? await decoded : decoded;
      if (request === undefined || request.kind === 'probe') return EMPTY_BYTES;
      if (request.kind === 'merged')
        throw new QueryRequestError('a request to several ranges begins with its kind');
      const { descriptor } = replica;
      if (request.kind === 'schema') {
        const schema = descriptor.schemas?.find((one) => one.keyspace === keyspace);
        return schema === undefined ? EMPTY_BYTES : encodeSchemaJson(schema);
      }
      const bounds = toTreeInterval(keyspace, requested.start, requested.end);
      const range = this.#locate({ replica, requested, bounds }, view.revision);
      const known = await this.#statistics.environment(replica, keyspace, view.revision);
      const environment = range.space === undefined ? { ...known, indexes: [] } : known;
      const runner = await this.#compile(request);
      if (request.kind === 'page') {
        const access = runner.access(environment, request.resume);
        const target = { keyspace, ranges: [range], indexes: descriptor.indexes, view, rows };
        return await this.encode(await this.#readPage(request, runner, access, target, PAGE_READS_MAX));
      }
      const later = descriptor.indexes
        .filter((index) => index.keyspace === keyspace && isMaintained(index))
        .map((index) => ({ ...index, isReady: index.state === 'ready' }));
      const { plan, keys } = request;
      checkLookup(plan, keys, known, later);
      return utf8(JSON.stringify(explainPlan(plan, runner.access(environment), keys === undefined)));
    } finally {
      rows.release();
    }
  }

  /**
   * Reads one page from several ranges, by one path and under one limit. A range that lacks an index of the others is left out.
   *
   * @param scans at least one, in key order. The tree has their state at the revision of the view now
   * @returns undefined if each range should be planned and read by itself
   * @throws as {@link execute}
   */
  async readMerged(
    request: PageQuery,
    keyspace: number,
    scans: readonly RangeScan[],
    view: SourceView,
  ): Promise<MergedPage | undefined> {
    const { revision } = view;
    const candidates = scans.map((scan) => {
      const range = this.#locate(scan, revision);
      const all = range.space === undefined ? [] : scan.replica.descriptor.indexes;
      const isUsable = (index: RangeIndex): boolean =>
        index.keyspace === keyspace && index.state === 'ready' && index.completeAt <= revision;
      return { range, indexes: all.filter(isUsable) };
    });
    const { indexes } = candidates.reduce((most, one) =>
      one.indexes.length > most.indexes.length ? one : most,
    );
    const ids = indexes.map(({ id }) => id);
    const ranges = candidates
      .filter((one) => ids.every((id) => one.indexes.some((index) => index.id === id)))
      .map(({ range }) => range);
    const replicas = ranges.map(({ replica }) => replica);
    const rows = this.#host.tree.snapshot();
    try {
      const environment = await this.#statistics.combine(replicas, keyspace, ids, revision);
      const runner = await this.#compile(request);
      const access = runner.access(environment, request.resume);
      if (ids.length > 0 && !suitsSeveralRanges(request.plan, access, ranges.length)) return undefined;
      const usual = isInKeyOrder(request.plan) ? KEY_ORDER_READS_MAX : PAGE_READS_MAX;
      const readsMax = this.#host.buggify('short-page') ? 2 : usual;
      const target = { keyspace, ranges, indexes, view, rows };
      const page = await this.#readPage(request, runner, access, target, readsMax);
      return { page, covered: new Set(ranges.map(({ requested }) => requested)) };
    } finally {
      rows.release();
    }
  }

  /** Returns undefined if the node lacks the program of the request. @throws QueryRequestError, CostError */
  decode(view: Uint8Array): QueryRequest | undefined | Promise<QueryRequest | undefined> {
    if (this.#last !== undefined && equalBytes(this.#last.bytes, view)) return this.#last.request;
    const bytes = view.slice();
    const steps = PROGRAM_BYTE_STEPS * bytes.length;
    const decode = (): QueryRequest | undefined => {
      if (steps >= SHARED_STEPS_MIN) this.#turns.charge(steps);
      const request = decodeQueryRequest(bytes, this.#programs);
      this.#last = request && { bytes, request };
      return request;
    };
    // One frame can have many long statements.
    return steps >= SHARED_STEPS_MIN && this.#turns.isOver ? this.#turns.wait().then(decode) : decode();
  }

  async encode(page: PageAnswer): Promise<Uint8Array> {
    // The last row can have filled the turn, and made the page large.
    if (this.#turns.isOver) await this.#turns.wait();
    const response = encodePageAnswer(page);
    this.#turns.charge(response.length >>> 1);
    if (this.#turns.isOver) await this.#turns.wait();
    return response;
  }

  #locate(scan: RangeScan, revision: number): RangeScan & SourceRange {
    const { horizon } = this.#host.tree;
    return {
      ...scan,
      space: findLocalEntrySpace(this.#ranges, horizon, scan.replica, revision, scan.bounds),
    };
  }

  /** A long statement is decoded, compiled and run in different turns. */
  async #compile({ plan, keys, call }: SentStatement): Promise<SelectRunner> {
    if (plan.steps >= SHARED_STEPS_MIN) {
      this.#turns.charge(plan.steps);
      if (this.#turns.isOver) await this.#turns.wait();
      this.#turns.charge(plan.steps);
    }
    return new SelectRunner(plan, keys, this.#host.kernels, call);
  }

  async #readPage(
    request: PageQuery,
    runner: SelectRunner,
    access: AccessPath,
    { keyspace, ranges, indexes, view, rows }: ScanTarget,
    readsMax: number,
  ): Promise<PageAnswer> {
    const source = new TreeSource(rows, keyspace, ranges, view, indexes, this.#turns);
    const { plan, keys, after, resume, rowsMax, wantsAll, cutoff, explain, hidden } = request;
    const recorder = hidden && new SpanRecorder();
    const { work, ...page } = await runner.runBy(access, source, {
      recorder,
      hidden,
      after,
      resume,
      rowsMax,
      wantsAll,
      cutoff,
      readsMax,
      readBytesMax: PAGE_READ_BYTES_MAX,
    });
    const { entries, rows: read, bytes, steps } = work;
    const ms = keys === undefined || work.access.kind === 'keys' ? source.workedMs : undefined;
    // The versions of an index include those of hidden rows (ADR 0117).
    const skipped = explain && keys === undefined ? source.versionsSkipped : undefined;
    const { revision, nowMs } = view;
    const checks =
      recorder &&
      (await buildReadChecks(
        {
          tree: rows,
          revision,
          nowMs,
          indexes,
          pacing: this.#turns,
          version: ranges[0].replica.proposals.version,
        },
        { statement: request, keyspace, ranges, spans: recorder.spans },
      ));
    return {
      ...page,
      checks,
      cost: { entries, rows: read, bytes, steps, ms, skipped },
      plan: explain ? explainPlan(plan, work.access, keys === undefined) : undefined,
    };
  }
}

/** What a page is read from. */
interface ScanTarget {
  readonly keyspace: number;
  readonly ranges: readonly (RangeScan & SourceRange)[];
  readonly indexes: readonly RangeIndex[];
  readonly view: SourceView;
  /** A snapshot of the tree. */
  readonly rows: Reads;
}

/**
 * Whether the path for the union of some ranges is as good as their own paths would be. Sorting entries by key and intersecting
 * indexes have limits that each range could meet by itself, and with that much to read, a request for each range costs little.
 */
function suitsSeveralRanges(plan: SelectPlan, access: AccessPath, ranges: number): boolean {
  if (countIndexSpans(access) * ranges > MERGED_SEEKS_MAX) return false;
  if (access.cost <= CHEAP_COST_MAX + REQUEST_COST * ranges) return true;
  if (access.kind === 'keys') return !isInKeyOrder(plan) || plan.where === undefined;
  return access.kind === 'index' && (!isInKeyOrder(plan) || access.isSortedByKey);
}

function countIndexSpans(access: AccessPath): number {
  if (access.kind === 'keys') return 0;
  if (access.kind === 'index') return access.spans.length;
  const paths = access.kind === 'union' ? access.branches.map(({ path }) => path) : access.parts;
  return paths.reduce((sum, path) => sum + countIndexSpans(path), 0);
}
