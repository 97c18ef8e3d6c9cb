import type { KeyspaceValues } from '@holdfast/catalog';
import type { Revision } from '@holdfast/io';
import { requiredReplicas } from '@holdfast/leaderless';
import {
  AnswerFlag,
  Condition,
  Consistency,
  isWrite,
  DEADLINE_MS_DEFAULT,
  OpKind,
  SCAN_BYTES_MAX,
  SCAN_READS_MAX,
  SCAN_ROWS_MAX,
  ScanRowsBuilder,
  wallMsOfRevision,
} from '@holdfast/wire';
import { encodeStoredValue, readExpiry } from '../../base/stored-value.ts';
import type { DiskSpaceMonitor } from '../../control/space/disk-space-monitor.ts';
import type { NodeContext } from '../../base/node-context.ts';
import { type DataCall, OpWait } from '../../base/peers/data-call.ts';
import { refuseFuture, refuseUnsettled } from '../requests/future-revision.ts';
import { LARGE_VALUE_BYTES, LargeReads } from '../requests/large-reads.ts';
import { scanRange } from '../requests/scan.ts';
import { refusesTtl } from '../requests/write-kinds.ts';
import { RETRY_AFTER_MS } from '../requests/write-waiter.ts';
import { countForRead, countForWrite, type LeaderlessKeyspace, otherReplicas } from './keyspace-replicas.ts';
import type { KeyVersion } from './key-version.ts';
import { DELETED, deleteInterval } from './interval-deletion.ts';
import type { LeaderlessTree } from './leaderless-tree.ts';
import { answerConcurrent } from './concurrent-answers.ts';
import { failRead, readAtLevel, readOwn } from './level-reads.ts';
import { MergingWrites } from './merging-writes.ts';
import { ConcurrentRowsBuilder, SHOWN, ShownRowsBuilder, shownValue } from './merged-state.ts';
import type { ReadRounds } from './read-rounds.ts';
import type { ReplicaMaintenance } from './replica-maintenance.ts';
import type { ReplicaRequests } from './replica-requests.ts';
import type { RevisionStamps } from './revision-stamps.ts';
import type { WriteGroups } from './write-groups.ts';

/** The staleness of a response that nothing bounds, in milliseconds: the greatest value of the protocol. */
const STALENESS_UNKNOWN_MS = 0xffff_ffff;
/** Most values of a key after replicas with concurrent ones have merged, rounded up. A listing has all of them or none. */
const VALUES_OF_KEY_MAX = 512;
/** Sets from this size on are read in turns, in bytes: their JSON takes as long as a copy of a hundred times their size. */
const LARGE_SET_BYTES = 4 * 1024;
/** Bytes of a page of sets, for the same reason. */
const SETS_PAGE_BYTES = 256 * 1024;

type OperationContext = Pick<NodeContext, 'clock' | 'time' | 'hybridClock' | 'self'>;

interface Parts {
  readonly diskSpace: Pick<DiskSpaceMonitor, 'isShort' | 'admitsLeaderlessDeletion'>;
  readonly tree: LeaderlessTree;
  readonly requests: Pick<ReplicaRequests, 'canReach' | 'send'>;
  readonly stamps: RevisionStamps;
  readonly writes: WriteGroups;
  readonly reads: ReadRounds;
  readonly maintenance: ReplicaMaintenance;
}

/** Executes operations of clients on leaderless keyspaces, together with the other replicas. */
export class ClientOperations {
  readonly #context: OperationContext;
  readonly #parts: Parts;
  readonly #large: LargeReads;
  readonly #merging: MergingWrites;

  constructor(context: OperationContext, parts: Parts) {
    this.#context = context;
    this.#large = new LargeReads(context.clock);
    this.#parts = parts;
    this.#merging = new MergingWrites(context, parts.writes, parts.reads);
  }

  /** Starts an operation. Its response comes later. */
  execute(call: DataCall, op: number, keyspace: LeaderlessKeyspace): void {
    const kind = call.reader.kind(op);
    if (kind === OpKind.query || (kind === OpKind.get && call.reader.pinned(op))) {
      call.refuse(op, 'HF_UNSUPPORTED', { detail: 'a leaderless keyspace has no queries' });
      return;
    }
    if (kind === OpKind.maintenance) {
      this.#parts.maintenance
        .execute(call, op, keyspace)
        .catch((error: unknown) => failRead(call, op, error));
      return;
    }
    const missing = missingIn(call, op, keyspace.versions.values);
    if (missing !== undefined) {
      call.refuse(op, 'HF_UNSUPPORTED', { detail: `${missing}; use a keyspace with replication by raft` });
    } else if (isWrite(kind)) {
      this.#writeInWindow(call, op, keyspace);
    } else if (kind === OpKind.scan) {
      this.#scan(call, op, keyspace).catch((error: unknown) => failRead(call, op, error));
    } else {
      this.#read(call, op, keyspace);
    }
  }

