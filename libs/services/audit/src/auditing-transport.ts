import { equalBytes, type Revision } from '@holdfast/io';
import {
  changeResult,
  ForwardingTransport,
  isKeyWrite,
  type KeyWrite,
  type Operation,
  type OpSink,
  type RequestedCheck,
  type RequestedStep,
  type Ticket,
  toKeyTransaction,
  type TransactionOperation,
  type Transport,
} from '@holdfast/transport';
import { Condition, HoldfastError, OpKind } from '@holdfast/wire';
import { describeWrite } from './changes.ts';
import type { AuditEntry, AuditOrigin } from './record.ts';
import { appendOperation, appendStep, SYSTEM_KEYSPACE } from './rows.ts';

/** Administrative operations that a range performs by itself, so that they cannot be steps of a transaction. */
const RANGE_ACTIONS: ReadonlyMap<number, string> = new Map([
  [OpKind.splitRange, 'range.split'],
  [OpKind.mergeRange, 'range.merge'],
]);

/**
 * Records every administrative change that passes through it, whichever code has made it (ADR 0109).
 *
 * A write of system records becomes a transaction that also appends its entry, so that both are applied or neither. An operation
 * that cannot be part of a transaction is sent only after its entry is committed. Operations on data pass unchanged.
 */
export class AuditingTransport extends ForwardingTransport {
  readonly #origin: () => AuditOrigin;

  /** @param origin called for writes of system records, in the context of their caller */
  constructor(inner: Transport, origin: () => AuditOrigin) {
    super(inner);
    this.#origin = origin;
  }

  submit(operation: Operation, sink: OpSink, tag: number): Ticket | undefined {
    const { kind, keyspace } = operation;
    if (kind === OpKind.splitRange || kind === OpKind.mergeRange) {
      const place = typeof keyspace === 'string' ? { keyspace } : { details: { keyspace_id: keyspace } };
      const event = { action: RANGE_ACTIONS.get(kind) ?? '', ...place };
      return this.#submitAfter([{ ...this.#origin(), ...event, outcome: 'requested' }], operation, sink, tag);
    }
    if (keyspace !== SYSTEM_KEYSPACE) return this.inner.submit(operation, sink, tag);
    if (kind === OpKind.transaction) return this.#submitTransaction(operation, sink, tag);
    if (isKeyWrite(operation)) return this.#submitWrite(operation, sink, tag);
    return this.inner.submit(operation, sink, tag);
  }

  override cancel(ticket: Ticket, serial: number, cause: unknown): void {
    if (ticket instanceof SequenceTicket) ticket.cancel(cause);
    else super.cancel(ticket, serial, cause);
  }

  #submitTransaction(operation: TransactionOperation, sink: OpSink, tag: number): Ticket | undefined {
    const requested = operation.transaction;
    const extend = (steps: readonly RequestedStep[]): readonly RequestedStep[] => {
      const entries = this.#describe(steps, requested.checks);
      return entries.length === 0 ? steps : [...steps, appendStep(entries)];
    };
    const [success, failure] = [extend(requested.success), extend(requested.failure)];
    if (success === requested.success && failure === requested.failure)
      return this.inner.submit(operation, sink, tag);
    const transaction = { ...requested, success, failure };
    return this.inner.submit(
      { ...operation, transaction },
      {
        done(result) {
          const { length } = result.succeeded ? requested.success : requested.failure;
          const { failedCheck, results } = result.transaction();
          const answer = { failedCheck, results: results.slice(0, length) };
          sink.done(changeResult(result, { transaction: () => answer }), tag);
        },
        failed: (error) => sink.failed(error, tag),
      },
      tag,
    );
  }

  #submitWrite(write: KeyWrite, sink: OpSink, tag: number): Ticket | undefined {
    // Steps have no fixed time of expiry.
    const isStep = typeof write.ttlMs !== 'object';
    const { transaction, ...common } = toKeyTransaction(
      isStep ? write : { ...write, ttlMs: undefined },
      'read',
    );
    const entries = this.#describe(transaction.success, transaction.checks);
    if (entries.length === 0) return this.inner.submit(write, sink, tag);
    if (!isStep) {
      const requested = entries.map((entry): AuditEntry => ({ ...entry, outcome: 'requested' }));
      return this.#submitAfter(requested, write, sink, tag);
    }
    return this.inner.submit(
      { ...common, transaction: { ...transaction, success: [...transaction.success, appendStep(entries)] } },
      {
        done(result) {
          const [own] = result.transaction().results;
          if (result.succeeded) sink.done(changeResult(result, { found: own.found, value: own.value }), tag);
          else
            sink.failed(
              new HoldfastError('HF_PRECONDITION_FAILED', { revision: own.revision as Revision }),
              tag,
            );
        },
        failed: (error) => sink.failed(error, tag),
      },
      tag,
    );
  }

  /** Submits the operation when its entries are committed. Both share its deadline. */
  #submitAfter(entries: readonly AuditEntry[], operation: Operation, sink: OpSink, tag: number): Ticket {
    const { deadlineMs = this.deadlineMs } = operation;
    const endsAtMs = this.clock.monotonicMs() + deadlineMs;
    const ticket = new SequenceTicket(this.inner);
    ticket.submit(
      { ...appendOperation(entries), deadlineMs },
      {
        done: () => {
          const leftMs = Math.max(1, Math.ceil(endsAtMs - this.clock.monotonicMs()));
          ticket.submit({ ...operation, deadlineMs: leftMs }, sink, tag);
        },
        failed: ({ code, detail, retryAfterMs, cause }) =>
          sink.failed(new HoldfastError(code, { detail, retryAfterMs, cause, outcome: 'not_applied' }), tag),
      },
      tag,
    );
    return ticket;
  }

  #describe(steps: readonly RequestedStep[], checks: readonly RequestedCheck[]): AuditEntry[] {
    const origin = this.#origin();
    return steps.flatMap((step): AuditEntry[] => {
      if (step.kind === OpKind.get || (step.keyspace ?? SYSTEM_KEYSPACE) !== SYSTEM_KEYSPACE) return [];
      const isNew = checks.some((check) => requiresAbsence(check) && equalBytes(check.key, step.key));
      const event = describeWrite(step, isNew, origin);
      return event === undefined ? [] : [{ ...origin, ...event, outcome: 'applied' }];
    });
  }
}

function requiresAbsence({ condition, revision = 0 }: RequestedCheck): boolean {
  return condition === Condition.absent || (condition === Condition.revisionEquals && revision === 0);
}

/** The ticket of operations that follow each other. It cancels the current one. */
class SequenceTicket implements Ticket {
  readonly serial = 0;
  readonly #transport: Transport;
  cancel: (cause: unknown) => void = () => undefined;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  submit(operation: Operation, sink: OpSink, tag: number): void {
    const ticket = this.#transport.submit(operation, sink, tag);
    if (ticket === undefined) return;
    const { serial } = ticket;
    this.cancel = (cause) => this.#transport.cancel(ticket, serial, cause);
  }
}
