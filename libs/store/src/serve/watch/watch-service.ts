import { asError, compareBytes, type KeyInterval, type RangeId } from '@holdfast/io';
import {
  encodeWatchEnd,
  type Frame,
  FrameType,
  ProtocolError,
  readWatchCredit,
  readWatchStart,
  type WatchStart,
} from '@holdfast/wire';
import type { Catalog } from '../../control/membership/catalog.ts';
import type { Retention } from '../../control/membership/retention.ts';
import { mayBreak } from '../../base/buggify.ts';
import type { NodeContext } from '../../base/node-context.ts';
import { reportException } from '../../base/observer.ts';
import type { Service } from '../../base/service.ts';
import type { Session } from '../../base/peers/session.ts';
import type { Ranges } from '../../range/ranges.ts';
import { decodeKeyspaceId } from '../../base/tree-keys.ts';
import { type Piece, readPiece } from './catch-up.ts';
import { CatchingChangeListener } from './catching-change-listener.ts';
import type { FeedHost, HistoryPass } from './feed-host.ts';
import type { WatchLimits } from '../../base/watch-limits.ts';
import { HistoryReads } from './history-reads.ts';
import { RangeFeed } from './range-feed.ts';
import type { EndReason, Watcher, WatchPort } from './watcher.ts';
import { toTreeInterval } from '../../range/state/indexes/row-bounds.ts';
import { IdleProgress, type WatchedRange } from './idle-progress.ts';
import { ProgressMarks } from './progress-marks.ts';
import type { ClosedRevisions } from '../../range/closed-revisions.ts';

const DEFAULT_WATCH_LIMITS: WatchLimits = {
  ringBytesMax: 4 * 1024 * 1024,
  frameBytesMax: 256 * 1024,
  queueBytesMax: 4 * 1024 * 1024,
  visitsPerTurn: 16_384,
  connectionsWithoutPause: 32,
  deliveryMsPerConnection: 0.2,
  deliveryMsMax: 20,
  stallMsMax: 10_000,
  watchesMax: 20_000,
  boundBytesMax: 16 * 1024 * 1024,
  readsMax: 8,
  readsPerTenantMax: 2,
  pieceBytesMax: 1024 * 1024,
  lingerMs: 30_000,
};

/** Limits and default of the interval between progress marks, in milliseconds. */
const PROGRESS_MS = { min: 50, max: 60_000, default: 1000 } as const;
/** Suggested delay for errors that are over soon, in milliseconds. */
const RETRY_AFTER_MS = 20;
/** Most credit of a watch, in bytes. */
const CREDIT_BYTES_MAX = 64 * 1024 * 1024;

interface Watched extends WatchedRange {
  /** When the last watch ended, monotonic milliseconds; undefined while there is one. */
  emptySinceMs: number | undefined;
}

interface Found {
  readonly range: RangeId;
  readonly feed: RangeFeed;
  readonly watcher: Watcher;
}

type WatchContext = Pick<
  NodeContext,
  'kernels' | 'clock' | 'hybridClock' | 'tree' | 'buggify' | 'observer' | 'settings' | 'life'
>;

/**
 * The watches of a node. The leader of a range serves them. When it loses the leadership, it ends its watches, and the
 * clients resume at the new leader from their last progress. The same happens after an exception in the feed of a
 * range: the feed is dropped, and the next client creates a new one.
 */
