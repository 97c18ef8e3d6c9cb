import type { Clock, Kernels, KeyspaceId, NodeId, RangeId, Random } from '@holdfast/io';
import type {
  Operation,
  OpSink,
  ChangeRecord,
  WatchHandle,
  WatchQuery,
  WatchSink,
} from '@holdfast/transport';
import { type Frame, FrameType, type HoldfastError, readWatchEnd, WatchEventsReader } from '@holdfast/wire';
import type { Leaders } from '../engine/leaders.ts';
import type { NodeLink } from '../link/node-link.ts';
import type { Router } from '../routing/router.ts';
import { MergedWatch } from './merged-watch.ts';
import type { WatchPart, Place, WatchWorld, OpenWatch } from './watch-part.ts';

/** The part of the engine that watches need. */
export interface WatchesHost {
  readonly clock: Clock;
  readonly random: Random;
  readonly kernels: Kernels;
  submit(operation: Operation, sink: OpSink, tag: number): unknown;
  getLink(node: NodeId): NodeLink | undefined;
  refreshMap(): void;
}

/** The watches of a client. Assigns frames to parts, by connection and request id. */
export class Watches implements WatchWorld {
  readonly clock: Clock;
  readonly random: Random;
  readonly kernels: Kernels;
  readonly #host: WatchesHost;
  readonly #router: Router;
  readonly #leaders: Leaders;
  readonly #open = new Set<OpenWatch>();
  readonly #parts = new Map<NodeLink, Map<number, WatchPart>>();

  constructor(host: WatchesHost, router: Router, leaders: Leaders) {
    this.clock = host.clock;
    this.random = host.random;
    this.kernels = host.kernels;
    this.#host = host;
    this.#router = router;
    this.#leaders = leaders;
  }

  open(query: WatchQuery, sink: WatchSink): WatchHandle {
    const watch = new MergedWatch(this, query, sink);
    this.#open.add(watch);
    return watch;
  }

  /** Processes a frame of a watch. @throws ProtocolError */
  received(link: NodeLink, { type, requestId, payload }: Frame): void {
    const parts = this.#parts.get(link);
    if (type === FrameType.watchEnd) {
      const end = readWatchEnd(payload);
      const part = parts?.get(requestId);
      parts?.delete(requestId);
      part?.ended(end);
      return;
    }
    const reader = new WatchEventsReader(payload);
    if (reader.reads > 0) for (const id of reader.watches) parts?.get(id)?.reads(reader.reads);
    // Unknown ids were cancelled here while the frame was in transfer.
    const records = readRecords(reader);
    for (const id of reader.watches) parts?.get(id)?.events(records, reader.progress);
  }

  linkDown(link: NodeLink): void {
    const parts = this.#parts.get(link);
    this.#parts.delete(link);
    for (const part of parts?.values() ?? []) part.lost();
  }

  close(reason: HoldfastError): void {
    for (const watch of this.#open) watch.end(reason);
  }

  // WatchWorld

  submit(operation: Operation, sink: OpSink): void {
    this.#host.submit(operation, sink, 0);
  }

  place(keyspace: string | KeyspaceId, start: Uint8Array, end: Uint8Array): Place | undefined {
    const found = this.#router.place(keyspace, start, end);
    const link = found === undefined ? undefined : this.#host.getLink(found.leader);
    return found === undefined || link === undefined ? undefined : { ...found, link };
  }

  refused(range: RangeId, { nodeId }: NodeLink, hint: NodeId | 0): void {
    const route = this.#router.routes.find(({ rangeId }) => rangeId === range);
    // Followers also answer strong reads, so the read that searched for the leader may not have found it.
    if (route !== undefined && nodeId !== 0) this.#leaders.refused(route, nodeId, hint);
  }

  outdated(): void {
    this.#host.refreshMap();
  }

  listen(link: NodeLink, id: number, part: WatchPart): void {
    const parts = this.#parts.get(link) ?? new Map<number, WatchPart>();
    this.#parts.set(link, parts.set(id, part));
  }

  forget(link: NodeLink, id: number): void {
    this.#parts.get(link)?.delete(id);
  }

  closed(watch: OpenWatch): void {
    this.#open.delete(watch);
  }
}

/** The changes of a frame, decoded once for all its watches. */
function readRecords(reader: WatchEventsReader): readonly ChangeRecord[] {
  const records: ChangeRecord[] = [];
  while (reader.next()) {
    const { kind, revision } = reader;
    const key = reader.key.slice();
    const contentType = reader.contentType.slice();
    records.push({ kind, revision, key, contentType, value: reader.value.slice() });
  }
  return records;
}
