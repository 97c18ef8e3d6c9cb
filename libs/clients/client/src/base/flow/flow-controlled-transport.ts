import { assert, type Random } from '@holdfast/io';
import {
  ForwardingTransport,
  type Operation,
  type OpResult,
  type OpSink,
  type Ticket,
  type Transport,
} from '@holdfast/transport';
import { POOLED_OPS_MAX } from '../limits.ts';
import type { ClientObserver } from '../observer.ts';
import { chooseLane, type ControlledTransport, costOf } from './admission.ts';
import { Call, type CallSender, type CallSink } from './call.ts';
import { FlowControl } from './flow-control.ts';
import { LANE, type LaneId } from './lane.ts';

/** The first transport of an application that is connected to the nodes. What follows it does the work of a gateway. */
export class FlowControlledTransport extends ForwardingTransport implements ControlledTransport {
  readonly #flow: FlowControl;
  /** Unused objects for further operations. */
  readonly #pool: OperationCall[] = [];

  constructor(inner: Transport, random: Random, observer?: ClientObserver) {
    super(inner);
    this.#flow = new FlowControl(inner, random, observer);
  }

  override get pendingOps(): number {
    return this.inner.pendingOps + this.#flow.waitingCount;
  }

  getFlow(): FlowControl {
    return this.#flow;
  }

  submit(operation: Operation, sink: OpSink, tag: number): Ticket | undefined {
    const lane = chooseLane(operation);
    return lane === undefined
      ? this.inner.submit(operation, sink, tag)
      : this.#start(lane, operation, sink, tag);
  }

  together(): Transport['submit'] {
    return (operation, sink, tag) => this.#start(LANE.bulk, operation, sink, tag);
  }

  override cancel(ticket: Ticket, serial: number, cause: unknown): void {
    if (!(ticket instanceof OperationCall)) super.cancel(ticket, serial, cause);
    else if (ticket.serial === serial) ticket.cancel(cause);
  }

  override close(): void {
    // In the other order, each cancelled operation would make room for a waiting one.
    this.#flow.close();
    super.close();
  }

  #start(lane: LaneId, operation: Operation, sink: OpSink, tag: number): Ticket {
    const call = this.#pool.pop() ?? new OperationCall(this.#sender, this.#pool);
    call.begin(lane, costOf(operation), 'refusal', this.clock.monotonicMs(), operation.deadlineMs);
    call.operation = operation;
    call.start(this.#flow, sink, tag);
    return call;
  }

  readonly #sender: CallSender = {
    send: (call: OperationCall, hasWaited) => {
      const { operation } = call;
      assert(operation !== undefined, 'a call that has ended is not sent');
      const left = hasWaited ? call.withRemainingDeadline(operation, this.clock.monotonicMs()) : operation;
      call.ticket = this.inner.submit(left, call, 0);
      call.ticketSerial = call.ticket?.serial ?? 0;
    },
    abort: ({ ticket, ticketSerial }: OperationCall, cause) => {
      if (ticket !== undefined) this.inner.cancel(ticket, ticketSerial, cause);
    },
  };
}

/** Objects are reused, so an operation that need not wait allocates nothing here. */
class OperationCall extends Call<OpResult> implements OpSink {
  readonly #pool: OperationCall[];
  operation: Operation | undefined = undefined;
  ticket: Ticket | undefined = undefined;
  ticketSerial = 0;

  constructor(sender: CallSender, pool: OperationCall[]) {
    super(sender);
    this.#pool = pool;
  }

  protected override end(): CallSink<OpResult> | undefined {
    this.operation = this.ticket = undefined;
    if (this.#pool.length < POOLED_OPS_MAX) this.#pool.push(this);
    return super.end();
  }
}
