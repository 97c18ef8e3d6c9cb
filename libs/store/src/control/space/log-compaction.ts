import type { TreeEvent } from '@holdfast/lsm';
import { IDLE_LOG_LIMITS, SHORT_LOG_LIMITS } from '../../base/settings.ts';
import type { DiskSpaceMonitor } from './disk-space-monitor.ts';
import type { IdleReclaimer } from './idle-reclaimer.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { Service } from '../../base/service.ts';
import { appliedMarkId, decodeAppliedMark } from '../../range/state/applied-mark.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import type { RangeScanner } from '../../range/range-scanner.ts';
import type { NodeLog } from '../../log/node-log.ts';

/** Ticks between two compactions of the logs. */
const POLL_TICKS = 4;

/**
 * Drops log entries that are in SSTables, and segments that no range needs. A range with few writes could keep its
 * entries for ever, and with them a segment and all later ones. Above `logDiskBytesKeep`, such a range therefore drops
 * them. A stopped replica needs its entries, which are copied to the end of the log instead.
 */
export class LogCompaction implements Service {
  readonly #context: Pick<NodeContext, 'tree' | 'settings' | 'life'>;
  readonly #log: NodeLog;
  readonly #ranges: Pick<Ranges, 'values' | 'get'>;
  readonly #rounds: RangeScanner;
  readonly #diskSpace: Pick<DiskSpaceMonitor, 'isShort'>;
  readonly #idleReclaimer: Pick<IdleReclaimer, 'isIdle'>;
  #ticks = 0;
  #isRewriting = false;

  constructor(
    context: Pick<NodeContext, 'tree' | 'settings' | 'life'>,
    log: NodeLog,
    ranges: Pick<Ranges, 'values' | 'rounds' | 'get'>,
    diskSpace: Pick<DiskSpaceMonitor, 'isShort'>,
    idleReclaimer: Pick<IdleReclaimer, 'isIdle'>,
  ) {
    this.#context = context;
    this.#log = log;
    this.#ranges = ranges;
    this.#rounds = ranges.rounds();
    this.#diskSpace = diskSpace;
    this.#idleReclaimer = idleReclaimer;
  }

  tick(): void {
    const log = this.#log;
    if (log.isShort) log.makeRoom();
    if (++this.#ticks % POLL_TICKS === 0) this.#compact(this.#rounds.next());
  }

  treeEvent({ type }: TreeEvent): void {
    if (type === 'flush-end') this.#compact(this.#ranges.values());
  }

  #compact(replicas: Iterable<Replica>): void {
    const log = this.#log;
    const { tree, settings } = this.#context;
    const { isIdle } = this.#idleReclaimer;
    const limits = {
      ...settings,
      ...(this.#diskSpace.isShort ? SHORT_LOG_LIMITS : isIdle && IDLE_LOG_LIMITS),
    };
    const isLarge = log.uncompressedBytes > limits.logDiskBytesKeep;
    const pinned = new Map(isLarge ? log.pinning() : []);
    const isFull = log.uncompressedBytes > limits.logDiskBytesMax;
    for (const replica of replicas) {
      if (replica.log.firstIndex() > replica.log.lastIndex()) continue;
      const durable = tree.durableMark(appliedMarkId(replica.id));
      if (durable === undefined) continue;
      const before = replica.log.firstIndex();
      replica.compactLog(decodeAppliedMark(durable).index, limits, pinned.get(replica.id) ?? 0, isFull);
      const base = replica.log.firstIndex() - 1;
      if (base + 1 > before) log.compacted(replica.id, base, replica.log.term(base) ?? 0);
    }
    for (const range of pinned.keys()) {
      const replica = this.#ranges.get(range);
      if (replica?.applier.failure !== undefined) this.#rewrite(replica, limits.logDiskBytesKeep);
    }
    log.dropSegments();
    if (isIdle) log.releaseSpares();
  }

  /** @param keepBytes the size of the node log up to which old segments may stay */
  #rewrite({ id, log: own, raft }: Replica, keepBytes: number): void {
    const log = this.#log;
    // The log must shrink by more than the copy adds, or it would be copied again and again.
    const isWorthwhile = log.uncompressedBytes > keepBytes + 2 * (own.bytes + log.segmentBytes);
    const isSynced = !raft.hasReady() && raft.stable === raft.last && raft.last === own.lastIndex();
    if (this.#isRewriting || !isWorthwhile || !isSynced) return;
    const entries = own.entries(own.firstIndex(), own.lastIndex() + 1, Number.POSITIVE_INFINITY) ?? [];
    if (entries.length === 0 || !log.takes(entries)) return;
    this.#isRewriting = true;
    log.rewrite(id, entries);
    log.commit((error) => {
      this.#isRewriting = false;
      if (error !== undefined) this.#context.life.fail(error);
    });
  }
}
