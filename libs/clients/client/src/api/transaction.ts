import { type Attempt, toFence, type TransactionStatements } from '@holdfast/transactions';
import type { Delivery, Fence } from '@holdfast/transport';
import { TRANSACTION } from './arguments/generated/signatures.ts';
import { checkMethods } from './arguments/signature.ts';
import { markSettled } from './coordination/message.ts';
import type { MessageOptions, MessageStepOptions, Queue } from './coordination/queue.ts';
import type { Keyspace } from './keyspace.ts';
import type { QueryOptions } from './options.ts';
import { type Query, queryOver, toStatement } from './query/query.ts';
import type { Statement } from './query/sql-template.ts';
import { TransactionKeys } from './transaction-keys.ts';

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
    this.#attempt.open().coordinated.acknowledge(message, markSettled);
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
   * The result fails with `HF_QUERY_TOO_LARGE` when it reads more than TRANSACTION_READS_MAX rows and entries, or the statements change more than
   * 10,000 rows. Every error but a `StatementError` also fails the transaction. If the function ends without awaiting a statement that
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
