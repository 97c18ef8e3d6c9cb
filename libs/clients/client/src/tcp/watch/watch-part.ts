import {
  type Cancel,
  type KeyspaceId,
  type RangeId,
  type Revision,
  type Clock,
  type Kernels,
  type NodeId,
  type Random,
  equalJitterMs,
} from '@holdfast/io';
import { type OpSink, type Operation, type ChangeRecord, recordBytes } from '@holdfast/transport';
import {
  Consistency,
  encodeWatchCancel,
  encodeWatchCredit,
  encodeWatchStart,
  HoldfastError,
  OpKind,
  type WatchEnd,
} from '@holdfast/wire';
import { RETRY_MS, WATCH_FIND_MS, WATCH_PROGRESS_MS, WATCH_WINDOW_BYTES } from '../../base/limits.ts';
import type { NodeLink } from '../link/node-link.ts';
import type { Source } from './merge-changes.ts';
import { RESUMABLE } from '../../base/resumable.ts';

export interface PartOwner {
  /** The id as soon as it is known, so that the watch does not continue in a new keyspace with the same name. */
  keyspace: string | KeyspaceId;
  readonly tenant: number | undefined;
  /** Whether the watch has several parts, which wait for the progress of each other. */
  readonly isMerged: boolean;
  /** The interval continues in another range: creates a part for `[start, end)`. */
  spawn(start: Uint8Array, end: Uint8Array, after: number): void;
  /** There are new changes, or progress. */
  arrived(): void;
  /** The node has read stored versions. */
  reads(versions: number): void;
  /** The whole watch must end. */
  failed(error: HoldfastError): void;
}

/**
 * The part of a watch in one range. Finds the leader, starts the watch there, and resumes elsewhere from its own
 * progress when that ends. A minimal read finds the leader, because reads already handle outdated maps, rejections and
 * silent nodes.
 */
export class WatchPart implements Source, OpSink {
  readonly start: Uint8Array;
  end: Uint8Array;
  readonly queue: ChangeRecord[] = [];
  progress = 0;
  /** The first progress; 0 = not established yet. */
  stoodAt = 0;
  readonly #world: WatchWorld;
  readonly #owner: PartOwner;
  #after: number;
  #link: NodeLink | undefined;
  #range = 0 as RangeId;
  #id = 0;
  /** Bytes that the application has consumed and that were not granted again yet. */
  #owed = 0;
  #failures = 0;
  #cancelRetry: Cancel | undefined;
  /** The leader has not reached the revision from which the watch resumes. */
  #isAhead = false;
  #over = false;

  constructor(world: WatchWorld, owner: PartOwner, start: Uint8Array, end: Uint8Array, after: number) {
    this.#world = world;
    this.#owner = owner;
    this.start = start;
    this.end = end;
    this.#after = after;
  }

