import { asError, compareBytes, EMPTY_BYTES, equalBytes, keyText, type Revision } from '@holdfast/io';
import { PendingWrites, type StatementPage, type TransactionEffects } from '@holdfast/query';
import {
  type CallOptions,
  execute,
  type RequestedCheck,
  type RequestedStep,
  type TransactionOperation,
  type Transport,
} from '@holdfast/transport';
import { badRequest, Consistency, HoldfastError, keyBehind, OpKind } from '@holdfast/wire';
import { CoordinatedParts } from './coordinated-parts.ts';

/** A key that an attempt has read, with its revision; 0 = it had no value. */
export type Read = Pick<RequestedCheck, 'keyspace' | 'key' | 'revision'>;

export interface ReadInterval {
  readonly keyspace: string;
  readonly start: Uint8Array;
  /** Grows while the scan is read. Empty: the end of the keyspace. */
  end: Uint8Array;
  readonly rows: { readonly key: Uint8Array; readonly revision: number }[];
}

/** What a page of a statement has read. */
export interface StatementRead extends Pick<TransactionEffects, 'checks' | 'scope'> {
  readonly text: string;
  /** Equal for statements with the same text and parameters. */
  readonly name: string;
  /** For a whole result: the page, and the pending writes that the statement has seen. */
  readonly whole:
    | { readonly page: StatementPage; readonly listWrites: () => readonly RequestedStep[] }
    | undefined;
}

/** The steps that a statement has returned. */
interface StatementWrites {
  readonly text: string;
  /** How errors name the statement, if not by its text. */
  readonly name: string | undefined;
  readonly steps: readonly RequestedStep[];
}

/** Keys are never empty, so this is the first possible one. */
export const FIRST_KEY: Uint8Array = Uint8Array.of(0);

/** An error quotes so many characters of a statement. */
const QUOTED_CHARS_MAX = 80;

/** Identifies a key among the reads and the writes of an attempt. */
export function readName(keyspace: Read['keyspace'], key: Uint8Array): string {
  return `${keyspace}\0${keyText(key)}`;
}

/** The errors of a step that the commit evaluates. */
const EVALUATION_ERRORS: ReadonlySet<string> = new Set([
  'HF_KEY_NOT_FOUND',
  'HF_PATCH_FAILED',
  'HF_PATCH_TEST_FAILED',
  'HF_VALUE_NOT_INTEGER',
  'HF_VALUE_TOO_LARGE',
  'HF_QUERY_TOO_LARGE',
  'HF_BATCH_TOO_LARGE',
]);

/** The reads and the pending writes of one run of the function of a transaction. */
export class Attempt {
  readonly transport: Transport;
  readonly signal: CallOptions['signal'];
  /** Every change reads its row, and writes the whole value. */
  readonly isChecked: boolean;
  /** All reads see the state at this revision. */
  revision: Promise<Revision> | undefined;
  readonly statementReads: StatementRead[] = [];
  readonly statementWrites: StatementWrites[] = [];
  readonly reads = new Map<string, Read>();
  readonly intervals: ReadInterval[] = [];
  readonly coordinated = new CoordinatedParts();
  /** The first error of a read. What the function has concluded from it cannot be checked, so the attempt must not commit. */
  failure: HoldfastError | undefined;
  isOver = false;
  /** For each patch and increment: its error, or undefined after its success. */
  readonly changes: Promise<Error | undefined>[] = [];
  /** The number of calls with a result that the function still has to await. */
  unfinished = 0;
  /** The commit only validates the reads, although the function has returned. */
  isRolledBack = false;
  /** In a gateway: checks the rights for the commit, and changes it to what must be sent. @throws HoldfastError */
  permit: ((commit: TransactionOperation) => void) | undefined;
  /** The record of an idempotency key. It is committed also after a rollback, and needs no rights. */
  record: { readonly check: RequestedCheck; readonly step: RequestedStep } | undefined;
  /** The revision of the commit, if it has written anything. */
  committedAt: Revision | undefined;
  /** The number of calls of {@link inOrder}. */
  calls = 0;
  readonly #writes = new PendingWrites();
  #lastCall: Promise<unknown> = Promise.resolve();
  readonly #getEndMs: () => number;
  readonly #hasDefaultDeadline: boolean;
  /** The key whose leader has determined the revision. */
  #pinnedBy: Read | undefined;
  /** Ends with a statement that may determine the revision. */
  #pinning: Promise<unknown> | undefined;

  constructor(
    transport: Transport,
    getEndMs: () => number,
    { deadlineMs, signal }: CallOptions,
    isChecked: boolean,
  ) {
    this.isChecked = isChecked;
    this.#hasDefaultDeadline = deadlineMs === undefined;
    this.transport = transport;
    this.#getEndMs = getEndMs;
    this.signal = signal;
  }