  // ---- Writes

  /** A retry waits until its earlier attempts have expired. The clock of the node never follows what a client sends. */
  #writeInWindow(call: DataCall, op: number, keyspace: LeaderlessKeyspace): void {
    const { clock, time, hybridClock } = this.#context;
    const after = call.reader.afterRevision(op);
    if (after === 0 || after <= hybridClock.now()) {
      this.#write(call, op, keyspace);
      return;
    }
    const waitMs = wallMsOfRevision(after) + 1 - time.nowMs();
    if (waitMs > (call.reader.opDeadlineMs(op) || DEADLINE_MS_DEFAULT)) {
      refuseFuture(call, op, after, time);
      return;
    }
    call.awaits(op, OpWait.node);
    clock.schedule(waitMs, () => {
      try {
        if (!call.waitsFor(op)) return;
        call.awaits(op, OpWait.quorum);
        this.#writeInWindow(call, op, keyspace);
      } catch (error) {
        failRead(call, op, error);
      }
    });
  }

  #write(call: DataCall, op: number, keyspace: LeaderlessKeyspace): void {
    const { reader } = call;
    const { diskSpace, tree } = this.#parts;
    if (refusesTtl(call, op, reader.ttlMs(op))) return;
    const isDeletion = reader.kind(op) === OpKind.delete || reader.kind(op) === OpKind.deleteRange;
    const hasSpace = isDeletion
      ? diskSpace.admitsLeaderlessDeletion(reader.key(op).length, tree.tree)
      : !diskSpace.isShort;
    if (!hasSpace) {
      call.refuse(op, 'HF_DISK_FULL', { retryAfterMs: RETRY_AFTER_MS });
      return;
    }
    if (tree.tree?.writable() !== undefined) {
      call.refuse(op, 'HF_OVERLOADED', { retryAfterMs: RETRY_AFTER_MS });
      return;
    }
    const needed = this.#neededFor(call, op, keyspace);
    if (needed === undefined) return;
    // A revision from an unsettled time would lose against the writes that this node has missed. That is an acceptable end of a
    // conflict only for a write that no other replica could have taken or confirmed.
    const { time } = this.#context;
    if (!time.isSettled && !(time.isAlone && needed === 1)) {
      refuseUnsettled(call, op);
      return;
    }
    if (reader.kind(op) === OpKind.deleteRange) {
      this.#deleteInterval(call, op, keyspace, needed);
      return;
    }
    if (keyspace.versions.merges) {
      const stamp = (count: number, seen: number) => this.#stamp(call, op, keyspace, count, seen);
      this.#merging.execute(call, op, keyspace, { needed, stamp, stored: () => this.#stored(call, op) });
      return;
    }
    if (!reader.returnExisted(op)) {
      this.#accept(call, op, keyspace, needed, 0);
      return;
    }
    const accept = ({ stored }: KeyVersion): void => {
      if (call.waitsFor(op))
        this.#accept(call, op, keyspace, needed, this.#isLive(stored) ? AnswerFlag.found : 0);
    };
    readOwn(call, op, keyspace, (own) => {
      readAtLevel(this.#parts.reads, call, op, keyspace, own, { needed, minRevision: 0 }, accept);
    });
  }

  #deleteInterval(call: DataCall, op: number, keyspace: LeaderlessKeyspace, needed: number): void {
    if (!keyspace.versions.isComplete) {
      call.refuse(op, 'HF_REPLICA_BEHIND', { retryAfterMs: RETRY_AFTER_MS });
      return;
    }
    const { writes, requests } = this.#parts;
    const self = this.#context.self.nodeId;
    const isLive = (stored: Uint8Array): boolean => this.#isLive(stored);
    const stamp = (count: number) => this.#stamp(call, op, keyspace, count);
    deleteInterval(call, op, keyspace, { writes, requests, self, needed, isLive, stamp }).catch(
      (error: unknown) => failRead(call, op, error),
    );
  }

  /** The revisions of a write, ascending and within its window. Undefined: it was rejected. @param seen by the client */
  #stamp(
    call: DataCall,
    op: number,
    { replication, versions }: LeaderlessKeyspace,
    count: number,
    seen = 0,
  ): readonly number[] | undefined {
    const { place = 0 } = replication.replicas.find(({ node }) => node === this.#context.self.nodeId) ?? {};
    const after = Math.max(call.reader.revision(op), seen);
    const before = call.reader.beforeRevision(op);
    const revisions: number[] = [];
    while (revisions.length < count) {
      const revision = this.#parts.stamps.next(place, after, versions.horizon);
      if (revision === undefined) {
        refuseFuture(call, op, after, this.#context.time);
        return undefined;
      }
      if (before > 0 && revision >= before) {
        call.refuse(op, 'HF_WRITE_EXPIRED', { revision: revision as Revision });
        return undefined;
      }
      revisions.push(revision);
    }
    return revisions;
  }

  #accept(call: DataCall, op: number, keyspace: LeaderlessKeyspace, needed: number, flags: number): void {
    const { reader } = call;
    const revision = this.#stamp(call, op, keyspace, 1)?.[0];
    if (revision === undefined) return;
    const stored = reader.kind(op) === OpKind.delete ? DELETED : this.#stored(call, op);
    this.#parts.writes.add(keyspace, reader.key(op), stored, { call, op, revision, needed, flags });
  }

  /** The value of a put, in the format of the tree. */
  #stored({ reader }: DataCall, op: number): Uint8Array {
    const expiresAtMs = reader.expiresAtMs(op) ?? this.#context.time.computeExpiry(reader.ttlMs(op));
    return encodeStoredValue(reader.contentType(op), reader.value(op), expiresAtMs);
  }

  // ---- Reads

  /** @param hasTurn the read has waited for its turn among large values */
  #read(call: DataCall, op: number, keyspace: LeaderlessKeyspace, hasTurn = false): void {
    const needed = this.#neededFor(call, op, keyspace);
    if (needed === undefined) return;
    const { values } = keyspace.versions;
    readOwn(call, op, keyspace, (own) => {
      const { length } = own.stored;
      const later = (): void => {
        try {
          if (!call.waitsFor(op)) return;
          call.awaits(op, OpWait.quorum);
          this.#read(call, op, keyspace, true);
        } catch (error) {
          failRead(call, op, error);
        }
      };
      const isLarge =
        length >= (values === 'set' ? LARGE_SET_BYTES : LARGE_VALUE_BYTES) &&
        call.reader.kind(op) === OpKind.get;
      if (isLarge && !hasTurn && !this.#large.mayRead(call.port, length, later)) {
        call.awaits(op, OpWait.client);
        return;
      }
      const { minRevision } = call.reader;
      readAtLevel(this.#parts.reads, call, op, keyspace, own, { needed, minRevision }, (version, served) => {
        this.#answer(call, op, values, version, served);
      });
    });
  }

  /** A listing shows what this replica has: one that compares replicas would read all of it several times. */
  async #scan(call: DataCall, op: number, { versions }: LeaderlessKeyspace): Promise<void> {
    const { reader } = call;
    const { tree } = this.#parts.tree;
    if (!versions.isComplete || tree === undefined) {
      call.refuse(op, 'HF_REPLICA_BEHIND', { retryAfterMs: RETRY_AFTER_MS });
      return;
    }
    if (reader.level(op) > Consistency.one) {
      const detail = 'a listing of a leaderless keyspace has the level one';
      call.refuse(op, 'HF_UNSUPPORTED', { detail });
      return;
    }
    if (!call.takesAnswer(op)) return;
    call.awaits(op, OpWait.node);
    const nowMs = this.#context.time.nowMs();
    const view = { served: Consistency.one, stalenessMs: STALENESS_UNKNOWN_MS, nowMs, revision: 0, flags: 0 };
    const limits = {
      rows: SCAN_ROWS_MAX - VALUES_OF_KEY_MAX,
      bytes: versions.values === 'set' ? SETS_PAGE_BYTES : SCAN_BYTES_MAX,
      reads: SCAN_READS_MAX,
    };
    const hiding = { hiddenMs: nowMs, hides: () => Promise.resolve(true) };
    const rows = ROWS[versions.values](nowMs);
    await scanRange(tree, versions.span, call, op, view, rows, limits, hiding);
  }

  #answer(
    call: DataCall,
    op: number,
    values: KeyspaceValues,
    { revision, stored }: KeyVersion,
    served: Consistency,
  ): void {
    if (!call.takesAnswer(op)) return;
    if (values === 'concurrent') {
      const view = { served, stalenessMs: STALENESS_UNKNOWN_MS, nowMs: this.#context.time.nowMs() };
      answerConcurrent(call, op, stored, view);
      return;
    }
    if (!this.#isLive(stored)) {
      call.absent(op, served, STALENESS_UNKNOWN_MS, 0);
      return;
    }
    const shown = shownValue(stored, values, call.reader.kind(op) === OpKind.get);
    call.found(op, revision, shown, served, STALENESS_UNKNOWN_MS, 0);
  }

  #isLive(stored: Uint8Array): boolean {
    if (stored.length === 0) return false;
    const dueMs = readExpiry(stored);
    return dueMs === 0 || dueMs > this.#context.time.nowMs();
  }

  /** The number of replicas for the level of an operation. Undefined: too few can be reached, and it was rejected. */
  #neededFor(call: DataCall, op: number, keyspace: LeaderlessKeyspace): number | undefined {
    const { reader } = call;
    const { factor, read, write } = keyspace.replication;
    const level = reader.level(op);
    const byDefault = isWrite(reader.kind(op)) ? write : read;
    const needed = level === 0 ? byDefault : requiredReplicas(LEVELS[level] ?? 'all', factor);
    const isHandover = keyspace.replication.replicas.some(({ role }) => role === 'leaving');
    if (needed === 1 && !isHandover) return 1;
    const self = this.#context.self.nodeId;
    const nodes = [
      self,
      ...otherReplicas(keyspace, self).filter((node) => this.#parts.requests.canReach(node)),
    ];
    const reachable = (isWrite(reader.kind(op)) ? countForWrite : countForRead)(keyspace.replication, nodes);
    if (reachable >= needed) return needed;
    const detail = `${reachable} of ${factor} replicas can be reached, the level needs ${needed}`;
    call.refuse(op, 'HF_NO_QUORUM', { detail, retryAfterMs: RETRY_AFTER_MS });
    return undefined;
  }
}

