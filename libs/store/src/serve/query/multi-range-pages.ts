import type { Kernels, KeyInterval, RangeId } from '@holdfast/io';
import type { Reads } from '@holdfast/lsm';
import {
  type AccessPath,
  type JointAnswer,
  NO_RESULTS,
  type PageAnswer,
  type QueryRequest,
  type SelectPlan,
  SelectRunner,
  type PlanningContext,
} from '@holdfast/query';
import { CostError, type Pacing } from '@holdfast/expression';
import { toTreeInterval } from '../../range/state/indexes/row-bounds.ts';
import { rangeCovers } from '../../range/state/descriptor.ts';
import type { ConfirmedRanges } from '../../range/batched-read-index.ts';
import type { Replica } from '../../range/replica.ts';
import { EntryProbe } from './entry-probe.ts';
import { type SourceView, TreeSource } from './tree-source.ts';

/** Limits for all ranges of a request together. Those behind them are asked again, one by one. */
const READS_MAX = 100_000;
const READ_BYTES_MAX = 32 * 1024 * 1024;
const ANSWER_CHARS_MAX = 1024 * 1024;
/**
 * The first request of a statement leaves ranges with higher costs to the next ones, and those behind this number of reads:
 * the first ranges may have enough rows. The unit of the cost is a row of a scan.
 */
const FIRST_COST_MAX = 5000;
const FIRST_READS_MAX = 10_000;
/** Rows and entries that are read before other work gets a turn. */
const READS_PER_TURN = 512;

type MultiRangeRequest = QueryRequest & { readonly kind: 'pages' };

/** What the ranges of this node have in common for a request. */
export interface JointHost {
  readonly kernels: Kernels;
  readonly pacing: Pacing;
  environment(replica: Replica, keyspace: number, revision: number): Promise<PlanningContext>;
  entrySpaceAt(replica: Replica, revision: number, rows: KeyInterval): RangeId | undefined;
}

/** How the ranges of a request are read. */
export interface JointReads {
  /** See `BatchedReadIndex.confirm`. */
  confirm(replicas: readonly Replica[], revision: number): Promise<ConfirmedRanges>;
  /** A revision at or above all that the cluster has acknowledged before the call; undefined when this node is cut off. */
  latest(): Promise<number | undefined>;
  /** Undefined: this node does not have the range. */
  getReplica(range: number): Replica | undefined;
  /**
   * Reads end with an exception where an expired row has to be hidden first.
   * @param since the response is also valid at this revision, at which a row that has expired later was visible
   */
  createView(replica: Replica, since: number): SourceView;
}

/** Reads the first pages of a statement in many ranges, which share the compiled statement and its access path. */
export class MultiRangePages {
  readonly #host: JointHost;
  readonly #query: MultiRangeRequest;
  readonly #runner: SelectRunner;
  readonly #keyspace: number;
  readonly #rows: Reads;
  readonly #paths = new Map<string, AccessPath>();
  /** For the first path by an index. */
  #probe: EntryProbe | undefined;
  /** A range has too much to read for the first request, or has exceeded a limit. */
  #isLong = false;

  constructor(
    host: JointHost,
    query: MultiRangeRequest,
    plan: SelectPlan,
    keyspace: number,
    /** A snapshot of the tree. */
    rows: Reads,
  ) {
    this.#host = host;
    this.#query = query;
    this.#runner = new SelectRunner(plan, query.keys, host.kernels, query.call);
    this.#keyspace = keyspace;
    this.#rows = rows;
  }

