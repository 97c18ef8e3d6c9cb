import { asError } from '@holdfast/io';
import {
  ForwardingTransport,
  type Operation,
  type OpSink,
  type Ticket,
  type Transport,
} from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';
import { isCoordinated } from './coordinated-write.ts';
import type { Coordinator } from './coordinator.ts';
import { Abort } from './rows/abort.ts';

/** Passes writes with leases, fences or messages to a {@link Coordinator}, and all other operations to the nodes. */
export class CoordinatingTransport extends ForwardingTransport {
  readonly #coordinator: Coordinator;

  constructor(inner: Transport, coordinator: Coordinator) {
    super(inner);
    this.#coordinator = coordinator;
  }

  submit(operation: Operation, sink: OpSink, tag: number): Ticket | undefined {
    if (!isCoordinated(operation)) return this.inner.submit(operation, sink, tag);
    const ticket = new CoordinatedWrite();
    this.#coordinator.write(operation, ticket).then(
      (result) => sink.done(result, tag),
      (error: unknown) =>
        sink.failed(
          error instanceof HoldfastError
            ? error
            : new HoldfastError('HF_INTERNAL', { cause: asError(error) }),
          tag,
        ),
    );
    return ticket;
  }

  override cancel(ticket: Ticket, serial: number, cause: unknown): void {
    if (ticket instanceof CoordinatedWrite) ticket.abort(cause);
    else super.cancel(ticket, serial, cause);
  }

  override close(): void {
    this.#coordinator.close();
    super.close();
  }
}

/** The ticket of a write, and the signal of its operations. */
class CoordinatedWrite extends Abort implements Ticket {
  readonly serial = 0;
}