const LEVELS: Readonly<Record<number, 'one' | 'quorum' | 'all'>> = {
  [Consistency.one]: 'one',
  [Consistency.quorum]: 'quorum',
  [Consistency.all]: 'all',
};

const ROWS: Readonly<Record<KeyspaceValues, (nowMs: number) => ScanRowsBuilder>> = {
  latest: () => new ScanRowsBuilder(),
  counter: () => new ShownRowsBuilder(SHOWN.counter),
  set: () => new ShownRowsBuilder(SHOWN.set),
  concurrent: (nowMs) => new ConcurrentRowsBuilder(nowMs),
};

const WRITES: ReadonlySet<OpKind> = new Set([OpKind.put, OpKind.delete, OpKind.increment, OpKind.changeSet]);

/** What a client requests and a leaderless keyspace does not support; undefined: nothing. */
function missingIn({ reader }: DataCall, op: number, values: KeyspaceValues): string | undefined {
  const kind = reader.kind(op);
  if (kind === OpKind.get || kind === OpKind.getRevision || kind === OpKind.scan) {
    return reader.revision(op) === 0 ? undefined : 'a leaderless keyspace keeps no old versions';
  }
  if (kind === OpKind.increment && values !== 'counter')
    return 'only a leaderless keyspace whose values are counters has increments';
  if (kind === OpKind.changeSet && values !== 'set') return 'only a leaderless keyspace of sets has elements';
  if (kind === OpKind.put && values === 'counter')
    return 'the values of this keyspace are counters, which only increments change';
  if (kind === OpKind.put && values === 'set')
    return 'the values of this keyspace are sets, which only changes of their elements change';
  if (kind === OpKind.deleteRange) return namedIn(reader, op);
  if (!WRITES.has(kind)) return 'a leaderless keyspace does not have this operation';
  if ((values === 'counter' || values === 'set') && reader.ttlMs(op) > 0)
    return 'counters and sets that merge do not expire';
  if (reader.condition(op) !== Condition.none) return 'a leaderless keyspace checks no conditions';
  if (values !== 'concurrent' && reader.endKey(op).length > 0)
    return 'only a leaderless keyspace that keeps concurrent values has contexts';
  return namedIn(reader, op);
}

/** A client names each of its writes for its own retries. A repeated put or delete does no harm. */
function namedIn(reader: DataCall['reader'], op: number): string | undefined {
  const isNamed = reader.idempotencyLength(op) > 0 && !reader.briefRecord(op);
  return isNamed ? 'a leaderless keyspace does not remember idempotency keys' : undefined;
}
