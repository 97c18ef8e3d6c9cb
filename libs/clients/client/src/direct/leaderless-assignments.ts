import { copyBytes } from '@holdfast/io';
import { applyStep } from '@holdfast/query';
import {
  ForwardingTransport,
  type Operation,
  type OpResult,
  type OpSink,
  type PutOperation,
  type Ticket,
} from '@holdfast/transport';
import { HoldfastError, OpKind, PATCHED_PUT } from '@holdfast/wire';

/**
 * A leaderless keyspace has no log in which a patch could be evaluated. So there, the put of a model becomes a read and a plain put.
 * A write between the two is lost, like any other concurrent one.
 */
export class LeaderlessAssignments extends ForwardingTransport {
  submit(operation: Operation, sink: OpSink, tag: number): Ticket | undefined {
    if (operation.kind !== OpKind.put || operation.patchFlags !== PATCHED_PUT)
      return this.inner.submit(operation, sink, tag);
    const attempts = new Attempts();
    const endsAtMs = this.clock.monotonicMs() + (operation.deadlineMs ?? this.deadlineMs);
    const leftMs = (): number => Math.max(1, Math.ceil(endsAtMs - this.clock.monotonicMs()));
    const fail = (error: HoldfastError): void => sink.failed(error, tag);
    const succeed = (result: OpResult): void => sink.done(result, tag);
    const send = (next: Operation, done: typeof succeed, failed: typeof fail): void =>
      attempts.follow(this.inner.submit(next, { done, failed }, tag));
    const write = (stored: OpResult): void => {
      const put = toPlainPut(operation, stored);
      if (put instanceof HoldfastError) fail(put);
      else send({ ...put, deadlineMs: leftMs() }, succeed, fail);
    };
    send(operation, succeed, (error) => {
      const { keyspace, key, consistency, minRevision, trace } = operation;
      const isLeaderless = this.knownKeyspaces?.keyspace(keyspace)?.replicas !== undefined;
      if (error.code !== 'HF_UNSUPPORTED' || !isLeaderless) return fail(error);
      const deadlineMs = leftMs();
      send({ kind: OpKind.get, keyspace, key, consistency, minRevision, trace, deadlineMs }, write, fail);
    });
    return attempts;
  }

  override cancel(ticket: Ticket, serial: number, cause: unknown): void {
    if (!(ticket instanceof Attempts)) super.cancel(ticket, serial, cause);
    else if (ticket.current !== undefined) super.cancel(ticket.current, ticket.currentSerial, cause);
  }
}

/** Of concurrent values, none is the one that the put replaces. */
function toPlainPut(
  put: PutOperation,
  { found, rowCount, value, contentType }: OpResult,
): PutOperation | HoldfastError {
  const old = found && rowCount <= 1 ? { value: copyBytes(value), contentType } : undefined;
  try {
    const { key, value: patch, patchFlags } = put;
    const next = applyStep(old, { kind: OpKind.put, key, value: patch, patchFlags });
    return { ...put, value: next?.value, patchFlags: undefined };
  } catch (error) {
    if (error instanceof HoldfastError) return error;
    throw error;
  }
}

/** The ticket of a put, and that of the operation which currently stands for it. */
class Attempts implements Ticket {
  readonly serial = 0;
  current: Ticket | undefined;
  currentSerial = 0;

  follow(ticket: Ticket | undefined): void {
    this.current = ticket;
    this.currentSerial = ticket?.serial ?? 0;
  }
}
