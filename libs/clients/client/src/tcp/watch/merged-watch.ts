import type { KeyspaceId } from '@holdfast/io';
import {
  type Change,
  recordBytes,
  type WatchHandle,
  type WatchQuery,
  type WatchSink,
} from '@holdfast/transport';
import type { HoldfastError } from '@holdfast/wire';
import { type Delivered, mergeChanges } from './merge-changes.ts';
import { type PartOwner, WatchPart, type WatchWorld } from './watch-part.ts';

/**
 * A watch over all ranges of its interval. A change is delivered when every range has closed its revision, so that the
 * whole watch has one order and resumes from one revision.
 */
export class MergedWatch implements PartOwner, WatchHandle {
  keyspace: string | KeyspaceId;
  readonly tenant: number | undefined;
  readonly #world: WatchWorld;
  readonly #sink: WatchSink;
  readonly #parts = new Set<WatchPart>();
  #told: number;
  #hasStood = false;
  #over = false;

  constructor(world: WatchWorld, query: WatchQuery, sink: WatchSink) {
    this.keyspace = query.keyspace;
    this.tenant = query.tenant;
    this.#world = world;
    this.#sink = sink;
    this.#told = query.after;
    this.spawn(query.start, query.end, query.after);
  }

  get isMerged(): boolean {
    return this.#parts.size > 1;
  }

  taken(change: Change): void {
    // Every change of the sink comes from this watch.
    (change as Delivered<WatchPart>).source.taken(recordBytes(change.record));
  }

  cancel(): void {
    if (this.#over) return;
    this.#over = true;
    for (const part of this.#parts) part.cancel();
    this.#world.closed(this);
  }

  /** The client is closed. */
  end(error: HoldfastError): void {
    if (this.#over) return;
    this.cancel();
    this.#sink.ended(error);
  }

  // PartOwner

  spawn(start: Uint8Array, end: Uint8Array, after: number): void {
    const part = new WatchPart(this.#world, this, start, end, after);
    this.#parts.add(part);
    part.find();
  }

  arrived(): void {
    if (this.#over || !this.#stands()) return;
    const merged = mergeChanges(this.#parts, this.#told);
    if (merged === undefined) return;
    for (const change of merged.changes) {
      this.#sink.change(change);
      if (this.#over) return;
    }
    if (merged.closed <= this.#told && this.#hasStood) return;
    this.#hasStood = true;
    this.#told = Math.max(this.#told, merged.closed);
    this.#sink.progress(this.#told);
  }

  reads(versions: number): void {
    if (!this.#over) this.#sink.reads?.(versions);
  }

  /**
   * A watch without a start revision begins at the highest start revision of its ranges, when every range has closed
   * it. All later writes in the interval have higher revisions.
   */
  #stands(): boolean {
    if (this.#told > 0) return true;
    let begin = 0;
    let closed = Number.MAX_SAFE_INTEGER;
    for (const { stoodAt, progress } of this.#parts) {
      if (stoodAt === 0) return false;
      begin = Math.max(begin, stoodAt);
      closed = Math.min(closed, progress);
    }
    if (closed < begin) return false;
    for (const part of this.#parts) part.skip(begin);
    this.#told = begin;
    this.#hasStood = true;
    this.#sink.progress(begin);
    return !this.#over;
  }

  failed(error: HoldfastError): void {
    this.end(error);
  }
}
