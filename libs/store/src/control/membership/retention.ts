import type { RetentionHold } from '@holdfast/catalog';
import { EMPTY_BYTES, type KeyspaceId, keyspaceId } from '@holdfast/io';
import type { HorizonHold } from '@holdfast/lsm';
import { revisionOfWallMs } from '@holdfast/wire';
import { type DiskSpaceMonitor, SHORT_RETENTION_MS } from '../space/disk-space-monitor.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { Service } from '../../base/service.ts';
import type { MemberList } from '../../base/member-list.ts';
import { dataKey } from '../../base/tree-keys.ts';

/** After so many milliseconds without a tick or without the leader of `meta`, the local copy of `meta` counts as stale. */
const STALE_MS = 5000;

/** How long old versions of one keyspace stay readable. */
export interface KeyspaceRetention {
  /** In milliseconds; 0 = the node's own setting. */
  readonly retentionMs: number;
  /** The revision at which a restore has replaced the keyspace. Earlier versions are those of the staging keyspace. */
  readonly replacedAt?: number | undefined;
}

/** The local copy of `meta`, which has the holds. */
interface MetaCopy {
  /** Whether this node is connected to the leader of `meta`. */
  isConnected(): boolean;
  /** Resolves with true when every change that was complete before the call has been passed to `learn`. */
  catchUp(): Promise<boolean>;
}

interface RetentionContext {
  readonly time: Pick<NodeContext['time'], 'nowMs'>;
  readonly tree: Pick<NodeContext['tree'], 'horizonOf' | 'setHorizon'>;
  readonly settings: Pick<NodeContext['settings'], 'retentionMs'>;
}

interface RetentionParts {
  readonly diskSpace: Pick<DiskSpaceMonitor, 'isShort'>;
  readonly memberList: Pick<MemberList, 'recoveredAt' | 'isRecoveryPending'>;
}

/**
 * Determines which old versions are readable and which can be dropped. The horizon of the tree follows the retention of the node.
 * A longer retention of a keyspace, like a hold on it, keeps only the rows of that keyspace, and no index entries (ADR 0138). While
 * the keyspaces are unknown, nothing is dropped.
 *
 * The horizon cannot be lowered again, so it stands still while this node may lack a hold: after a start, a pause or a partition, until
 * the node has caught up with `meta`.
 *
 * Uses the time of the node, which never decreases. Revisions ahead of it are kept longer, never shorter.
 */
export class Retention implements Service {
  readonly #context: RetentionContext;
  readonly #parts: RetentionParts;
  readonly #meta: MetaCopy;
  /** The last time at which the copy of `meta` was current, apart from the usual delay of replication. */
  #currentMs = 0;
  #lockedMs = Infinity;
  #isCatchingUp = false;
  /** For keyspaces without their own setting. */
  readonly #defaultMs: number;
  #own: ReadonlyMap<KeyspaceId, KeyspaceRetention> = new Map();
  /** The keyspaces with a longer retention than the node. */
  #longer: readonly KeyspaceId[] = [];
  /** The lowest revision of the holds on all keyspaces. */
  #heldTree = Infinity;
  /** The lowest revision of the holds on single keyspaces. */
  readonly #heldRows = new Map<number, number>();
  /** The keyspaces with a hold or a longer retention than the node, in the order of their ids. Undefined: not known yet. */
  #extended: readonly KeyspaceId[] | undefined;

  constructor(context: RetentionContext, parts: RetentionParts, meta: MetaCopy) {
    this.#meta = meta;
    this.#context = context;
    this.#parts = parts;
    this.#defaultMs = context.settings.retentionMs;
  }

  tick(): void {
    this.#followMeta();
    const horizon = this.#dropHorizon();
    const holds: HorizonHold[] = [];
    // A disk that is nearly full overrides the holds. A feed that loses its changes then fails.
    for (const keyspace of this.#parts.diskSpace.isShort ? [] : (this.#extended ?? [])) {
      const revision = Math.min(
        this.#heldRows.get(keyspace) ?? Infinity,
        this.#retainedAt(keyspace, this.#knownMs),
      );
      if (revision < horizon)
        holds.push({
          start: dataKey(keyspace, EMPTY_BYTES),
          end: dataKey(keyspace + 1, EMPTY_BYTES),
          revision,
        });
    }
    this.#context.tree.setHorizon(horizon, holds);
  }

