import {
  asError,
  assert,
  compareBytes,
  EMPTY_BYTES,
  isWithin,
  type KeyInterval,
  type KeyspaceId,
} from '@holdfast/io';
import {
  type ChangeKind,
  encodeChange,
  encodeWatchEnd,
  encodeWatchEvents,
  WATCHES_PER_FRAME_MAX,
  REVISIONS_PER_MS,
} from '@holdfast/wire';
import type { ChangeListener } from '../../range/state/change-listener.ts';
import { readStoredValue } from '../../base/stored-value.ts';
import { decodeKeyspaceId, decodeUserKey } from '../../base/tree-keys.ts';
import { ChangeRing } from './change-ring.ts';
import type { Piece } from './catch-up.ts';
import { cutFrames } from './cut-frames.ts';
import { OpenChanges } from './open-changes.ts';
import type { FeedHost } from './feed-host.ts';
import type { EndReason, WatcherGroup, Watcher, WatchPort, WatchQuery } from './watcher.ts';
import { Watchers } from './watchers.ts';
import type { ProgressMarks } from './progress-marks.ts';

/** Time for a client to start a watch again after its changes were compacted, in milliseconds. */
const RETURN_MS = 10_000;

/** The number of versions read for a watch is reported in steps of this size. */
const READS_TOLD = 4096;

/**
 * Delivers the changes of one range to its watchers.
 *
 * A watcher has a position instead of a queue. Live watchers are at the head, and get the changes of each turn in one
 * frame for all watches of the same interval. A watcher that cannot accept them lags behind, and is served from the
 * ring of recent changes or, if the ring no longer has them, from the versions in the tree. So a slow watcher needs no
 * memory of its own.
 *
 * The head is the closed revision of the range at the last delivery. There will be no further changes at or below it, so
 * every frame contains it as progress.
 */
export class RangeFeed implements ChangeListener {
  readonly #host: FeedHost;
  readonly #watchers = new Watchers();
  readonly #behind = new Set<Watcher>();
  #ring: ChangeRing;
  readonly #open: OpenChanges;
  /** Live watchers have all changes up to this revision. */
  #head: number;
  /** The closed revision of the range. It becomes the head with the next delivery. */
  #reached: number;
  /** The part of it that the log of the range has proved. */
  #complete: number;
  #deliveryPlanned = false;
  /** Keyspaces deleted since the last delivery. */
  readonly #closed: KeyspaceId[] = [];
  /** Number in the ring of the first change that live watchers do not have. */
  #sent: number;
  #pumpPlanned = false;
  /** When the head changed last, monotonic milliseconds. */
  #movedMs: number;

  /**
   * @param head the closed revision of the range
   * @param applied the applied one. Changes between both exist already, and are read from the tree
   */
  constructor(host: FeedHost, head: number, applied: number = head) {
    this.#host = host;
    this.#head = head;
    this.#reached = head;
    this.#complete = head;
    this.#ring = new ChangeRing(applied, host.limits.ringBytesMax);
    this.#open = new OpenChanges(host.limits.ringBytesMax);
    this.#sent = this.#ring.next;
    this.#movedMs = host.nowMs();
  }

  get watchers(): number {
    return this.#watchers.count;
  }

  /** Total bytes of the watched bounds. */
  get boundBytes(): number {
    return this.#watchers.boundBytes;
  }

  get head(): number {
    return this.#head;
  }

  /** When the head changed last, in monotonic milliseconds. */
  get movedMs(): number {
    return this.#movedMs;
  }