  /** Finds the leader of the range with the first key. */
  find(): void {
    if (this.#over) return;
    const operation = {
      kind: OpKind.scan,
      keyspace: this.#owner.keyspace,
      key: this.start,
      endKey: this.end,
      limit: 1,
      keysOnly: true,
      // A read compares the clocks of the nodes, and fails if none of them can have assigned its revision.
      revision: this.#isAhead ? this.#resumeAt() : 0,
      deadlineMs: WATCH_FIND_MS,
      // Refused for a leaderless keyspace, which has no watches.
      consistency: Consistency.strong,
      tenant: this.#owner.tenant,
    } as const;
    this.#world.submit(operation, this);
  }

  // OpSink

  done(): void {
    if (this.#over) return;
    const place = this.#world.place(this.#owner.keyspace, this.start, this.end);
    if (place === undefined || !this.#startAt(place)) this.#reconnect();
  }

  failed(error: HoldfastError): void {
    if (this.#over) return;
    const isPast = this.#isAhead && error.code === 'HF_COMPACTED';
    if (isPast) this.#isAhead = false;
    if (isPast || RESUMABLE.has(error.code)) this.#reconnect();
    else this.#fail(error);
  }

  // Events of the link

  events(records: readonly ChangeRecord[], progress: number): void {
    this.#failures = 0;
    for (const record of records) this.queue.push(record);
    if (progress > this.progress) this.progress = progress;
    if (this.stoodAt === 0) this.stoodAt = progress;
    this.#owner.arrived();
  }

  reads(versions: number): void {
    this.#owner.reads(versions);
  }

  ended(end: WatchEnd): void {
    const link = this.#link;
    this.#link = undefined;
    if (end.reason === 'HF_NOT_LEADER' && link !== undefined) {
      this.#world.refused(this.#range, link, end.leaderHint);
    }
    this.#isAhead = end.reason === 'HF_REPLICA_BEHIND';
    if (end.reason === 'HF_WRONG_RANGE') this.#world.outdated();
    if (RESUMABLE.has(end.reason)) {
      this.#reconnect();
      return;
    }
    const revision = end.oldest === 0 ? {} : { revision: end.oldest as Revision };
    this.#fail(new HoldfastError(end.reason, { detail: end.detail, ...revision }));
  }

  /** The connection has ended. */
  lost(): void {
    this.#link = undefined;
    this.#reconnect();
  }

  /** Skips changes up to `revision`, which need not be requested. */
  skip(revision: number): void {
    while (this.queue.length > 0 && this.queue[0].revision <= revision)
      this.taken(recordBytes(this.queue.shift()!));
  }

  /** The application has consumed a change. */
  taken(bytes: number): void {
    this.#owed += bytes;
    if (this.#link === undefined || this.#owed < WATCH_WINDOW_BYTES / 4) return;
    const credit = this.#owed;
    this.#owed = 0;
    this.#link.send((version) => encodeWatchCredit(this.#world.kernels, version, this.#id, credit));
  }

  cancel(): void {
    if (this.#over) return;
    this.#over = true;
    this.#cancelRetry?.();
    if (this.#link === undefined) return;
    this.#world.forget(this.#link, this.#id);
    this.#link.send((version) => encodeWatchCancel(this.#world.kernels, version, this.#id));
    this.#link = undefined;
  }

  #startAt({ link, range, keyspace, end, next }: Place): boolean {
    if (next !== undefined) {
      this.#owner.spawn(next, this.end, this.#resumeAt());
      this.end = next;
    }
    // Queued changes have already used their part of the window.
    const queued = this.queue.reduce((sum, record) => sum + recordBytes(record), 0);
    this.#owed = 0;
    const id = link.send((version, requestId) =>
      encodeWatchStart(this.#world.kernels, version, requestId, {
        range,
        keyspace,
        start: this.start,
        end: next === undefined ? end : next,
        after: this.#resumeAt(),
        credit: Math.max(1, WATCH_WINDOW_BYTES - queued),
        progressMs: this.#owner.isMerged ? WATCH_PROGRESS_MS.merged : WATCH_PROGRESS_MS.alone,
        tenant: this.#owner.tenant ?? 0,
      }),
    );
    if (id === 0) return false;
    this.#owner.keyspace = keyspace;
    this.#link = link;
    this.#range = range;
    this.#id = id;
    this.#world.listen(link, id, this);
    return true;
  }

  #resumeAt(): number {
    return this.progress === 0 ? this.#after : this.progress;
  }

  #reconnect(): void {
    if (this.#over) return;
    const { clock, random } = this.#world;
    const delayMs = equalJitterMs(RETRY_MS, this.#failures++, random);
    this.#cancelRetry = clock.schedule(delayMs, () => this.find());
  }

  #fail(error: HoldfastError): void {
    this.#over = true;
    this.#owner.failed(error);
  }
}

/** The range in which an interval begins. */
export interface Place {
  readonly link: NodeLink;
  readonly range: RangeId;
  readonly keyspace: KeyspaceId;
  /** The end of the interval inside the range. */
  readonly end: Uint8Array;
  /** Where the interval continues in the next range; undefined = nowhere. */
  readonly next: Uint8Array | undefined;
}

/** The environment of the parts of a watch. */
export interface WatchWorld {
  readonly clock: Clock;
  readonly random: Random;
  readonly kernels: Kernels;
  /** Undefined when the map does not contain it. */
  place(keyspace: string | KeyspaceId, start: Uint8Array, end: Uint8Array): Place | undefined;
  submit(operation: Operation, sink: OpSink): void;
  /** The node does not lead the range; `hint` is the likely leader. */
  refused(range: RangeId, link: NodeLink, hint: NodeId | 0): void;
  /** A range no longer has its keys of the map. */
  outdated(): void;
  listen(link: NodeLink, id: number, part: WatchPart): void;
  forget(link: NodeLink, id: number): void;
  closed(watch: OpenWatch): void;
}

/** A watch that has to end when its client closes. */
export interface OpenWatch {
  end(reason: HoldfastError): void;
}
