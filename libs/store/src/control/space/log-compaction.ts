import type { TreeEvent } from '@holdfast/lsm';
import { SHORT_LOG_LIMITS } from '../../base/settings.ts';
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
 * them.
 */
export class LogCompaction implements Service {
  readonly #context: Pick<NodeContext, 'tree' | 'settings'>;
  readonly #log: NodeLog;
  readonly #ranges: Pick<Ranges, 'values'>;
  readonly #rounds: RangeScanner;
  readonly #diskSpace: Pick<DiskSpaceMonitor, 'isShort'>;
  readonly #idleReclaimer: Pick<IdleReclaimer, 'isIdle'>;
  #ticks = 0;

  constructor(
    context: Pick<NodeContext, 'tree' | 'settings'>,
    log: NodeLog,
    ranges: Pick<Ranges, 'values' | 'rounds'>,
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
    const limits = this.#diskSpace.isShort || isIdle ? { ...settings, ...SHORT_LOG_LIMITS } : settings;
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
    log.dropSegments();
    if (isIdle) log.releaseSpares();
  }
}