  /** The shortest interval between progress marks that a watcher has requested, in milliseconds. */
  progressMsMin(): number {
    let shortest = Number.POSITIVE_INFINITY;
    for (const watcher of this.#watchers.all()) shortest = Math.min(shortest, watcher.progressMs);
    return shortest;
  }

  // ChangeListener

  changed(kind: ChangeKind, key: Uint8Array, revision: number, stored: Uint8Array | undefined): void {
    const treeKey = key.slice();
    const { contentType, value } = stored === undefined ? NOTHING : readStoredValue(stored);
    const bytes = encodeChange(kind, revision, decodeUserKey(treeKey), contentType, value);
    this.#open.add({ revision, key: treeKey, bytes });
    if (this.#open.isFull) this.widened(this.#open.revisionMax);
  }

  /** Watchers read changes up to here from the tree when the revision is closed. */
  widened(revision: number): void {
    this.#ring.skipTo(Math.max(revision, this.#open.revisionMax));
    this.#open.clear();
  }

  closed(keyspace: KeyspaceId): void {
    this.#closed.push(keyspace);
  }

  advanced(revision: number): void {
    assert(revision >= this.#complete, 'the closed revision never goes back');
    this.#complete = revision;
    this.closeUpTo(Math.max(revision, this.#reached));
  }

  /** The range has no changes up to this revision except those that it has reported. A lower one than before has no effect. */
  closeUpTo(revision: number): void {
    if (revision < this.#reached) return;
    this.#reached = revision;
    for (const change of this.#open.take(revision)) this.#ring.push(change);
    if (revision === this.#head || this.#deliveryPlanned) return;
    const { connectionsWithoutPause, deliveryMsPerConnection, deliveryMsMax } = this.#host.limits;
    const paced = Math.max(0, this.#watchers.connections - connectionsWithoutPause);
    const pauseMs = Math.min(deliveryMsMax, paced * deliveryMsPerConnection);
    this.#deliveryPlanned = true;
    // Writers get their responses before watchers get the changes.
    this.#host.later(Math.max(0, this.#movedMs + pauseMs - this.#host.nowMs()), () => this.#deliver());
  }

  #deliver(): void {
    this.#deliveryPlanned = false;
    const before = this.#head;
    this.#head = this.#reached;
    this.#movedMs = this.#host.nowMs();
    if (this.#ring.floor > before) {
      // One turn had more changes than the ring can contain.
      for (const watcher of this.#watchers.all()) if (watcher.live) this.#fallBehind(watcher, before);
      this.#sent = this.#ring.first;
    }
    this.#sendLive(before);
    for (const keyspace of this.#closed.splice(0)) this.#endKeyspaceWatches(keyspace);
    this.#pump();
  }

  /** They have received all earlier changes that they could accept. */
  #endKeyspaceWatches(keyspace: KeyspaceId): void {
    for (const { start, watchers } of this.#watchers.shapes()) {
      if (decodeKeyspaceId(start) !== keyspace) continue;
      for (const watcher of watchers) this.#end(watcher, { reason: 'HF_KEYSPACE_NOT_FOUND' });
    }
  }

  /** Watchers get all changes that were closed before the split, and continue in both ranges after them. */
  narrowed(bounds: KeyInterval): void {
    this.#deliver();
    this.keepInside(bounds, { reason: 'HF_WRONG_RANGE' });
  }

  replaced(revision: number): void {
    this.widened(revision);
    this.endAll({ reason: 'HF_NOT_LEADER', detail: 'the replica installed a snapshot' });
  }

  // Watchers

  start(port: WatchPort, id: number, query: WatchQuery): void {
    assert(this.find(port, id) === undefined, 'a watch has a name of its own');
    const shape = this.#watchers.getGroup(query);
    const watcher: Watcher = {
      port,
      id,
      shape,
      tenant: query.tenant,
      progressMs: query.progressMs,
      position: query.after === 0 ? this.#head : query.after,
      live: false,
      credit: query.credit,
      toldMs: this.#host.nowMs(),
      blockedMs: undefined,
    };
    this.#watchers.add(watcher);
    this.#behind.add(watcher);
    // The first frame confirms the watch and its position.
    if (!this.#isCompacted(watcher)) this.#send([watcher], [], watcher.position);
    this.#pump();
  }

  find(port: WatchPort, id: number): Watcher | undefined {
    return this.#watchers.find(port, id);
  }

  credit(watcher: Watcher, bytes: number): void {
    watcher.credit += bytes;
    if (!watcher.live) this.#pump();
  }

  cancel(watcher: Watcher): void {
    this.#remove(watcher);
  }

  /** The connection has ended. */
  drop(port: WatchPort): void {
    for (const watcher of this.#watchers.of(port)) this.#remove(watcher);
  }

  endAll(reason: EndReason): void {
    for (const watcher of this.#watchers.all()) this.#end(watcher, reason);
  }

  /** Ends watches that are partly outside of `bounds`. */
  keepInside(bounds: KeyInterval, reason: EndReason): void {
    for (const shape of this.#watchers.shapes()) {
      if (isInside(shape, bounds)) continue;
      for (const watcher of shape.watchers) this.#end(watcher, reason);
    }
  }

  /** Adds due progress marks, ends stalled watchers, and continues on connections that can accept data again. */
  tick(nowMs: number, marks: ProgressMarks): void {
    for (const watcher of this.#watchers.all()) {
      const { blockedMs, live } = watcher;
      if (blockedMs !== undefined && nowMs - blockedMs > this.#host.limits.stallMsMax) {
        this.#end(watcher, {
          reason: 'HF_WATCH_OVERRUN',
          detail: `the client accepted no changes for ${Math.round(nowMs - blockedMs)} ms`,
        });
      } else if (live && watcher.position < this.#head && nowMs - watcher.toldMs >= watcher.progressMs) {
        watcher.position = this.#head;
        watcher.toldMs = nowMs;
        marks.add(watcher);
      }
    }
    if (this.#behind.size > 0) this.#pump();
  }

  // To those at the head

  /** Sends the changes since the last delivery to the live watchers of their intervals. */
  #sendLive(before: number): void {
    const ring = this.#ring;
    const touched = new Set<WatcherGroup>();
    for (; this.#sent < ring.next; this.#sent++) {
      const { key, bytes, revision } = ring.at(this.#sent);
      // Part of a command that is still being applied.
      if (revision > this.#head) break;
      this.#watchers.stab(key, (shape) => {
        shape.fresh.push(bytes);
        shape.freshRevisions.push(revision);
        touched.add(shape);
      });
    }
    for (const shape of touched) {
      const groups = this.#liveByPort(shape, before);
      for (const { changes, upTo } of cutFrames(
        shape.fresh,
        shape.freshRevisions,
        this.#head,
        this.#host.limits.frameBytesMax,
      )) {
        for (const watchers of groups) this.#send(watchers, changes, upTo);
      }
      shape.fresh.length = 0;
      shape.freshRevisions.length = 0;
    }
  }

  /** Live watchers that can accept changes now, by connection; the others fall behind. */
  #liveByPort(shape: WatcherGroup, before: number): readonly (readonly Watcher[])[] {
    const groups = new Map<WatchPort, Watcher[]>();
    for (const watcher of shape.watchers) {
      if (!watcher.live) continue;
      if (!this.#takes(watcher)) {
        this.#fallBehind(watcher, before);
        continue;
      }
      const group = groups.get(watcher.port);
      if (group === undefined) groups.set(watcher.port, [watcher]);
      else group.push(watcher);
    }
    return [...groups.values()];
  }

  // To those behind it

  #pump(): void {
    let visits = this.#host.limits.visitsPerTurn;
    for (const watcher of this.#behind) {
      while (visits > 0 && this.#wantsMore(watcher)) {
        if (watcher.position === this.#head) {
          this.#catchUp(watcher);
        } else if (watcher.position >= this.#ring.floor) {
          visits -= this.#sendFromRing(watcher);
        } else if (this.#isCompacted(watcher)) {
          this.#end(watcher, { reason: 'HF_COMPACTED', oldest: this.#nextStart(watcher.shape) });
        } else {
          this.#readTree(watcher);
          break;
        }
      }
    }
    if (visits <= 0) this.#pumpLater();
  }

  /**
   * Whether it lags behind the head, or is about to be live. This replica can lag behind a watcher that was served
   * elsewhere before.
   */
  #wantsMore(watcher: Watcher): boolean {
    const { live, position, shape } = watcher;
    return !live && shape.watchers.has(watcher) && position <= this.#head && this.#takes(watcher);
  }

  /** Neither the ring nor the tree has all changes after its position. */
  #isCompacted({ position, shape }: Watcher): boolean {
    return position < this.#head && position < this.#ring.floor && position < this.#host.horizon(shape);
  }

  /**
   * The first possible revision of the next watch. The horizon advances, and must not have passed this revision when
   * the client returns. The head does not count: in an idle range it can be below the horizon, where other ranges
   * refuse.
   */
  #nextStart(shape: WatcherGroup): number {
    return Math.min(this.#host.present(), this.#host.horizon(shape) + RETURN_MS * REVISIONS_PER_MS);
  }

  #pumpLater(): void {
    if (this.#pumpPlanned) return;
    this.#pumpPlanned = true;
    this.#host.later(0, () => {
      this.#pumpPlanned = false;
      this.#pump();
    });
  }

  /** Watchers at the same position on the same connection: one frame serves all of them. */
  #companions(watcher: Watcher): readonly Watcher[] {
    const { shape, port, position } = watcher;
    const companions: Watcher[] = [];
    for (const other of shape.watchers) {
      const isBeside = !other.live && other.port === port && other.position === position;
      if (isBeside && this.#takes(other)) companions.push(other);
    }
    return companions;
  }

  /** Sends one frame from the ring to the watcher. Returns the number of processed changes. */
  #sendFromRing(watcher: Watcher): number {
    const ring = this.#ring;
    const { frameBytesMax, visitsPerTurn } = this.#host.limits;
    const changes: Uint8Array[] = [];
    const first = ring.after(watcher.position);
    let bytes = 0;
    let upTo = watcher.position;
    let number = first;
    for (; number < ring.next; number++) {
      const change = ring.at(number);
      const full = bytes >= frameBytesMax || number - first >= visitsPerTurn;
      if (change.revision > this.#head || (full && change.revision !== upTo)) break;
      upTo = change.revision;
      if (!isWithin(watcher.shape, change.key)) continue;
      changes.push(change.bytes);
      bytes += change.bytes.length;
    }
    const isAll = number === ring.next || ring.at(number).revision > this.#head;
    this.#send(this.#companions(watcher), changes, isAll ? this.#head : upTo);
    return number - first + 1;
  }

  #readTree({ shape, tenant }: Watcher): void {
    if (shape.reading) return;
    shape.reading = true;
    const waiting = (): Watcher[] => [...shape.watchers].filter((watcher) => this.#needsTree(watcher));
    const after = (): number => waiting().reduce((low, { position }) => Math.min(low, position), this.#head);
    let from = 0;
    const pass = {
      tenant,
      after: () => (from = after()),
      head: () => this.#head,
      read: (versions: number) => this.#tellReads(shape, versions),
    };
    this.#host
      .read(shape, pass)
      .then(
        (piece) => this.#sendPieces(shape, from, piece),
        (error: unknown) => {
          shape.reading = false;
          const detail = asError(error).message;
          for (const watcher of waiting()) this.#end(watcher, { reason: 'HF_CORRUPTION', detail });
        },
      )
      .catch((error: unknown) => this.#host.onException(error));
  }

  /**
   * Clients pay for what is read for them, while it is read. Watches that share a pass pay equal parts of it.
   * @returns false when no watch waits for it any more
   */
  #tellReads(shape: WatcherGroup, versions: number): boolean {
    const behind = [...shape.watchers].filter(({ live }) => !live);
    shape.untoldReads += versions;
    if (behind.length === 0 || shape.untoldReads < READS_TOLD) return behind.length > 0;
    const reads = Math.ceil(shape.untoldReads / behind.length);
    shape.untoldReads = 0;
    for (const [port, watchers] of Map.groupBy(behind, (watcher) => watcher.port)) {
      for (let at = 0; at < watchers.length && port.open; at += WATCHES_PER_FRAME_MAX) {
        const ids = watchers.slice(at, at + WATCHES_PER_FRAME_MAX).map(({ id }) => id);
        port.reply(encodeWatchEvents(this.#host.kernels, port.version, ids, [], 0, reads));
      }
    }
    return true;
  }

  /**
   * One connection per turn, because a piece is large and there may be many connections.
   * @param piece undefined: no watch was left, but there may be new ones
   */
  #sendPieces(shape: WatcherGroup, from: number, piece: Piece | undefined): void {
    // Later watchers lag further; those that have advanced were companions.
    const waits = (watcher: Watcher, upTo: number): boolean =>
      watcher.position >= from && watcher.position < upTo && this.#needsTree(watcher);
    const next = piece && [...shape.watchers].find((watcher) => waits(watcher, piece.upTo));
    if (piece === undefined || next === undefined) {
      shape.reading = false;
      this.#pump();
      return;
    }
    this.#sendPiece(next, piece);
    this.#host.later(0, () => this.#sendPieces(shape, from, piece));
  }

  #sendPiece(watcher: Watcher, { changes, upTo }: Piece): void {
    const wanted = changes.filter(({ revision }) => revision > watcher.position);
    const bytes = wanted.map((change) => change.bytes);
    const revisions = wanted.map(({ revision }) => revision);
    for (const frame of cutFrames(bytes, revisions, upTo, this.#host.limits.frameBytesMax)) {
      if (!this.#takes(watcher)) break;
      this.#send(this.#companions(watcher), frame.changes, frame.upTo);
    }
  }

  #needsTree(watcher: Watcher): boolean {
    const { live, position, shape } = watcher;
    if (live || position >= this.#ring.floor || position < this.#host.horizon(shape)) return false;
    return this.#takes(watcher);
  }

  // One watcher

  /** Whether it can be sent changes now; notes since when not. */
  #takes(watcher: Watcher): boolean {
    const takes = watcher.credit > 0 && watcher.port.bytesQueued <= this.#host.limits.queueBytesMax;
    watcher.blockedMs = takes ? undefined : (watcher.blockedMs ?? this.#host.nowMs());
    return takes;
  }

  #fallBehind(watcher: Watcher, position: number): void {
    watcher.live = false;
    watcher.position = position;
    this.#behind.add(watcher);
  }

  #catchUp(watcher: Watcher): void {
    watcher.live = true;
    this.#behind.delete(watcher);
  }

  /** Sends changes to watchers of one connection. */
  #send(watchers: readonly Watcher[], changes: readonly Uint8Array[], upTo: number): void {
    const nowMs = this.#host.nowMs();
    const bytes = changes.reduce((sum, change) => sum + change.length, 0);
    const { port } = watchers[0];
    for (let at = 0; at < watchers.length; at += WATCHES_PER_FRAME_MAX) {
      const group = watchers.slice(at, at + WATCHES_PER_FRAME_MAX);
      for (const watcher of group) {
        watcher.position = upTo;
        watcher.credit -= bytes;
        watcher.toldMs = nowMs;
      }
      if (!port.open) continue;
      const ids = group.map(({ id }) => id);
      port.reply(encodeWatchEvents(this.#host.kernels, port.version, ids, changes, upTo));
    }
  }

  #end(watcher: Watcher, end: EndReason): void {
    const { port, id, live } = watcher;
    this.#remove(watcher);
    if (!port.open) return;
    // Between the position and the head there can be unsent changes. Live watchers have all of them.
    const progress = live ? this.#head : watcher.position;
    const full = { leaderHint: 0, retryAfterMs: 0, oldest: 0, detail: '', progress, ...end } as const;
    port.reply(encodeWatchEnd(this.#host.kernels, port.version, id, full));
  }

  #remove(watcher: Watcher): void {
    if (this.#watchers.remove(watcher)) this.#behind.delete(watcher);
  }
}

const NOTHING = { contentType: EMPTY_BYTES, value: EMPTY_BYTES } as const;

function isInside(inner: KeyInterval, outer: KeyInterval): boolean {
  return compareBytes(inner.start, outer.start) >= 0 && compareBytes(inner.end, outer.end) <= 0;
}