export class WatchService implements Service {
  readonly clientFrames = [
    [FrameType.watchStart, (session: Session, frame: Frame) => this.#started(session, frame)],
    [FrameType.watchCredit, (session: Session, frame: Frame) => this.#credited(session, frame)],
    [FrameType.watchCancel, (session: Session, frame: Frame) => this.#cancelled(session, frame)],
  ] as const;
  readonly #context: WatchContext;
  readonly #ranges: Ranges;
  readonly #retention: Pick<Retention, 'rowHorizon' | 'recoveredAt'>;
  readonly #catalog: Pick<Catalog, 'leaderless' | 'nameFreedAt'>;
  readonly #limits: WatchLimits;
  readonly #watched = new Map<RangeId, Watched>();
  readonly #history: HistoryReads;
  readonly #idleProgress: IdleProgress;
  readonly #marks = new ProgressMarks();
  #stopped = false;

  constructor(
    context: WatchContext,
    ranges: Ranges,
    retention: Pick<Retention, 'rowHorizon' | 'recoveredAt'>,
    catalog: Pick<Catalog, 'leaderless' | 'nameFreedAt'>,
    closedRevisions: Pick<ClosedRevisions, 'close'>,
  ) {
    this.#idleProgress = new IdleProgress(context, ranges, closedRevisions);
    this.#catalog = catalog;
    this.#context = context;
    this.#ranges = ranges;
    this.#retention = retention;
    this.#limits = { ...DEFAULT_WATCH_LIMITS, ...context.settings.watch };
    this.#history = new HistoryReads(context.clock, this.#limits);
  }

  get watches(): number {
    let count = 0;
    for (const { feed } of this.#watched.values()) count += feed.watchers;
    return count;
  }

  get #boundBytes(): number {
    let bytes = 0;
    for (const { feed } of this.#watched.values()) bytes += feed.boundBytes;
    return bytes;
  }

  #started(port: WatchPort, { requestId, payload }: Frame): void {
    this.#begin(port, requestId, readWatchStart(payload));
  }

  #credited(port: WatchPort, { requestId, payload }: Frame): void {
    const bytes = readWatchCredit(payload);
    const found = this.#find(port, requestId);
    if (found === undefined) return;
    const { range, feed, watcher } = found;
    const credit = Math.min(bytes, CREDIT_BYTES_MAX - watcher.credit);
    this.#guarded(range, () => feed.credit(watcher, credit));
  }

  #cancelled(port: WatchPort, { requestId }: Frame): void {
    // The watch may have just ended.
    const found = this.#find(port, requestId);
    if (found !== undefined) this.#guarded(found.range, () => found.feed.cancel(found.watcher));
  }

  disconnected(port: WatchPort): void {
    for (const [range, { feed }] of this.#watched) this.#guarded(range, () => feed.drop(port));
  }

  tick(): void {
    if (this.#watched.size === 0) return;
    const { clock, kernels, life } = this.#context;
    const nowMs = clock.monotonicMs();
    for (const [range, watched] of this.#watched)
      this.#guarded(range, () => this.#poll(range, watched, nowMs));
    this.#marks.send(kernels);
    const round = this.#idleProgress.tick(this.#watched.values());
    this.#advanceIdle();
    round?.then(
      () => this.#advanceIdle(),
      (error: unknown) => life.fail(asError(error)),
    );
  }

  #advanceIdle(): void {
    for (const [range, { replica, feed }] of this.#watched) {
      const revision = this.#idleProgress.readProgress(replica);
      if (revision > feed.head && !replica.applier.applying)
        this.#guarded(range, () => feed.closeUpTo(revision));
    }
  }

  /** Regular work for a watched range. */
  #poll(range: RangeId, watched: Watched, nowMs: number): void {
    const { feed, replica } = watched;
    if (!replica.isLeader || this.#ranges.get(range) !== replica) {
      this.#close(range, { reason: 'HF_NOT_LEADER', leaderHint: replica.leader });
      return;
    }
    feed.tick(nowMs, this.#marks);
    watched.emptySinceMs = feed.watchers > 0 ? undefined : (watched.emptySinceMs ?? nowMs);
    if (nowMs - (watched.emptySinceMs ?? nowMs) > this.#limits.lingerMs) {
      this.#close(range, { reason: 'HF_UNAVAILABLE' });
    }
  }

  /** Ends all watches, so that clients resume at other nodes. */
  drain(): void {
    this.#stopped = true;
    for (const range of this.#watched.keys()) {
      this.#close(range, { reason: 'HF_UNAVAILABLE', detail: 'draining' });
    }
  }

  /** Starts a watch. An exception ends only this watch. @throws ProtocolError */
  #begin(port: WatchPort, id: number, request: WatchStart): void {
    if (this.#find(port, id) !== undefined) throw new ProtocolError('unexpected', `watch ${id} exists`);
    try {
      mayBreak(this.#context.buggify, 'watch-breaks');
      this.#start(port, id, request);
    } catch (error) {
      reportException(this.#context.observer, 'watch', error);
      const begun = this.#find(port, id);
      if (begun !== undefined) begun.feed.cancel(begun.watcher);
      this.#refuse(port, id, request, { reason: 'HF_INTERNAL' });
    }
  }

  #refuse(port: WatchPort, id: number, { after: progress }: WatchStart, reason: EndReason): void {
    const end = { leaderHint: 0, retryAfterMs: 0, progress, oldest: 0, detail: '', ...reason } as const;
    port.reply(encodeWatchEnd(this.#context.kernels, port.version, id, end));
  }

  #start(port: WatchPort, id: number, request: WatchStart): void {
    const interval = toTreeInterval(request.keyspace, request.start, request.end);
    const refusal = this.#refusal(request.range, interval) ?? this.#refusalOfRevision(request);
    const watched = refusal === undefined ? this.#watchedRange(request.range) : undefined;
    if (watched === undefined) {
      this.#refuse(port, id, request, refusal ?? { reason: 'HF_OVERLOADED', retryAfterMs: RETRY_AFTER_MS });
      return;
    }
    const { min, max } = PROGRESS_MS;
    const progressMs = request.progressMs === 0 ? PROGRESS_MS.default : request.progressMs;
    // An idle range can be behind the deletion of an earlier keyspace or a recovery, and a watch could not resume from there.
    const earliest = Math.max(this.#catalog.nameFreedAt(request.keyspace) ?? 0, this.#retention.recoveredAt);
    this.#context.hybridClock.observe(earliest);
    watched.feed.start(port, id, {
      ...interval,
      after: request.after === 0 && watched.feed.head < earliest ? earliest : request.after,
      credit: Math.min(request.credit, CREDIT_BYTES_MAX),
      progressMs: Math.min(max, Math.max(min, progressMs)),
      tenant: request.tenant === 0 ? port : request.tenant,
    });
  }

  #refusal(range: RangeId, interval: KeyInterval): EndReason | undefined {
    if (this.#stopped) return { reason: 'HF_UNAVAILABLE', detail: 'draining' };
    const replica = this.#ranges.get(range);
    if (replica === undefined) return { reason: 'HF_WRONG_RANGE' };
    if (!replica.isLeader) return { reason: 'HF_NOT_LEADER', leaderHint: replica.leader };
    if (compareBytes(interval.start, interval.end) >= 0) {
      return { reason: 'HF_BAD_REQUEST', detail: 'the interval is empty' };
    }
    const { leaderless } = this.#catalog;
    if (leaderless.size > 0 && leaderless.has(decodeKeyspaceId(interval.start)))
      return { reason: 'HF_UNSUPPORTED', detail: 'a leaderless keyspace has no watches' };
    const { start, end } = replica.descriptor;
    const inside = compareBytes(interval.start, start) >= 0 && compareBytes(interval.end, end) <= 0;
    if (!inside) return { reason: 'HF_WRONG_RANGE' };
    if (replica.descriptor.closed.has(decodeKeyspaceId(interval.start)))
      return { reason: 'HF_KEYSPACE_NOT_FOUND' };
    if (this.watches >= this.#limits.watchesMax || this.#boundBytes >= this.#limits.boundBytesMax) {
      return { reason: 'HF_OVERLOADED', retryAfterMs: PROGRESS_MS.default, detail: 'too many watches' };
    }
    return undefined;
  }

  /** A watch starts neither in the future, nor before a recovery, nor in the time of an earlier keyspace with the same name. */
  #refusalOfRevision({ keyspace, after }: WatchStart): EndReason | undefined {
    if (after === 0) return undefined;
    const { hybridClock } = this.#context;
    // The clock of another node can be ahead. The client finds that out with a read at this revision.
    if (after > hybridClock.read() && after > hybridClock.now())
      return { reason: 'HF_REPLICA_BEHIND', detail: 'the revision is in the future' };
    const { recoveredAt } = this.#retention;
    // Also in a range without later changes: the client may have seen one that is lost.
    if (after < recoveredAt)
      return {
        reason: 'HF_COMPACTED',
        oldest: recoveredAt,
        detail: 'the cluster was recovered after that revision',
      };
    const freed = this.#catalog.nameFreedAt(keyspace);
    if (freed === undefined)
      return { reason: 'HF_UNAVAILABLE', detail: 'this node does not know the keyspace yet' };
    if (after >= freed) return undefined;
    const detail =
      'the keyspace that had this name at that revision was deleted; read the new one from the start';
    return { reason: 'HF_KEYSPACE_NOT_FOUND', detail };
  }

  /** Undefined while a command is partly applied, because its earlier changes were not reported. */
  #watchedRange(range: RangeId): Watched | undefined {
    const known = this.#watched.get(range);
    if (known !== undefined) return known;
    const replica = this.#ranges.get(range);
    if (replica === undefined || replica.applier.applying) return undefined;
    const feed = new RangeFeed(this.#feedHost(range), replica.completeRevision, replica.applied.revision);
    replica.applier.setListener(
      new CatchingChangeListener(feed, (thrown) => this.#onException(range, thrown)),
    );
    const watched: Watched = { replica, feed, emptySinceMs: undefined };
    this.#watched.set(range, watched);
    return watched;
  }

  #close(range: RangeId, end: EndReason): void {
    const watched = this.#watched.get(range);
    if (watched === undefined) return;
    this.#watched.delete(range);
    watched.replica.applier.setListener(undefined);
    watched.feed.endAll(end);
  }

  /** Executes work for the watches of a range. An exception ends only these watches. @throws ProtocolError */
  #guarded(range: RangeId, work: () => void): void {
    try {
      mayBreak(this.#context.buggify, 'feed-breaks');
      work();
    } catch (error) {
      if (error instanceof ProtocolError) throw error;
      this.#onException(range, error);
    }
  }

  #onException(range: RangeId, thrown: unknown): void {
    reportException(this.#context.observer, 'watch', thrown);
    this.#close(range, { reason: 'HF_UNAVAILABLE', detail: 'internal error; resume from the last progress' });
  }

  #find(port: WatchPort, id: number): Found | undefined {
    for (const [range, { feed }] of this.#watched) {
      const watcher = feed.find(port, id);
      if (watcher !== undefined) return { range, feed, watcher };
    }
    return undefined;
  }

  #feedHost(range: RangeId): FeedHost {
    const { kernels, clock } = this.#context;
    return {
      kernels,
      limits: this.#limits,
      nowMs: () => clock.monotonicMs(),
      present: () => this.#context.hybridClock.now(),
      horizon: ({ start }) => this.#retention.rowHorizon(decodeKeyspaceId(start)),
      read: (interval, pass) => this.#read(interval, pass),
      later: (delayMs, task) => {
        const guarded = (): void => this.#guarded(range, task);
        if (delayMs === 0) clock.defer(guarded);
        else clock.schedule(delayMs, guarded);
      },
      onException: (thrown) => this.#onException(range, thrown),
    };
  }

  #read(interval: KeyInterval, pass: HistoryPass): Promise<Piece | undefined> {
    const { tree } = this.#context;
    return this.#history.run(pass.tenant, (pause) => {
      const world = {
        iterator: tree.iterator.bind(tree),
        pause: async (versions: number) => {
          if (!pass.read(versions)) return false;
          await pause(versions);
          return true;
        },
      };
      return readPiece(world, interval, pass.after(), pass.head(), this.#limits.pieceBytesMax);
    });
  }
}
