import { EMPTY_BYTES, type KeyspaceId } from '@holdfast/io';
import type { HorizonHold } from '@holdfast/lsm';
import { type DiskSpaceMonitor, SHORT_RETENTION_MS } from '../space/disk-space-monitor.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { Service } from '../../base/service.ts';
import { revisionOfWallMs } from '@holdfast/wire';
import type { MemberList } from '../../base/member-list.ts';
import { dataKey } from '../../base/tree-keys.ts';

/** Ticks without the leader of `meta` after which nothing is dropped: a backup may need versions by now. */
const SILENT_TICKS_MAX = 600;

/** How long old versions of one keyspace stay readable. */
export interface KeyspaceRetention {
  /** In milliseconds; 0 = the node's own setting. */
  readonly retentionMs: number;
  /** The revision at which a restore has replaced the keyspace. Earlier versions are those of the staging keyspace. */
  readonly replacedAt?: number | undefined;
}

/** Versions that a backup or a change feed has yet to read: see `RetentionHold`. */
export interface HeldVersions {
  /** Versions above this revision are kept. */
  readonly revision: number;
  /** Milliseconds since 1970. */
  readonly untilMs: number;
  /** Only the rows of this keyspace. Default: everything in the tree. */
  readonly keyspace?: number | undefined;
}

interface RetentionContext {
  readonly time: Pick<NodeContext['time'], 'nowMs'>;
  readonly tree: Pick<NodeContext['tree'], 'horizon' | 'horizonOf' | 'setHorizon'>;
  readonly settings: Pick<NodeContext['settings'], 'retentionMs'>;
}

interface RetentionParts {
  readonly diskSpace: Pick<DiskSpaceMonitor, 'isShort'>;
  readonly memberList: Pick<MemberList, 'recoveredAt'>;
}

/**
 * Determines which old versions are readable and which can be dropped. All keyspaces share a tree with one horizon, so
 * it is that of the keyspace with the longest retention. Only a hold can keep more of one keyspace. While the keyspaces are unknown, nothing is dropped.
 *
 * Uses the time of the node, which never decreases. Revisions ahead of it are kept longer, never shorter.
 */
export class Retention implements Service {
  readonly #context: RetentionContext;
  readonly #parts: RetentionParts;
  /** Whether this node is connected to the leader of `meta`, and so has its newest records. */
  readonly #isCurrent: () => boolean;
  #silentTicks = 0;
  /** For keyspaces without their own setting. */
  readonly #defaultMs: number;
  #own: ReadonlyMap<KeyspaceId, KeyspaceRetention> = new Map();
  #held: readonly HeldVersions[] = [];
  /** The lowest revision of the holds on single keyspaces, in the order of their ids. */
  #heldRows: ReadonlyMap<number, number> = new Map();
  /** Undefined: not known yet. */
  #longestMs: number | undefined;

  constructor(context: RetentionContext, parts: RetentionParts, isCurrent: () => boolean) {
    this.#isCurrent = isCurrent;
    this.#context = context;
    this.#parts = parts;
    this.#defaultMs = context.settings.retentionMs;
  }

  tick(): void {
    this.#silentTicks = this.#isCurrent() ? 0 : this.#silentTicks + 1;
    this.#heldRows = this.#findHeldRows();
    const horizon = this.#dropHorizon();
    const holds: HorizonHold[] = [];
    for (const [keyspace, revision] of this.#heldRows) {
      if (revision < horizon)
        holds.push({
          start: dataKey(keyspace, EMPTY_BYTES),
          end: dataKey(keyspace + 1, EMPTY_BYTES),
          revision,
        });
    }
    this.#context.tree.setHorizon(horizon, holds);
  }

  /** Sets the keyspaces with their own retention, and the versions that are held. */
  learn(own: ReadonlyMap<KeyspaceId, KeyspaceRetention>, held: readonly HeldVersions[] = []): void {
    this.#held = held.toSorted((a, b) => (a.keyspace ?? 0) - (b.keyspace ?? 0));
    if (own === this.#own) return;
    this.#own = own;
    this.#longestMs = [...own.values()].reduce(
      (longest, { retentionMs }) => Math.max(longest, retentionMs),
      this.#defaultMs,
    );
  }

  /** The history before this revision can differ from what clients have seen, because a recovery may have lost writes. */
  get recoveredAt(): number {
    return this.#parts.memberList.recoveredAt;
  }

  /** Versions at or below this revision may be missing, so reads below it are rejected. */
  horizon(keyspace: KeyspaceId): number {
    // A longer retention does not restore versions that the tree has dropped.
    const own = this.#own.get(keyspace);
    const retentionMs = own === undefined || own.retentionMs === 0 ? this.#defaultMs : own.retentionMs;
    return Math.max(
      this.#context.tree.horizon,
      this.#before(retentionMs),
      own?.replacedAt ?? 0,
      this.recoveredAt,
    );
  }

  /** Like {@link horizon}, but with the holds on this keyspace. They keep only its rows, so no index can be read there. */
  rowHorizon(keyspace: KeyspaceId): number {
    const held = this.#heldRows.get(keyspace);
    if (held === undefined) return this.horizon(keyspace);
    return Math.max(
      this.#context.tree.horizonOf(dataKey(keyspace, EMPTY_BYTES)),
      Math.min(held, this.horizon(keyspace)),
      this.#own.get(keyspace)?.replacedAt ?? 0,
      this.recoveredAt,
    );
  }

  /** None while the disk is nearly full. A feed that loses its changes then fails. */
  #findHeldRows(): ReadonlyMap<number, number> {
    const lowest = new Map<number, number>();
    if (this.#held.length === 0 || this.#parts.diskSpace.isShort) return lowest;
    const nowMs = this.#context.time.nowMs();
    for (const { keyspace, revision, untilMs } of this.#held) {
      if (keyspace !== undefined && untilMs > nowMs)
        lowest.set(keyspace, Math.min(revision, lowest.get(keyspace) ?? revision));
    }
    return lowest;
  }

  /**
   * Versions at or below this revision can be dropped; 0 = none. While the disk is nearly full, this includes versions
   * that a backup needs; the backup then starts again.
   */
  #dropHorizon(): number {
    if (this.#longestMs === undefined) return 0;
    if (this.#parts.diskSpace.isShort) return this.#before(Math.min(SHORT_RETENTION_MS, this.#longestMs));
    if (this.#silentTicks > SILENT_TICKS_MAX) return 0;
    const nowMs = this.#context.time.nowMs();
    const held = this.#held
      .filter(({ keyspace, untilMs }) => keyspace === undefined && untilMs > nowMs)
      .map(({ revision }) => revision);
    return Math.min(this.#before(this.#longestMs), ...held);
  }

  #before(retentionMs: number): number {
    return revisionOfWallMs(this.#context.time.nowMs() - retentionMs);
  }
}
