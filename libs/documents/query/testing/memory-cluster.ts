import type { Row } from '@holdfast/expression';
import type { IndexFields } from '@holdfast/index';
import {
  type Clock,
  compareBytes,
  EMPTY_BYTES,
  equalBytes,
  type KeyspaceId,
  type RangeId,
  revision,
  utf8,
  Prng,
} from '@holdfast/io';
import { ChangeRunner } from '@holdfast/transactions';
import type { Operation, OpResult, RangePart, Transport } from '@holdfast/transport';
import { HoldfastError, OpKind } from '@holdfast/wire';
import { createDefinition } from '@holdfast/schema';
import { toKeyspaceSchema } from '../src/bind/keyspace-schema.ts';
import type { KeyspaceSchema } from '../src/bind/schema-catalog.ts';
import { QueryCoordinator } from '../src/coordinator/query-coordinator.ts';
import type { StatementPage, StatementRequest } from '../src/coordinator/statement.ts';
import { AccessGoneError, SelectRunner } from '../src/execute/page.ts';
import { encodePageAnswer } from '../src/message/page-response.ts';
import { ProgramCache } from '../src/message/program-cache.ts';
import { decodeQueryRequest } from '../src/message/query-request.ts';
import { explainPlan } from '../src/plan/explain.ts';
import { checkLookup } from '../src/plan/table-plan.ts';
import { MemorySource } from './memory-source.ts';
import { findSchema, NOW_MS } from './run-query.ts';

export interface MemoryKeyspace {
  readonly rows: readonly Row[];
  readonly indexes?: readonly IndexFields[];
  /** The keys at which further ranges begin, in order. */
  readonly splits?: readonly string[];
  /** The revision that the clock of its leaders has reached. Default: 1. */
  readonly latest?: number;
  /** A JSON Schema. */
  readonly schema?: object;
}

/** The real coordinator over ranges in memory, whose rows are the same at every revision. Time passes only while they answer. */
export class MemoryCluster {
  readonly keyspaces = new Map<string, MemoryKeyspace>();
  /** Rows and entries that a range reads for one page. */
  readsMax = 100_000;
  /** The duration of each page of a range, in milliseconds. They are read one after the other. */
  pageMs = 0;
  /** Rows and entries that have been read so far. */
  reads = 0;
  /** The revisions that pages were requested for; undefined = the latest one. */
  readonly revisions = new Set<number | undefined>();
  /** Those of a node with all ranges. Replace it to restart that. */
  programs: ProgramCache = new ProgramCache();
  /** The tasks that the coordinator has left to a later turn. */
  deferred = 0;
  #nowMs = 0;
  #last: Promise<unknown> = Promise.resolve();
  readonly #sources = new WeakMap<MemoryKeyspace, Map<string, MemorySource>>();
  readonly #coordinator: QueryCoordinator;

  constructor() {
    const transport: Pick<Transport, 'deadlineMs' | 'parts' | 'submit'> = {
      deadlineMs: 1000,
      parts: (keyspace, start, end) => this.#parts(String(keyspace), start, end),
      submit: (operation, sink, tag) => {
        const endsAtMs = this.#nowMs + (operation.deadlineMs ?? 0);
        this.#last = this.#last
          .then(() => this.#answer(operation, endsAtMs))
          .then(
            (result) => sink.done(result, tag),
            (error: unknown) =>
              sink.failed(
                error instanceof AccessGoneError
                  ? new HoldfastError('HF_CONFLICT')
                  : (error as HoldfastError),
                tag,
              ),
          );
        return undefined;
      },
    };
    const clock = {
      wallMs: () => NOW_MS,
      monotonicMs: () => this.#nowMs,
      defer: (task: () => void) => {
        this.deferred++;
        void Promise.resolve().then(task);
      },
    };
    this.#coordinator = new QueryCoordinator(transport as Transport, clock as unknown as Clock, {
      schemas: { get: ({ keyspace }) => this.#findSchema(String(keyspace)), forget: () => undefined },
      committer: new ChangeRunner({ ...transport, clock } as unknown as Transport, new Prng(1)),
    });
  }

  get counters(): QueryCoordinator['counters'] {
    return this.#coordinator.counters;
  }

  page(text: string, options: Partial<StatementRequest> = {}): Promise<StatementPage> {
    return this.#coordinator.page({ text, parameters: [], ...options });
  }

