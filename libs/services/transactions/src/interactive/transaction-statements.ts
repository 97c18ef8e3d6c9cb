import { EMPTY_BYTES, type Revision, utf8 } from '@holdfast/io';
import {
  type Content,
  isWriting,
  type PendingWrites,
  type StatementPage,
  type StatementRequest,
  type StatementRunner,
  type TransactionEffects,
  type TransactionState,
} from '@holdfast/query';
import type { RequestedStep } from '@holdfast/transport';
import { HoldfastError, keyBehind } from '@holdfast/wire';
import type { Attempt, ReadInterval, StatementRead } from './attempt.ts';
import { selectWrites } from '../lists/list-pages.ts';
import { LIST_STATEMENTS_MAX, type ListRunner } from '../lists/statement-list.ts';

/** The text and the parameters of the statements that share a request, in characters. A larger statement is sent alone. */
const SHARED_CHARS_MAX = 256 * 1024;
/** `await` and `Promise.all` start a query in a later microtask. A group waits for so many of them. */
const GROUP_MICROTASKS = 3;

/** A larger result is not kept for a later attempt. */
const KEPT_ROWS_MAX = 100;
/** A result of an earlier attempt would have an earlier time than the statements before it. */
const READS_TIME = /\b(?:NOW|CURRENT_TIMESTAMP)/i;

/** Runs one statement or several. */
export interface PageRunner extends StatementRunner, Pick<ListRunner, 'pages'> {
  /** Its requests are few and stay in this process, so each has all pending writes. */
  readonly takesAllWrites?: boolean | undefined;
}

/** The reads of an earlier attempt whose checks have held at a later revision. */
export interface HeldReads {
  readonly reads: readonly StatementRead[];
  readonly revision: Revision;
}

type ListWrites = () => readonly RequestedStep[];

/** The first execution of a statement, at its place among the calls of the transaction. */
interface Call {
  readonly request: StatementRequest;
  /** How the error of one of its rows names it at the commit. Default: by the beginning of its text. */
  readonly name?: string | undefined;
  /** The state of the pending writes that it sees. */
  position: number;
  /** Undefined while nobody has asked for the rows of a `SELECT`. */
  result: PromiseWithResolvers<StatementPage> | undefined;
}

/** Consecutive statements that wait for their turn together. */
interface Group {
  readonly calls: Call[];
  /** `Attempt.calls` with this group as the last one. */
  readonly place: number;
  isOpen: boolean;
}

/**
 * Runs the statements of one attempt of a transaction, and adds their checks and writes to it (ADR 0129). Those that are started
 * together share a request (ADR 0174).
 */
export class TransactionStatements {
  readonly #attempt: Attempt;
  readonly #statements: PageRunner;
  /** The texts that have turned out to need all pending writes. */
  readonly #unnamed = new Set<string>();
  /** The results of {@link HeldReads}, by the names of their statements. */
  readonly #held: ReadonlyMap<string, StatementRead['whole']>;
  #group: Group | undefined;

