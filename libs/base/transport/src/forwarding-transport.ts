import type { Cancel, Clock, Random } from '@holdfast/io';
import type { HoldfastError } from '@holdfast/wire';
import type { Operation } from './operation.ts';
import type { ClusterTopology, ReadyCallback, Ticket, Transport } from './transport.ts';
import type { WatchHandle, WatchQuery, WatchSink } from './watch-query.ts';
import type { OpSink } from './op-result.ts';

/** The base of transports that change some operations, and pass everything else on to another one. */
export abstract class ForwardingTransport implements Transport {
  protected readonly inner: Transport;

  constructor(inner: Transport) {
    this.inner = inner;
  }

  abstract submit(operation: Operation, sink: OpSink, tag: number): Ticket | undefined;

  get random(): Random {
    return this.inner.random;
  }

  get clock(): Clock {
    return this.inner.clock;
  }

  get deadlineMs(): number {
    return this.inner.deadlineMs;
  }

  get pendingOps(): number {
    return this.inner.pendingOps;
  }

  get lastError(): HoldfastError | undefined {
    return this.inner.lastError;
  }

  getBacklogMs(tenant: number): number {
    return this.inner.getBacklogMs?.(tenant) ?? 0;
  }

  get topology(): ClusterTopology | undefined {
    return this.inner.topology;
  }

  whenReady(callback: ReadyCallback): Cancel {
    return this.inner.whenReady(callback);
  }

  connectAll(timeoutMs: number): Promise<void> {
    return this.inner.connectAll(timeoutMs);
  }

  cancel(ticket: Ticket, serial: number, cause: unknown): void {
    this.inner.cancel(ticket, serial, cause);
  }

  watch(query: WatchQuery, sink: WatchSink): WatchHandle {
    return this.inner.watch(query, sink);
  }

  parts(...interval: Parameters<Transport['parts']>): ReturnType<Transport['parts']> {
    return this.inner.parts(...interval);
  }

  get knownKeyspaces(): Transport['knownKeyspaces'] {
    return this.inner.knownKeyspaces;
  }

  close(): void {
    this.inner.close();
  }
}
