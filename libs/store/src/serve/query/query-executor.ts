import { type Clock, EMPTY_BYTES, equalBytes, type Kernels, type KeyInterval, utf8 } from '@holdfast/io';
import type { Reads, Tree } from '@holdfast/lsm';
import {
  AccessGoneError,
  checkLookup,
  decodeQueryRequest,
  encodeJointAnswer,
  encodePageAnswer,
  explainPlan,
  IndexNotReadyError,
  ProgramCache,
  QueryError,
  type QueryRequest,
  QueryRequestError,
  SpanRecorder,
  type SelectPlan,
  SelectRunner,
} from '@holdfast/query';
import { CostError, type Pacer, PROGRAM_BYTE_STEPS } from '@holdfast/expression';
import type { DataRequestReader, ErrorCode } from '@holdfast/wire';
import { encodeSchemaJson } from '@holdfast/catalog';
import { isMaintained } from '../../range/state/indexes/range-index.ts';
import { toTreeInterval } from '../../range/state/indexes/row-bounds.ts';
import type { Replica } from '../../range/replica.ts';
import type { Ranges } from '../../range/ranges.ts';
import { type JointHost, MultiRangePages, type JointReads } from './multi-range-pages.ts';
import { buildReadChecks } from './read-check.ts';
import { QueryStatistics } from './statistics.ts';
import { SHARED_STEPS_MIN, type SourceView, TreeSource } from './tree-source.ts';
import { findLocalEntrySpace } from '../../range/local-entry-space.ts';

export interface QueryHost {
  readonly clock: Clock;
  readonly tree: Tree;
  readonly kernels: Kernels;
}

/** Limits for the reads of one response: rows and entries, and their bytes. The caller continues after them. */
const PAGE_READS_MAX = 100_000;
const PAGE_READ_BYTES_MAX = 32 * 1024 * 1024;

/** The error for a request that the range cannot execute. */
export interface QueryRefusal {
  readonly code: ErrorCode;
  readonly detail: string;
}

/** Undefined for errors that are not caused by the request. */
export function toQueryRefusal(error: unknown): QueryRefusal | undefined {
  if (error instanceof QueryError) return { code: 'HF_QUERY_INVALID', detail: error.message };
  if (error instanceof QueryRequestError) return { code: 'HF_BAD_REQUEST', detail: error.message };
  if (error instanceof CostError) return { code: 'HF_QUERY_TOO_LARGE', detail: error.message };
  if (error instanceof IndexNotReadyError) return { code: 'HF_CONFLICT', detail: error.message };
  if (error instanceof AccessGoneError) {
    return { code: 'HF_CONFLICT', detail: 'the index that the previous page used is no longer available' };
  }
  return undefined;
}

/** Executes requests about the rows of a range: pages of statements, and plans. */
export class QueryExecutor {
  readonly #host: QueryHost;
  readonly #statistics: QueryStatistics;
  /** Shared by all statements of the node. */
  readonly #turns: Pacer;
  /** Usually, all ranges of a node get the same request in one frame. */
  #last: { readonly bytes: Uint8Array; readonly request: QueryRequest } | undefined;

  readonly #programs = new ProgramCache();
  readonly #jointHost: JointHost;

  readonly #ranges: Pick<Ranges, 'get'>;

