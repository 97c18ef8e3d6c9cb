import {
  type Cancel,
  compareBytes,
  fullJitterMs,
  type KeyedMutex,
  LruMap,
  type Random,
  type Revision,
} from '@holdfast/io';
import {
  type CallOptions,
  createRetryMutex,
  type Delivery,
  execute,
  type Fence,
  type OpResult,
  type RequestedCheck,
  type RequestedStep,
  type TransactionOperation,
  type Transport,
} from '@holdfast/transport';
import {
  badRequest,
  Condition,
  HoldfastError,
  nameFailedRow,
  OpKind,
  RESERVATION_MS,
  SEEN_ROWS_MAX,
  SeenRowsBuilder,
} from '@holdfast/wire';
import { rejectGenerator } from './arguments/reject-generator.ts';
import { TRANSACTION } from './arguments/generated/signatures.ts';
import { checkMethods } from './arguments/signature.ts';
import { findFlow } from '../base/flow/flow-controlled-transport.ts';
import {
  FLOW_RESEND_MS_MAX,
  RESERVING_ATTEMPTS,
  SLOW_ANSWER_MS,
  TRANSACTION_DEADLINES,
  TRANSACTION_REPAIRS_MAX,
  TRANSACTION_RETRY_MS,
} from '../base/limits.ts';
import { Attempt, type Read, type ReadInterval, readName, type StatementRead } from './attempt.ts';
import { CoordinatedParts, toFence } from './coordination/coordinated-parts.ts';
import type { MessageOptions, MessageStepOptions, Queue } from './coordination/queue.ts';
import type { Keyspace } from './keyspace.ts';
import type { QueryOptions } from './options.ts';
import { type Query, queryOver, toStatement } from './query/query.ts';
import type { Statement } from './query/sql-template.ts';
import { StatementError } from './query/statement-error.ts';
import { type HeldReads, type PageRunner, TransactionStatements } from './query/transaction-statements.ts';
import { FIRST_KEY, TransactionKeys } from './transaction-keys.ts';

/**
 * An interactive transaction, see {@link Client.transaction}. Reads see one state of all keyspaces and the own writes;
 * writes are sent at the end. Calls take effect in the order in which they are made, whenever they are awaited.
 */
export class Transaction {
  static {
    checkMethods(this.prototype, TRANSACTION);
  }

  readonly #attempt: Attempt;
  readonly #statements: TransactionStatements;

  constructor(attempt: Attempt, statements: TransactionStatements) {
    this.#statements = statements;
    this.#attempt = attempt;
  }