  /** The rows of all pages. */
  async all(text: string, options: Partial<StatementRequest> = {}): Promise<Record<string, unknown>[]> {
    const rows: Record<string, unknown>[] = [];
    let { cursor } = options;
    do {
      const page = await this.page(text, { ...options, cursor });
      for (const row of page.rows) rows.push(JSON.parse(row) as Record<string, unknown>);
      ({ cursor } = page);
    } while (cursor !== undefined);
    return rows;
  }

  #findSchema(keyspace: string): KeyspaceSchema {
    const { schema } = this.keyspaces.get(keyspace) ?? {};
    return schema === undefined
      ? findSchema(keyspace)
      : toKeyspaceSchema(createDefinition(JSON.stringify(schema)));
  }

  #parts(keyspace: string, start: Uint8Array, end: Uint8Array): readonly RangePart[] {
    const splits = (this.keyspaces.get(keyspace)?.splits ?? []).map((key) => utf8(key));
    const starts = [start, ...splits.filter((key) => compareBytes(start, key) < 0 && isBefore(key, end))];
    return starts.map((key, i) => ({
      start: key,
      end: starts.at(i + 1) ?? end,
      range: 1 as RangeId,
      keyspaceId: 0 as KeyspaceId,
      generation: 1,
      leader: 0,
    }));
  }

  async #answer(
    { kind, keyspace, key, endKey = EMPTY_BYTES, value = EMPTY_BYTES, revision: at }: Operation,
    endsAtMs: number,
  ): Promise<OpResult> {
    const name = String(keyspace);
    const held = this.keyspaces.get(name);
    if (held === undefined) throw new HoldfastError('HF_KEYSPACE_NOT_FOUND');
    const parts = this.#parts(name, key, endKey);
    const answer = (bytes: Uint8Array): OpResult =>
      ({
        value: bytes,
        revision: revision(at ?? held.latest ?? 1),
        resumeKey: parts.at(1)?.start,
        keyspaceId: [...this.keyspaces.keys()].indexOf(name) + 1,
      }) as OpResult;
    if (kind === OpKind.get) {
      const row = held.rows.find((one) => equalBytes(one.key, key));
      const result = answer(row?.bytes.subarray(row.start, row.end) ?? EMPTY_BYTES);
      const columns = row && {
        revision: revision(row.revision),
        contentType: utf8(row.contentType),
        expiresAtMs: row.expiresAtMs,
      };
      this.reads++;
      return { ...result, snapshot: result.revision, found: row !== undefined, ...columns };
    }
    const request = decodeQueryRequest(value, this.programs);
    if (request?.kind !== 'page' && request?.kind !== 'plan') return answer(EMPTY_BYTES);
    const { plan } = request;
    const source = this.#source(held, parts[0]);
    const runner = new SelectRunner(plan, request.keys, undefined, request.call);
    if (request.kind === 'plan') {
      checkLookup(plan, request.keys, source.environment);
      return answer(utf8(JSON.stringify(explainPlan(plan, runner.access(source.environment), false))));
    }
    this.revisions.add(at);
    const isLate = this.#nowMs + this.pageMs > endsAtMs;
    this.#nowMs = Math.max(this.#nowMs, Math.min(this.#nowMs + this.pageMs, endsAtMs));
    if (isLate) throw new HoldfastError('HF_TIMEOUT');
    const limits = { readsMax: this.readsMax, readBytesMax: Number.POSITIVE_INFINITY };
    const { work, ...page } = await runner.run(source, source.environment, { ...request, ...limits });
    const { access, ...cost } = work;
    this.reads += cost.entries + cost.rows;
    const explained = request.explain ? explainPlan(plan, access, false) : undefined;
    return answer(encodePageAnswer({ ...page, cost: { ...cost, ms: 0 }, plan: explained }));
  }

  #source(held: MemoryKeyspace, { start, end }: RangePart): MemorySource {
    const sources = this.#sources.get(held) ?? new Map<string, MemorySource>();
    const name = `${start.join()}/${end.join()}`;
    const isInside = ({ key }: Row): boolean => compareBytes(start, key) <= 0 && isBefore(key, end);
    const source = sources.get(name) ?? new MemorySource(held.rows.filter(isInside), held.indexes);
    this.#sources.set(held, sources.set(name, source));
    return source;
  }
}

function isBefore(key: Uint8Array, end: Uint8Array): boolean {
  return end.length === 0 || compareBytes(key, end) < 0;
}