  constructor(host: QueryHost, ranges: Pick<Ranges, 'get'>, pacer: Pacer) {
    this.#ranges = ranges;
    this.#host = host;
    this.#turns = pacer;
    this.#jointHost = {
      pacing: this.#turns,
      kernels: host.kernels,
      environment: (...place) => this.#statistics.environment(...place),
      entrySpaceAt: (...place) => findLocalEntrySpace(ranges, host.tree.horizon, ...place),
    };
    this.#statistics = new QueryStatistics(host.tree, host.clock, this.#turns);
  }

  /** @throws errors that {@link toQueryRefusal} converts, and CorruptionError */
  async execute(
    replica: Replica,
    reader: DataRequestReader,
    op: number,
    view: SourceView,
    joint: JointReads,
  ): Promise<Uint8Array> {
    // A snapshot, because old versions can be dropped during the request.
    const rows = this.#host.tree.snapshot();
    try {
      return await this.#execute(replica, reader, op, view, joint, rows);
    } finally {
      rows.release();
    }
  }

  async #execute(
    replica: Replica,
    reader: DataRequestReader,
    op: number,
    view: SourceView,
    joint: JointReads,
    rows: Reads,
  ): Promise<Uint8Array> {
    const keyspace = reader.keyspaceId(op);
    // The range contains all of these keys: see `holdsKeysOf`.
    const requested = { start: reader.key(op).slice(), end: reader.endKey(op).slice() };
    const read = this.#read(reader.value(op));
    const request = read instanceof Promise ? await read : read;
    switch (request?.kind) {
      case undefined:
      case 'probe':
        return EMPTY_BYTES;
      case 'schema': {
        const schema = replica.descriptor.schemas?.find((one) => one.keyspace === keyspace);
        return schema === undefined ? EMPTY_BYTES : encodeSchemaJson(schema);
      }
      case 'pages': {
        const { plan } = request;
        if (plan.steps >= SHARED_STEPS_MIN) await this.#beginCompiling(plan);
        const pages = new MultiRangePages(this.#jointHost, request, plan, keyspace, rows);
        return encodeJointAnswer(await pages.read(joint, view.revision));
      }
      case 'plan':
      case 'page':
        return this.#statement(request, replica, keyspace, requested, view, rows);
    }
  }

  /** Each range compiles the statement again. A long one is decoded, compiled and run in different turns. */
  async #beginCompiling({ steps }: SelectPlan): Promise<void> {
    this.#turns.charge(steps);
    if (this.#turns.isOver) await this.#turns.wait();
    this.#turns.charge(steps);
  }

  #read(view: Uint8Array): QueryRequest | undefined | Promise<QueryRequest | undefined> {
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

  async #statement(
    request: QueryRequest & { readonly kind: 'plan' | 'page' },
    replica: Replica,
    keyspace: number,
    requested: KeyInterval,
    view: SourceView,
    rows: Reads,
  ): Promise<Uint8Array> {
    const [{ descriptor }, { plan }] = [replica, request];
    const bounds = toTreeInterval(keyspace, requested.start, requested.end);
    const space = findLocalEntrySpace(this.#ranges, this.#host.tree.horizon, replica, view.revision, bounds);
    const known = await this.#statistics.environment(replica, keyspace, view.revision);
    const environment = space === undefined ? { ...known, indexes: [] } : known;
    if (plan.steps >= SHARED_STEPS_MIN) await this.#beginCompiling(plan);
    const runner = new SelectRunner(plan, request.keys, this.#host.kernels, request.call);
    const hasEstimates = request.keys === undefined;
    if (request.kind === 'plan') {
      const later = descriptor.indexes
        .filter((index) => index.keyspace === keyspace && isMaintained(index))
        .map((index) => ({ ...index, isReady: index.state === 'ready' }));
      checkLookup(plan, request.keys, known, later);
      return utf8(JSON.stringify(explainPlan(plan, runner.access(environment), hasEstimates)));
    }
    const source = new TreeSource(
      rows,
      space ?? replica.id,
      keyspace,
      bounds,
      view,
      descriptor.indexes,
      this.#turns,
    );
    const { after, resume, rowsMax, wantsAll, cutoff, explain, hidden } = request;
    const recorder = hidden && new SpanRecorder();
    const { work, ...page } = await runner.run(source, environment, {
      recorder,
      hidden,
      after,
      resume,
      rowsMax,
      wantsAll,
      cutoff,
      readsMax: PAGE_READS_MAX,
      readBytesMax: PAGE_READ_BYTES_MAX,
    });
    const { entries, rows: read, bytes, steps } = work;
    const ms = request.keys === undefined || work.access.kind === 'keys' ? source.workedMs : undefined;
    // The versions of an index include those of hidden rows (ADR 0148).
    const skipped = explain && request.keys === undefined ? source.versionsSkipped : undefined;
    const { revision, nowMs } = view;
    const checks =
      recorder &&
      (await buildReadChecks(
        { tree: rows, revision, nowMs, indexes: descriptor.indexes, pacing: this.#turns },
        { statement: request, keyspace, requested, space, spans: recorder.spans },
      ));
    // The last row can have filled the turn, and made the page large.
    if (this.#turns.isOver) await this.#turns.wait();
    const response = encodePageAnswer({
      ...page,
      checks,
      cost: { entries, rows: read, bytes, steps, ms, skipped },
      plan: explain ? explainPlan(plan, work.access, hasEstimates) : undefined,
    });
    this.#turns.charge(response.length >>> 1);
    if (this.#turns.isOver) await this.#turns.wait();
    return response;
  }
}