  /** The keys of a keyspace in this transaction. */
  in<T>(keyspace: Keyspace<T>): TransactionKeys<T> {
    return new TransactionKeys(
      this.#attempt,
      this.#statements,
      keyspace.requestsFor(this.#attempt.transport),
    );
  }

  /** Unless this grant still holds its lock at the commit, the transaction fails with `HF_LOCK_NOT_HELD`. */
  fence(fence: Fence): void {
    this.#attempt.open().coordinated.fences.push(toFence(fence));
  }

  /** Enqueues a message at the commit. A known deduplication id fails the transaction with `HF_DUPLICATE_MESSAGE`. */
  enqueue<M>(queue: Queue<M>, body: NoInfer<M>, options: MessageOptions = {}): void {
    const attempt = this.#attempt.open();
    attempt.coordinated.enqueue.push(queue.toStep(attempt.transport, body, options));
  }

  /** Removes a received message at the commit. If the delivery is stale, the transaction fails with `HF_RECEIPT_STALE`. */
  acknowledge(message: Delivery): void {
    this.#attempt.open().coordinated.acknowledge(message);
  }

  /**
   * Removes a message that is ready, delayed or blocked at the commit. For any other message, the transaction fails with
   * `HF_MESSAGE_NOT_WAITING`, or with `ifWaiting`, skips this step.
   */
  cancel<M>(queue: Queue<M>, id: string, { ifWaiting }: MessageStepOptions = {}): void {
    const attempt = this.#attempt.open();
    attempt.coordinated.cancel.push({ ...queue.nameFor(attempt.transport), id, ifWaiting });
  }

  /** Like {@link cancel}, but makes the message due `delayMs` milliseconds after the commit has begun. It keeps its id. */
  reschedule<M>(queue: Queue<M>, id: string, delayMs: number, { ifWaiting }: MessageStepOptions = {}): void {
    const attempt = this.#attempt.open();
    attempt.coordinated.reschedule.push({ ...queue.nameFor(attempt.transport), id, delayMs, ifWaiting });
  }

  /**
   * Runs a statement as a part of this transaction; see {@link Client.query}. It uses indexes, and sees the earlier writes of the
   * transaction. Its own are sent at the end. The commit fails if a row that it names by key would give it another answer, or
   * for any other statement, if others have added, changed or removed a row that matches its condition in the intervals that it has read.
   * The revision of an own write is 0, and so is that of a statement that writes. Statements that are started together, as in
   * `Promise.all`, share a request.
   *
   * The result fails with `HF_QUERY_TOO_LARGE` when it reads more than TRANSACTION_READS_MAX rows and entries, or changes more than
   * 500 rows. Every error but a `StatementError` also fails the transaction. If the function ends without awaiting a statement that
   * writes, the transaction fails with `HF_BAD_REQUEST`.
   */
  query<T = Record<string, unknown>>(
    statement: string | Statement,
    parameters: readonly unknown[] = [],
    options: Pick<QueryOptions, 'bigint'> = {},
  ): Query<T> {
    const given = toStatement(statement, parameters);
    return queryOver<T>((first) => this.#statements.createRunner(first), given, options, this.#attempt.abort);
  }
}

/** Errors after which the function can run again: nothing was applied, and another attempt can succeed. */
const REPEATABLE: ReadonlySet<string> = new Set(['HF_CONFLICT', 'HF_COMPACTED', 'HF_PRECONDITION_FAILED']);

/** Errors of an operation that has run out of time. */
const LATE: ReadonlySet<string> = new Set([
  'HF_DEADLINE_EXCEEDED',
  'HF_TIMEOUT',
  'HF_NO_QUORUM',
  'HF_OVERLOADED',
]);

/** Why an attempt has failed, and what the next one can learn from that. */
interface Conflict {
  /** The name of the key or of the statement whose check has failed. */
  readonly key?: string;
  readonly cause?: HoldfastError;
  /**
   * Of an attempt without writes: the revision at which it was checked. That was the present for all its keys at some moment
   * of the call, so the next attempt can read them there without a check, however often they change.
   */
  readonly current?: { readonly attempt: Attempt; readonly revision: Revision } | undefined;
  /** The text of the statement whose check has failed. */
  readonly text?: string | undefined;
  /** The statements whose checks precede the failed one, and the revision at which they have therefore held. */
  readonly held?: HeldReads | undefined;
  /** The revision of a commit with writes. */
  readonly failedAt?: Revision | undefined;
  /** Writes of what it has read wait for the next attempt, which must therefore begin at once. */
  readonly isReserved?: boolean;
}

/** The texts of statements whose checks have failed recently. */
type ConflictedTexts = LruMap<string, true>;
const CONFLICTED_TEXTS_MAX = 256;

/** Runs the function of a transaction in one attempt. */
type Perform<R> = (attempt: Attempt, statements: TransactionStatements) => Promise<R> | R;

/** The interactive transactions of one client. */
export class InteractiveTransactions {
  readonly #transport: Transport;
  readonly #random: Random;
  readonly #retryMutex: KeyedMutex;
  readonly #conflicted: ConflictedTexts = new LruMap(CONFLICTED_TEXTS_MAX);

  constructor(transport: Transport, random: Random) {
    this.#transport = transport;
    this.#random = random;
    this.#retryMutex = createRetryMutex(transport.clock);
  }

  /** Runs `perform` until what it has read is still current when its writes are applied. See {@link Client.transaction}. */
  async run<R>(runner: PageRunner, perform: Perform<R>, options: CallOptions): Promise<R> {
    const transport = this.#transport;
    const { clock } = transport;
    const { base, attemptsMax, cap } = TRANSACTION_RETRY_MS;
    const getEndMs = startDeadline(transport, options);
    let firstFailedAt: Revision | undefined;
    let conflict: Conflict | undefined;
    let releaseMutex: Cancel | undefined;
    let isChecked = false;
    let [repairs, delays] = [0, 0];
    for (let attempts = 1; ; attempts++) {
      const beganMs = clock.monotonicMs();
      // With an explicit deadline, its requests overtake the writes of this client that wait for its reservation.
      const given =
        conflict?.isReserved === true ? { ...options, deadlineMs: getEndMs() - beganMs } : options;
      const attempt = new Attempt(transport, getEndMs, given, isChecked);
      const [current, held] = [conflict?.current, repairs > 0 ? conflict?.held : undefined];
      conflict = undefined;
      const statements = new TransactionStatements(attempt, runner, held);
      const revision = (held ?? current)?.revision;
      if (revision !== undefined) attempt.revision = Promise.resolve(revision);
      let thrown: unknown;
      try {
        const ending = await runFunction(perform, attempt, statements);
        if (transport.topology === undefined) await statements.readIntervals();
        // An exception is a conclusion from the reads, like a result. It is passed on only if they were current.
        const hasEffects = 'result' in ending && !attempt.isRolledBack;
        const writes = hasEffects ? await attempt.inOrder((pending) => pending.list()) : undefined;
        const retryOf = reserves(attempts, clock.monotonicMs() - beganMs) ? firstFailedAt : undefined;
        conflict = await commit(attempt, current?.attempt, writes, this.#conflicted, retryOf);
        firstFailedAt ??= conflict?.failedAt;
        if (conflict === undefined) {
          if ('result' in ending) return ending.result;
          ({ thrown } = ending);
          throw thrown;
        }
      } catch (error) {
        if (!(error instanceof HoldfastError) || error.outcome !== 'not_applied') throw error;
        // Conflicts have used up the time. The cluster is not to blame for what did not fit into the rest.
        if (attempts > 1 && LATE.has(error.code) && getEndMs() - beganMs < SLOW_ANSWER_MS)
          throw conflictError(attempts - 1, error);
        // The rows of a statement fail for what they contain, such as the key of an INSERT that has a value.
        if (error instanceof StatementError) throw error;
        if (error !== thrown && attempt.needsChecks(error)) isChecked = true;
        else if (!REPEATABLE.has(error.code)) throw error;
        conflict = { cause: error };
      } finally {
        attempt.isOver = true;
        // Others could not commit meanwhile, and must not keep this one from its next attempt.
        if (conflict?.isReserved !== true) releaseMutex?.();
      }
      const endsAtMs = getEndMs();
      if (conflict.text !== undefined) this.#conflicted.set(conflict.text, true);
      // A commit that is still under way at the deadline has an unknown outcome, so no attempt begins just before it.
      const tookMs = Math.min(SLOW_ANSWER_MS / 2, Math.max(base, clock.monotonicMs() - beganMs));
      const spareMs = endsAtMs - clock.monotonicMs() - 2 * tookMs;
      if (conflict.isReserved === true) {
        repairs = 0;
        if (spareMs >= 0) continue;
        releaseMutex?.();
        throw conflictError(attempts, undefined);
      }
      // A repair begins at once, because its snapshot ages. It does not compete with another retry for the same rows.
      const mayRepair = conflict.held !== undefined && repairs < TRANSACTION_REPAIRS_MAX && spareMs >= 0;
      releaseMutex = mayRepair ? this.#retryMutex.tryAcquire(conflict.key ?? '') : undefined;
      repairs = releaseMutex === undefined ? 0 : repairs + 1;
      if (repairs === 0 && (conflict.current === undefined || current !== undefined)) {
        if (spareMs < 0) throw conflictError(attempts, conflict.cause);
        // Transactions that have failed together must not retry together. They overlap for as long as an attempt takes.
        const delayMs = fullJitterMs(
          { base: tookMs, cap: Math.min(attemptsMax * tookMs, cap, spareMs / 4) },
          delays++,
          this.#random,
        );
        await unlessAborted<void>(options.signal, (done) => clock.schedule(delayMs, done));
        const { key } = conflict;
        if (key !== undefined)
          releaseMutex = await unlessAborted<Cancel>(options.signal, (done) =>
            this.#retryMutex.acquire(key, endsAtMs, done),
          );
      }
      if (clock.monotonicMs() >= endsAtMs) {
        releaseMutex?.();
        throw conflictError(attempts, conflict.cause);
      }
    }
  }
}

/** Whether this attempt asks for a reservation. A slow function would only delay others, and then find it expired. */
function reserves(attempt: number, functionMs: number): boolean {
  return (
    attempt >= RESERVING_ATTEMPTS.first && attempt <= RESERVING_ATTEMPTS.last && functionMs < RESERVATION_MS
  );
}

/** Returns when a transaction ends, on the monotonic clock. As for other calls, the default deadline begins again after a rate limit. */
function startDeadline(transport: Transport, { deadlineMs }: CallOptions): () => number {
  const beganMs = transport.clock.monotonicMs();
  if (deadlineMs !== undefined) return () => beganMs + deadlineMs;
  const control = findFlow(transport)?.control;
  return () => {
    const limitedUntilMs = Math.min(control?.limitedUntilMs ?? 0, beganMs + FLOW_RESEND_MS_MAX.call);
    return Math.max(beganMs, limitedUntilMs) + TRANSACTION_DEADLINES * transport.deadlineMs;
  };
}

/**
 * Runs the function of a transaction once.
 *
 * @throws when the attempt cannot be validated: a read has failed or was too large, or the function was misused
 */
async function runFunction<R>(
  perform: Perform<R>,
  attempt: Attempt,
  statements: TransactionStatements,
): Promise<{ readonly result: R } | { readonly thrown: unknown }> {
  let result: R;
  try {
    result = await perform(attempt, statements);
  } catch (thrown) {
    if (attempt.failure !== undefined) throw attempt.failure;
    return { thrown };
  } finally {
    attempt.isOver = true;
  }
  rejectGenerator(result, 'the function of a transaction');
  if (attempt.failure !== undefined) throw attempt.failure;
  if (attempt.unfinished > 0)
    throw badRequest(
      'the function of a transaction has ended before one of its statements, patches or increments: await them',
    );
  for (const change of attempt.changes) {
    const error = await change;
    if (error !== undefined) return { thrown: error };
  }
  return { result };
}

/**
 * Waits between two attempts.
 * @param wait calls `done`, unless it is cancelled
 * @throws HoldfastError `HF_CANCELLED`
 */
function unlessAborted<T>(
  signal: CallOptions['signal'],
  wait: (done: (result: T) => void) => Cancel,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const fail = (): void =>
      reject(new HoldfastError('HF_CANCELLED', { outcome: 'not_applied', cause: signal?.reason }));
    if (signal?.aborted === true) return fail();
    const abort = (): void => {
      cancel();
      fail();
    };
    signal?.addEventListener('abort', abort);
    const cancel = wait((result) => {
      signal?.removeEventListener('abort', abort);
      resolve(result);
    });
  });
}

function conflictError(attempts: number, cause: HoldfastError | undefined): HoldfastError {
  const detail = `${attempts} attempts conflicted with other writes; nothing was applied`;
  return new HoldfastError('HF_CONFLICT', { detail, cause });
}

/**
 * Checks the reads and applies the writes. Undefined: that has succeeded.
 * @param checked the attempt at whose {@link Conflict.current} revision this one has read
 * @param writes undefined: only the reads are checked, and the writes, fences and messages are dropped
 * @param retryOf see `CheckStep.retryOf`
 */
async function commit(
  attempt: Attempt,
  checked: Attempt | undefined,
  writes: readonly RequestedStep[] | undefined,
  conflicted: ConflictedTexts,
  retryOf: Revision | undefined,
): Promise<Conflict | undefined> {
  const { reads, intervals, transport, signal, record } = attempt;
  // The checks before a failed one are known to hold, so those that are likely to fail come last.
  const rank = ({ text }: StatementRead): number => Number(conflicted.get(text) ?? false);
  const statementReads = attempt.statementReads.toSorted((a, b) => rank(a) - rank(b));
  const success = writes ?? [];
  const coordinated = writes ? attempt.coordinated : new CoordinatedParts();
  const { target } = coordinated;
  const isReadOnly = success.length === 0 && target === undefined && record === undefined;
  if (isReadOnly && checked !== undefined && attempt.readsWithin(checked)) return undefined;
  const checks = [
    ...Array.from(reads.values(), toCheck),
    ...intervals.flatMap((interval) => buildChecks(transport, interval)),
    ...statementReads.flatMap((read) => read.checks),
  ];
  const first = checks.at(0) ?? success.at(0) ?? target ?? record?.check;
  // Without a key there is no range to ask, so the reservation of an earlier attempt is left to expire.
  if (first === undefined) return undefined;
  // A single strong read needs no check, except to end a reservation.
  const isSingleRead = checks.length === 1 && statementReads.length === 0 && attempt.isPinnedBy(checks[0]);
  if (isReadOnly && isSingleRead && retryOf === undefined) return undefined;
  const requested: TransactionOperation = {
    kind: OpKind.transaction,
    keyspace: first.keyspace ?? '',
    key: first.key,
    transaction: {
      checks: retryOf === undefined ? checks : checks.map((check) => ({ ...check, retryOf })),
      success,
      failure: [],
      ...coordinated.steps,
    },
    deadlineMs: attempt.deadlineMs,
  };
  attempt.permit?.(requested);
  const operation = record === undefined ? requested : addRecord(requested, record);
  const toConflict = (result: OpResult): Conflict | undefined => {
    if (result.succeeded) {
      coordinated.committed();
      if (!isReadOnly) attempt.committedAt = result.revision;
      return undefined;
    }
    const { revision } = result;
    if (isReadOnly && revision > 0) return { current: { attempt, revision } };
    const failed = [...(record ? [record.check] : []), ...checks][result.transaction().failedCheck ?? 0];
    const position = statementReads.findIndex((read) => read.checks.includes(failed));
    const ending = { failedAt: revision > 0 ? revision : undefined, isReserved: retryOf !== undefined };
    if (position < 0) return { ...ending, key: readName(failed.keyspace, failed.key) };
    const { name: key, text } = statementReads[position];
    const held = statementReads.slice(0, position);
    return {
      ...ending,
      key,
      text,
      held: held.length > 0 && revision > 0 ? { reads: held, revision } : undefined,
    };
  };
  return execute(transport, operation, toConflict, signal).catch((cause: unknown) => {
    if (!(cause instanceof HoldfastError)) throw cause;
    if (!isReadOnly) throw nameFailedRow(cause, success, (step) => attempt.describeAuthor(step));
    if (cause.outcome === 'not_applied') throw cause;
    // Checks have no effect, whatever has become of them.
    throw new HoldfastError(cause.code, { detail: cause.detail, outcome: 'not_applied', cause });
  });
}

/** Its check comes first, so that a repetition fails for that one. */
function addRecord(
  operation: TransactionOperation,
  { check, step }: NonNullable<Attempt['record']>,
): TransactionOperation {
  const { transaction } = operation;
  return {
    ...operation,
    keyspace: check.keyspace ?? '',
    key: check.key,
    transaction: {
      ...transaction,
      checks: [check, ...transaction.checks],
      success: [...transaction.success, step],
    },
  };
}

function toCheck({ keyspace, key, revision = 0 }: Read): RequestedCheck {
  const condition = revision === 0 ? Condition.absent : Condition.revisionEquals;
  return { keyspace, key, condition, revision };
}

/** One check for each range. */
function buildChecks(
  transport: Transport,
  { keyspace, start, end, rows }: ReadInterval,
): readonly RequestedCheck[] {
  const parts = transport.parts(keyspace, start, end) ?? [{ start, end }];
  return parts.map((part) => {
    const seen = new SeenRowsBuilder();
    for (const { key, revision } of rows) {
      const isBefore = part.end.length === 0 || compareBytes(key, part.end) < 0;
      if (isBefore && compareBytes(key, part.start) >= 0) seen.add(key, revision);
    }
    if (seen.count > SEEN_ROWS_MAX) {
      const detail = `a transaction has read ${seen.count} rows of one range, the limit is ${SEEN_ROWS_MAX}`;
      throw new HoldfastError('HF_BATCH_TOO_LARGE', { detail });
    }
    const key = part.start.length === 0 ? FIRST_KEY : part.start;
    return { keyspace, key, condition: Condition.sameRows, value: seen.encode(part.end) };
  });
}