  /** @param held its revision is the snapshot of this attempt, so its statements need not run again */
  constructor(attempt: Attempt, statements: PageRunner, held?: HeldReads) {
    this.#attempt = attempt;
    this.#statements = statements;
    this.#held = new Map(
      held?.reads.map(({ name, whole }) => [
        name,
        whole && { ...whole, page: { ...whole.page, revision: held.revision } },
      ]),
    );
  }

  /** The runner for one query object. Its first execution takes its place among the calls of the transaction now. */
  createRunner(first: StatementRequest, name?: string): StatementRunner {
    const call: Call = { request: first, name, position: 0, result: undefined };
    return isWriting(first.text) ? this.#startWriting(call) : this.#prepareReading(call);
  }

  /** Later calls wait for the statement, so it cannot wait to be awaited. It has a single page. */
  #startWriting(call: Call): StatementRunner {
    const attempt = this.#attempt;
    const result = this.#start(call);
    this.#join(call);
    // Unless the function asks for the result, it would not learn of rows that have failed.
    attempt.unfinished++;
    return {
      page: () => {
        attempt.open().unfinished--;
        return result;
      },
    };
  }

  #prepareReading(first: Call): StatementRunner {
    let [call, group] = [first, this.#join(first)];
    let executions = 0;
    return {
      page: (request) => {
        if (request.cursor === undefined && executions++ > 0) {
          call = { request, position: 0, result: undefined };
          group = this.#join(call);
        }
        if (request.cursor === undefined && group.isOpen) return this.#start(call);
        // All pages show the writes from before the first one, so that a loop does not meet the rows that it writes.
        const placed = call;
        return this.#attempt.request((writes) => this.#readWith(request, writes, placed.position));
      },
    };
  }

  #start(call: Call): Promise<StatementPage> {
    const attempt = this.#attempt.open();
    call.result = Promise.withResolvers();
    attempt.unfinished++;
    const end = (): void => void attempt.unfinished--;
    // This also keeps a rejection that nobody awaits from being unhandled.
    call.result.promise.then(end, end);
    return call.result.promise;
  }

  /** Adds a statement to the group that is the last call of the transaction, or to a new one. */
  #join(call: Call): Group {
    const attempt = this.#attempt;
    if (this.#group?.isOpen !== true || this.#group.place !== attempt.calls) {
      const group: Group = { calls: [], place: attempt.calls + 1, isOpen: true };
      this.#group = group;
      void attempt.inOrder((writes) => this.#runGroup(group, writes));
    }
    this.#group.calls.push(call);
    return this.#group;
  }

  /** Settles all calls of the group, and does not throw. */
  async #runGroup(group: Group, writes: PendingWrites): Promise<void> {
    for (let i = 0; i < GROUP_MICROTASKS; i++) await Promise.resolve();
    group.isOpen = false;
    const { calls } = group;
    const started = calls.filter(({ result }) => result !== undefined);
    let [ended, isShared] = [0, true];
    let received: StatementPage[] = [];
    for (const call of calls) {
      call.position = writes.position;
      if (call.result === undefined) continue;
      try {
        const held = received.length === 0 ? this.#findHeld(call.request, writes) : undefined;
        if (held !== undefined) received = [held];
        const shared = received.length === 0 && isShared ? takeShared(started, ended) : [];
        if (shared.length > 1) {
          received = await this.#readShared(shared, writes);
          isShared = received.length > 0;
        }
        const ready = received.shift();
        if (ready?.transaction?.needsAllWrites === true) this.#unnamed.add(call.request.text);
        const page =
          ready === undefined || ready.transaction?.needsAllWrites === true
            ? await this.#readWith(call.request, writes, call.position)
            : this.#accept(call.request, ready, () => listSeen(call.request, writes, call.position));
        const steps = page.transaction?.writes ?? [];
        for (const step of steps) writes.add(step, true);
        if (steps.length > 0)
          this.#attempt.statementWrites.push({ name: call.name, text: call.request.text, steps });
        const excess = steps.length === 0 ? undefined : writes.findExcess();
        if (excess !== undefined) this.#attempt.abort(excess);
        call.result.resolve(page);
      } catch (error) {
        call.result.reject(error);
      }
      ended++;
    }
  }

  /** The result of the same statement in an earlier attempt, if it has seen the same pending writes. */
  #findHeld(request: StatementRequest, pending: PendingWrites): StatementPage | undefined {
    const whole = this.#held.size === 0 ? undefined : this.#held.get(toName(request));
    if (whole === undefined || READS_TIME.test(request.text)) return undefined;
    const [before, now] = [whole.listWrites(), listSeen(request, pending, pending.position)];
    return before.length === now.length && before.every((step, i) => step === now[i])
      ? whole.page
      : undefined;
  }

  /** Returns no pages if the error can be that of a later statement. Each then runs alone, and gets its own result. */
  async #readShared(requests: readonly StatementRequest[], pending: PendingWrites): Promise<StatementPage[]> {
    const attempt = this.#attempt;
    const transaction = this.#selectWrites(requests, pending, pending.position);
    const statements = requests.map(({ text, parameters, parameterTypes }) => ({
      text,
      parameters,
      parameterTypes,
    }));
    const { pages } = await attempt.readAtSnapshot(async (revision) => {
      const { deadlineMs, signal } = attempt;
      const all = await this.#statements
        .pages({ statements, revision, transaction, deadlineMs, signal })
        .catch((error: unknown) => {
          if (error instanceof HoldfastError && !error.retryable) return [];
          throw error;
        });
      return {
        pages: [...all],
        revision: all.find((page) => page.revision !== 0)?.revision ?? (0 as Revision),
      };
    });
    return pages;
  }

  /**
   * Replaces the intervals of scans by statements that read them, for a client that does not know the ranges.
   *
   * @throws HoldfastError `HF_CONFLICT` if a statement finds other rows than its scan, because the cluster has lost writes since
   */
  async readIntervals(): Promise<void> {
    const read = async ({ keyspace, start, end, rows }: ReadInterval): Promise<void> => {
      const [count, newest] = [rows.length, rows.reduce((most, row) => Math.max(most, row.revision), 0)];
      const text = `SELECT COUNT(*) AS n, MAX(t._revision) AS newest FROM ${quote(keyspace)} AS t`;
      const page = await this.#read({ text, parameters: [] }, { writes: [], interval: { start, end } });
      const found = JSON.parse(page.rows[0]) as { readonly n: number; readonly newest: number | null };
      if (found.n !== count || (found.newest ?? 0) !== newest)
        throw new HoldfastError('HF_CONFLICT', { detail: 'the rows of a scan have changed' });
    };
    await Promise.all(this.#attempt.intervals.splice(0).map(read));
  }

  /** The value of a key after steps that only a coordinator can evaluate. Its row is then checked as a whole. */
  async readPending(
    keyspace: string,
    key: Uint8Array,
    writes: readonly RequestedStep[],
  ): Promise<Content | undefined> {
    const text = `SELECT t._content_type AS type, t._value AS document FROM ${quote(keyspace)} AS t`;
    const interval = { start: key, end: keyBehind(key) ?? EMPTY_BYTES };
    const row = (await this.#read({ text, parameters: [] }, { writes, interval })).rows.at(0);
    if (row === undefined) return undefined;
    // The document keeps its text.
    const at = row.indexOf(',"document":');
    const { type } = JSON.parse(`${row.slice(0, at)}}`) as { readonly type: string };
    return { contentType: utf8(type), value: utf8(row.slice(at + ',"document":'.length, -1)) };
  }

  /** Sends the pending writes that the statement can see, as they were at a position. */
  async #readWith(
    request: StatementRequest,
    pending: PendingWrites,
    position: number,
  ): Promise<StatementPage> {
    const read = (): Promise<StatementPage> =>
      this.#read(request, this.#selectWrites([request], pending, position), () =>
        listSeen(request, pending, position),
      );
    const page = await read();
    if (page.transaction?.needsAllWrites !== true) return page;
    this.#unnamed.add(request.text);
    return read();
  }

  #selectWrites(
    requests: readonly StatementRequest[],
    pending: PendingWrites,
    position: number,
  ): TransactionState {
    const needsAll = this.#statements.takesAllWrites ?? requests.some(({ text }) => this.#unnamed.has(text));
    const isPartial = needsAll ? false : undefined;
    return selectWrites(pending, requests, { isChecked: this.#attempt.isChecked, isPartial }, position);
  }

  /** An error can follow from rows that no check covers, so it fails the attempt. */
  async #read(
    request: StatementRequest,
    transaction: TransactionState,
    listWrites?: ListWrites,
  ): Promise<StatementPage> {
    const attempt = this.#attempt;
    const page = await attempt.readAtSnapshot((revision) =>
      this.#statements.page({
        ...request,
        revision,
        transaction,
        deadlineMs: attempt.deadlineMs,
        signal: attempt.signal,
      }),
    );
    return this.#accept(request, page, listWrites);
  }

  /** Adds the checks of a page to the attempt. @param listWrites undefined if no later attempt may reuse the page */
  #accept(request: StatementRequest, page: StatementPage, listWrites: ListWrites | undefined): StatementPage {
    const attempt = this.#attempt;
    const { checks, scope } = page.transaction as TransactionEffects;
    const isWhole = listWrites !== undefined && request.cursor === undefined && page.cursor === undefined;
    const whole = isWhole && page.rows.length <= KEPT_ROWS_MAX ? { page, listWrites } : undefined;
    if (checks.length > 0)
      attempt.statementReads.push({ checks, scope, text: request.text, name: toName(request), whole });
    // Changes get their revision at the commit. That of the snapshot would name a state without them.
    return page.changes === undefined ? page : { ...page, revision: 0 as Revision };
  }
}

function toName({ text, parameters, parameterTypes }: StatementRequest): string {
  return JSON.stringify([text, parameters, parameterTypes]);
}

/** All pending writes in the keyspaces of a statement, at a position. */
function listSeen(
  request: StatementRequest,
  pending: PendingWrites,
  position: number,
): readonly RequestedStep[] {
  return selectWrites(pending, [request], { isChecked: false, isPartial: false }, position).writes;
}

/** The statements from this position on that fit into one request. */
function takeShared(calls: readonly Call[], from: number): readonly StatementRequest[] {
  const requests: StatementRequest[] = [];
  let chars = 0;
  for (const { request } of calls.slice(from, from + LIST_STATEMENTS_MAX)) {
    chars += request.parameters.reduce((sum, { length }) => sum + length, request.text.length);
    if (chars > SHARED_CHARS_MAX) break;
    requests.push(request);
  }
  return requests;
}

function quote(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}