  /**
   * Sets the keyspaces with their own retention, and the versions that are held.
   * @param lockedMs holds from this time on can be missing, because their transactions are not resolved
   */
  learn(
    own: ReadonlyMap<KeyspaceId, KeyspaceRetention>,
    held: readonly RetentionHold[] = [],
    lockedMs = Infinity,
  ): void {
    this.#lockedMs = lockedMs;
    this.#heldTree = Infinity;
    this.#heldRows.clear();
    for (const { keyspace, revision } of held) {
      if (keyspace === undefined) this.#heldTree = Math.min(revision, this.#heldTree);
      else this.#heldRows.set(keyspace, Math.min(revision, this.#heldRows.get(keyspace) ?? revision));
    }
    if (own !== this.#own)
      this.#longer = [...own]
        .filter(([, { retentionMs }]) => retentionMs > this.#defaultMs)
        .map(([id]) => id);
    this.#own = own;
    this.#extended = [...new Set([...this.#longer, ...this.#heldRows.keys()])]
      .sort((a, b) => a - b)
      .map(keyspaceId);
  }

  /** The history before this revision can differ from what clients have seen, because a recovery may have lost writes. */
  get recoveredAt(): number {
    return this.#parts.memberList.recoveredAt;
  }

  get isRecoveryPending(): boolean {
    return this.#parts.memberList.isRecoveryPending;
  }

  /** Versions at or below this revision may be missing, so reads below it are rejected. */
  horizon(keyspace: KeyspaceId): number {
    const { tree, time } = this.#context;
    // A longer retention does not restore versions that the tree has dropped.
    return Math.max(
      tree.horizonOf(dataKey(keyspace, EMPTY_BYTES)),
      this.#retainedAt(keyspace, time.nowMs()),
      this.#historyStart(keyspace),
    );
  }

  /** Like {@link horizon}, but with the holds on this keyspace. */
  rowHorizon(keyspace: KeyspaceId): number {
    const held = this.#parts.diskSpace.isShort ? undefined : this.#heldRows.get(keyspace);
    const isStale = this.#context.time.nowMs() - this.#knownMs > STALE_MS;
    if (held === undefined && !isStale) return this.horizon(keyspace);
    // A stale node may lack the hold of this reader, so it serves whatever it has kept.
    return Math.max(
      this.#context.tree.horizonOf(dataKey(keyspace, EMPTY_BYTES)),
      Math.min(held ?? Infinity, this.#retainedAt(keyspace, this.#knownMs)),
      this.#historyStart(keyspace),
    );
  }

  /** The holds that were written before this time are known. */
  get #knownMs(): number {
    return Math.min(this.#currentMs, this.#lockedMs);
  }

  #followMeta(): void {
    if (this.#isCatchingUp || !this.#meta.isConnected()) return;
    const nowMs = this.#context.time.nowMs();
    if (nowMs - this.#currentMs <= STALE_MS) {
      this.#currentMs = nowMs;
      return;
    }
    this.#isCatchingUp = true;
    // After a damaged block, a later tick tries again. Old versions are kept until then.
    void this.#meta
      .catchUp()
      .catch(() => false)
      .then((isCurrent) => {
        this.#isCatchingUp = false;
        if (isCurrent) this.#currentMs = nowMs;
      });
  }

  /**
   * Versions at or below this revision can be dropped; 0 = none. While the disk is nearly full, this includes versions
   * that a backup needs; the backup then starts again.
   */
  #dropHorizon(): number {
    if (this.#extended === undefined) return 0;
    if (this.#parts.diskSpace.isShort)
      return revisionOfWallMs(this.#context.time.nowMs() - Math.min(SHORT_RETENTION_MS, this.#defaultMs));
    return Math.min(revisionOfWallMs(this.#knownMs - this.#defaultMs), this.#heldTree);
  }

  /** The oldest revision that is within the retention of a keyspace at a time. */
  #retainedAt(keyspace: KeyspaceId, atMs: number): number {
    return revisionOfWallMs(atMs - (this.#own.get(keyspace)?.retentionMs || this.#defaultMs));
  }

  /** The revision of the last restore or recovery, before which the keyspace had another history. */
  #historyStart(keyspace: KeyspaceId): number {
    return Math.max(this.#own.get(keyspace)?.replacedAt ?? 0, this.recoveredAt);
  }
}
