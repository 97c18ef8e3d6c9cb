import type { Address, Connection } from '@holdfast/io';
import { encodeHello, type Hello } from '@holdfast/wire';
import type { NodeContext } from '../node-context.ts';

/** A client pings a silent node after two seconds, so a relay without any bytes for this long has lost an end. */
const SILENCE_MS = 30_000;

/**
 * Copies the bytes between a client and another node (ADR 0150). That node gets the client's own hello, and authenticates
 * it as usual. One end is not read while the queue of the other one is full, which bounds the memory.
 */
export class Relay {
  readonly #clock: NodeContext['clock'];
  readonly #client: Connection;
  readonly #target: Connection;
  #copiedAtMs: number;

  /** @param hello must be that of a client, because the target sees the certificate of this node */
  constructor(
    { clock, kernels, network, self }: NodeContext,
    client: Connection,
    address: Address,
    hello: Hello,
    requestId: number,
  ) {
    this.#clock = clock;
    this.#copiedAtMs = clock.monotonicMs();
    this.#client = client;
    this.#target = network.connect(address);
    this.#target.start({
      onOpen: () => undefined,
      onData: (chunk) => this.#copy(chunk, this.#target, client),
      onDrain: () => client.resume(),
      onClose: () => client.close(),
    });
    // Without `wantsRelay`, there can be no second hop.
    const forwarded = { ...hello, wantsRelay: false, agent: `holdfast-relay/${self.nodeId}` };
    this.#target.write(encodeHello(kernels, requestId, forwarded));
  }

  /** Why the connection of the client should be ended; undefined while it is in order. */
  check(): Error | undefined {
    return this.#clock.monotonicMs() - this.#copiedAtMs > SILENCE_MS
      ? new Error('the relayed connection is silent')
      : undefined;
  }

  // Events of the client's connection.

  onData(chunk: Uint8Array): void {
    this.#copy(chunk, this.#client, this.#target);
  }

  onDrain(): void {
    this.#target.resume();
  }

  onClose(): void {
    this.#target.destroy();
  }

  #copy(chunk: Uint8Array, from: Connection, to: Connection): void {
    this.#copiedAtMs = this.#clock.monotonicMs();
    if (!to.write(chunk)) from.pause();
  }
}