  /**
   * The deadline of the next operation. Undefined for the default one, which does not count the waits in the client.
   *
   * @throws HoldfastError `HF_DEADLINE_EXCEEDED` when no time is left
   */
  get deadlineMs(): number | undefined {
    const leftMs = this.#getEndMs() - this.transport.clock.monotonicMs();
    if (this.#hasDefaultDeadline && leftMs >= this.transport.deadlineMs) return undefined;
    if (leftMs > 0) return Math.max(1, leftMs);
    throw new HoldfastError('HF_DEADLINE_EXCEEDED', { detail: 'the transaction has not ended in time' });
  }

  /** Names the statement that has returned a step, if any. */
  describeAuthor(step: RequestedStep): string | undefined {
    const author = this.statementWrites.find(({ steps }) => steps.includes(step));
    if (author === undefined) return undefined;
    const text = author.text.trim().replaceAll(/\s+/g, ' ');
    const quoted = text.length > QUOTED_CHARS_MAX ? `${text.slice(0, QUOTED_CHARS_MAX)}…` : text;
    return author.name ?? `the statement ${JSON.stringify(quoted)}`;
  }

  /** @throws HoldfastError `HF_BAD_REQUEST` when the function has ended */
  open(): this {
    if (this.isOver) throw badRequest('a transaction is used inside its function only');
    return this;
  }

  /**
   * Runs `work` when all earlier work has ended. This is the only access to the pending writes, and each method of a transaction calls
   * it before its first `await`, so the methods take effect in the order of their calls.
   */
  inOrder<R>(work: (writes: PendingWrites) => Promise<R> | R): Promise<R> {
    this.calls++;
    const result = this.#lastCall.then(() => work(this.#writes));
    this.#lastCall = result.catch(() => undefined);
    return result;
  }

  /**
   * Like {@link inOrder}, for work that sends requests. If the function ends first, the transaction fails, but the work still runs,
   * because nobody might handle its rejection.
   */
  request<R>(work: (writes: PendingWrites) => Promise<R>): Promise<R> {
    this.open().unfinished++;
    return this.inOrder(async (writes) => {
      try {
        return await work(writes);
      } finally {
        this.unfinished--;
      }
    });
  }

  /** Whether a checked attempt could avoid this error, or would get it at the call that causes it (ADR 0174). */
  needsChecks({ code }: HoldfastError): boolean {
    if (this.isChecked) return false;
    // A statement has a check for each key that it names.
    if (code === 'HF_BATCH_TOO_LARGE' && this.statementReads.length > 0) return true;
    return this.#writes.hasRelativeSteps && EVALUATION_ERRORS.has(code);
  }

  /** Makes the transaction report the failure of a change, so that one that is not awaited is neither lost nor an unhandled rejection. */
  track<R>(change: Promise<R>): Promise<R> {
    if (!this.isOver) this.changes.push(change.then(() => undefined, asError));
    return change;
  }

  /** Records the error of a read, and throws it. */
  readonly abort = (error: unknown): never => {
    if (error instanceof HoldfastError) this.failure ??= error;
    throw error;
  };

  /** Whether this attempt has read nothing but what an earlier one has read. */
  readsWithin(earlier: Attempt): boolean {
    const covers = (outer: ReadInterval, inner: ReadInterval): boolean =>
      outer.keyspace === inner.keyspace &&
      compareBytes(outer.start, inner.start) <= 0 &&
      (outer.end.length === 0 || (inner.end.length > 0 && compareBytes(inner.end, outer.end) <= 0));
    return (
      [...this.reads.keys()].every((name) => earlier.reads.has(name)) &&
      this.statementReads.every(({ scope }) => earlier.statementReads.some((read) => read.scope === scope)) &&
      this.intervals.every((inner) => earlier.intervals.some((outer) => covers(outer, inner)))
    );
  }

  /** Whether the leader of this key has determined the snapshot. Other ranges can have acknowledged writes above it. */
  isPinnedBy({ keyspace, key }: Read): boolean {
    const pinned = this.#pinnedBy;
    return pinned !== undefined && pinned.keyspace === keyspace && equalBytes(pinned.key, key);
  }

  /** Runs statements, which determine the snapshot if they are the first to read rows. Such calls run one at a time. */
  async readAtSnapshot<R extends { readonly revision: Revision }>(
    read: (revision: Revision | undefined) => Promise<R>,
  ): Promise<R> {
    if (this.revision !== undefined) return this.revision.then(read).catch(this.abort);
    const page = Promise.resolve(undefined).then(read).catch(this.abort);
    this.#pinning = page
      .then(({ revision }) => {
        if (revision !== 0) this.revision = Promise.resolve(revision);
      })
      .catch(() => undefined)
      .finally(() => (this.#pinning = undefined));
    await this.#pinning;
    return page;
  }

  /** The revision of the snapshot, determined by the leader of the first key that is read. */
  snapshot(keyspace: string, key: Uint8Array): Promise<Revision> {
    if (this.#pinning !== undefined) return this.#pinning.then(() => this.snapshot(keyspace, key));
    if (this.revision === undefined) this.#pinnedBy = { keyspace, key };
    this.revision ??= execute(
      this.transport,
      {
        kind: OpKind.scan,
        keyspace,
        key,
        endKey: keyBehind(key) ?? EMPTY_BYTES,
        limit: 1,
        keysOnly: true,
        pinned: true,
        // Named, so that a leaderless keyspace refuses it. Its default level has no snapshots.
        consistency: Consistency.strong,
        deadlineMs: this.deadlineMs,
      },
      ({ revision }) => revision,
      this.signal,
    ).catch(this.abort);
    return this.revision;
  }
}