  async read(reads: JointReads, revision: number): Promise<JointAnswer> {
    const { ranges, isFirst } = this.#query;
    const bounds = ranges.map(({ start, end }) => toTreeInterval(this.#keyspace, start, end));
    const covers = (replica: Replica | undefined, i: number): replica is Replica =>
      replica?.isMember === true && rangeCovers(replica.descriptor, bounds[i]!.start, bounds[i]!.end);
    const replicas = ranges.map(({ range }, i) => {
      const replica = reads.getReplica(range);
      return covers(replica, i) ? replica : undefined;
    });
    // The snapshot has all that was acknowledged here before, also in ranges that have to be asked by themselves.
    const since = replicas.reduce((most, replica) => Math.max(most, replica?.applied.revision ?? 0), 0);
    const { readable, complete } = await reads.confirm(
      replicas.filter((replica) => replica !== undefined),
      revision,
    );
    if (isFirst && !replicas.every((replica) => replica !== undefined && complete.has(replica))) {
      // Another node may have acknowledged writes of these ranges, which the statement has to show.
      return { pages: ranges.map(() => undefined), since: await reads.latest() };
    }
    const pages: (PageAnswer | undefined)[] = [];
    let readsLeft = isFirst ? FIRST_READS_MAX : READS_MAX;
    let [bytesLeft, charsLeft] = [READ_BYTES_MAX, ANSWER_CHARS_MAX];
    let readsInTurn = 0;
    for (const [i, replica] of replicas.entries()) {
      const hasLimits = readsLeft > 0 && bytesLeft > 0 && charsLeft > 0 && !this.#isLong;
      if (!covers(replica, i) || !readable.has(replica) || !hasLimits) {
        pages.push(undefined);
        continue;
      }
      const view = reads.createView(replica, isFirst ? since : revision);
      const isEmpty = this.#isEmpty(replica, revision);
      const page = (isEmpty instanceof Promise ? await isEmpty : isEmpty)
        ? NO_RESULTS
        : await this.#page(replica, bounds[i]!, view, readsLeft, bytesLeft);
      pages.push(page);
      const { entries, rows, bytes } = page?.cost ?? NO_RESULTS.cost;
      readsLeft -= entries + rows;
      bytesLeft -= bytes;
      for (const { text, order } of page?.rows ?? []) charsLeft -= text.length + order.length;
      for (const { key, rank = '', values, parts } of page?.groups ?? []) {
        for (const item of [key, rank, ...values, ...parts.flat()]) charsLeft -= String(item).length;
      }
      readsInTurn += entries + rows + 1;
      if (readsInTurn < READS_PER_TURN) continue;
      readsInTurn = 0;
      await view.turn();
    }
    return { pages, since: isFirst ? since : undefined };
  }

  /** Whether the range certainly has no results. False also when only the range itself can say that. */
  #isEmpty(replica: Replica, revision: number): Promise<boolean> | boolean {
    const { descriptor } = replica;
    if (this.#probe === undefined || descriptor.closed.has(this.#keyspace)) return false;
    const space = this.#host.entrySpaceAt(replica, revision, descriptor);
    if (space === undefined) return false;
    try {
      const isEmpty = this.#probe.isEmpty(space, descriptor.indexes);
      return isEmpty instanceof Promise ? isEmpty.catch(() => false) : isEmpty;
    } catch {
      return false;
    }
  }

  /** Any failure ends only this page: the range reports it when it is asked by itself. */
  async #page(
    replica: Replica,
    bounds: KeyInterval,
    view: SourceView,
    readsMax: number,
    readBytesMax: number,
  ): Promise<PageAnswer | undefined> {
    const { after, rowsMax, wantsAll, isFirst } = this.#query;
    const { descriptor } = replica;
    const keyspace = this.#keyspace;
    if (descriptor.closed.has(keyspace)) return undefined;
    // The range can have been split while the probe read from the disk.
    if (!rangeCovers(descriptor, bounds.start, bounds.end)) return undefined;
    const space = this.#host.entrySpaceAt(replica, view.revision, bounds);
    try {
      const access = await this.#accessTo(replica, space !== undefined, view.revision);
      this.#isLong = isFirst && access.cost > FIRST_COST_MAX;
      if (this.#isLong) return undefined;
      const source = new TreeSource(
        this.#rows,
        space ?? replica.id,
        keyspace,
        bounds,
        view,
        descriptor.indexes,
        this.#host.pacing,
      );
      const request = { after, resume: undefined, rowsMax, wantsAll, readsMax, readBytesMax };
      const { work, ...page } = await this.#runner.runBy(access, source, request);
      const { entries, rows, bytes, steps } = work;
      return { ...page, cost: { entries, rows, bytes, steps }, plan: undefined };
    } catch (error) {
      // The statement is going to fail, so the other ranges are not worth their work.
      if (error instanceof CostError) this.#isLong = true;
      return undefined;
    }
  }

  /** Ranges of similar size with the same indexes use the same path. */
  async #accessTo(replica: Replica, hasSpace: boolean, revision: number): Promise<AccessPath> {
    const known = await this.#host.environment(replica, this.#keyspace, revision);
    const environment = hasSpace ? known : { ...known, indexes: [] };
    const size = Math.clz32(environment.rows.count);
    const name = `${size}/${environment.indexes.map(({ id }) => id).join()}`;
    let access = this.#paths.get(name);
    if (access === undefined) this.#paths.set(name, (access = this.#runner.access(environment)));
    // The probe also finds hidden entries, and the coordinator charges less for a range that it has found empty.
    if (this.#query.keys === undefined) this.#probe ??= EntryProbe.of(access, this.#rows, revision);
    return access;
  }
}
