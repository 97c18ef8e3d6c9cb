import { compareBytes, EMPTY_BYTES, equalBytes, type RangeId } from '@holdfast/io';
import { MutationKind } from '../../log/commands/command.ts';
import type { DiskSpaceMonitor } from '../space/disk-space-monitor.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { Service } from '../../base/service.ts';
import type { WriteWaiter } from '../../range/proposals.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import { decodeKeyspaceId, localKeys, decodeUserKey } from '../../base/tree-keys.ts';
import { nextStepEnd, skipKeptEntries, SKIPS_ENTRIES_VERSION } from '../../range/state/split/local-steps.ts';
import type { RangeIds } from './range-ids.ts';
import type { PlacementRecords } from '../placement/placement-records.ts';
import { hasRoomInMap } from './map-size.ts';
import { restAfterStep } from './pace.ts';
import { encodeSplitStep, type SplitStep } from '../../log/commands/splitting.ts';

/** The result of a requested split. `moved`: the range no longer has the key, or this node no longer leads it. */
export type SplitResult = 'done' | 'moved' | 'busy' | 'map-full';

/** @param right after `done`, the new range. This node may not have created its replica yet. */
export type SplitCallback = (result: SplitResult, right?: RangeId) => void;

interface Wanted {
  readonly key: Uint8Array;
  /** The cluster may undo it. */
  readonly isMergeable: boolean;
  readonly done: SplitCallback[];
  /** The new range, once a step has named it. */
  right: RangeId | undefined;
}

/**
 * Divides the ranges that this node leads. Each step is one entry in the log of the range, and waits for the previous
 * one. What is in preparation is part of the descriptor, so a new leader continues.
 */
export class Splits implements Service {
  readonly #context: Pick<NodeContext, 'clock' | 'tree' | 'life' | 'settings'>;
  readonly #ranges: Ranges;
  readonly #diskSpace: Pick<DiskSpaceMonitor, 'isShort'>;
  readonly #ids: RangeIds;
  readonly #records: Pick<PlacementRecords, 'bounds'>;
  readonly #wanted = new Map<Replica, Wanted>();
  readonly #busy = new Set<Replica>();
  /** The latest series of steps of each range, and the time of its first step in monotonic milliseconds. */
  readonly #series = new WeakMap<Replica, { readonly name: string; readonly begunMs: number }>();

  constructor(
    context: Pick<NodeContext, 'clock' | 'tree' | 'life' | 'settings'>,
    ranges: Ranges,
    diskSpace: Pick<DiskSpaceMonitor, 'isShort'>,
    ids: RangeIds,
    records: Pick<PlacementRecords, 'bounds'>,
  ) {
    this.#records = records;
    this.#context = context;
    this.#ranges = ranges;
    this.#diskSpace = diskSpace;
    this.#ids = ids;
  }

  /**
   * Requests that a range begins at `key`, a tree key inside the range that this node leads.
   * @param done called once
   * @param isMergeable the cluster may undo it
   */
  request(replica: Replica, key: Uint8Array, done: SplitCallback, isMergeable = false): void {
    const { splitting, restoring } = replica.descriptor;
    const isChanging = restoring !== undefined || replica.isMerging;
    const known = this.#wanted.get(replica);
    const isOther =
      (splitting !== undefined && !equalBytes(splitting.key, key)) ||
      (known !== undefined && !equalBytes(known.key, key));
    if (isOther || isChanging) {
      done('busy');
    } else if (known === undefined && !hasRoomInMap(this.#records.bounds, key)) {
      done('map-full');
    } else if (known?.isMergeable === true && !isMergeable) {
      // The range exists soon. The caller then finds it, and it is kept.
      done('moved');
    } else {
      if (known === undefined)
        this.#wanted.set(replica, { key: key.slice(), isMergeable, done: [done], right: splitting?.right });
      else known.done.push(done);
      this.#advance(replica);
    }
  }

  tick(): void {
    for (const replica of this.#ranges.due) {
      const { splitting, foreignFrom } = replica.descriptor;
      if (splitting !== undefined || foreignFrom !== undefined || this.#wanted.has(replica))
        this.#advance(replica);
    }
  }

  #advance(replica: Replica): void {
    const { descriptor } = replica;
    const wanted = this.#wanted.get(replica);
    if (wanted !== undefined) {
      const isDone = equalBytes(descriptor.end, wanted.key);
      const hasKey =
        compareBytes(descriptor.start, wanted.key) < 0 && compareBytes(wanted.key, descriptor.end) < 0;
      if (isDone || !hasKey || !replica.isLeader) {
        this.#wanted.delete(replica);
        for (const done of wanted.done) done(isDone ? 'done' : 'moved', wanted.right);
      }
    }
    const isChanging = descriptor.restoring !== undefined || replica.isMerging;
    if (!replica.isLeader || this.#busy.has(replica) || isChanging) return;
    if (this.#context.tree.writable() !== undefined || this.#diskSpace.isShort) return;
    this.#busy.add(replica);
    // A damaged block or a closing tree: the next tick tries again.
    this.#step(replica).catch(() => this.#busy.delete(replica));
  }

  async #step(replica: Replica): Promise<void> {
    const { splitting, foreignFrom } = replica.descriptor;
    const key = splitting?.key ?? this.#wanted.get(replica)?.key;
    if (key !== undefined) {
      const right = splitting?.right ?? (await this.#ids.next());
      const from = splitting?.copied ?? localKeys(replica.id).start;
      const end = await this.#findStepEnd(replica, key, from);
      const wanted = this.#wanted.get(replica);
      if (wanted !== undefined) wanted.right = right;
      // Another leader may have begun it. A client that requests the same split wants to keep it.
      const isMergeable = wanted?.isMergeable ?? splitting?.isMergeable === true;
      this.#propose(
        replica,
        key,
        end === undefined
          ? { kind: 'divide', right, isMergeable }
          : { kind: 'copy', right, end, isMergeable },
      );
    } else if (foreignFrom !== undefined) {
      const end = await this.#findStepEnd(replica, replica.descriptor.end, foreignFrom);
      this.#propose(replica, replica.descriptor.start, { kind: 'trim', end: end ?? EMPTY_BYTES });
    } else {
      this.#busy.delete(replica);
    }
  }

  /** @param end of the range after its split */
  #findStepEnd(
    { id, descriptor, proposals }: Replica,
    end: Uint8Array,
    from: Uint8Array,
  ): Promise<Uint8Array | undefined> {
    const { tree, settings } = this.#context;
    const start = proposals.version < SKIPS_ENTRIES_VERSION ? from : skipKeptEntries(descriptor, end, from);
    return nextStepEnd(tree, id, start, settings.stepRows);
  }

  /** The steps of one split, or of the removal after it, in one term of this leader are a series. */
  #begunAt(replica: Replica, step: SplitStep, nowMs: number): number {
    const name = `${replica.raft.term}/${step.kind === 'trim' ? 0 : step.right}`;
    const series = this.#series.get(replica);
    if (series?.name === name) return series.begunMs;
    this.#series.set(replica, { name, begunMs: nowMs });
    return nowMs;
  }

  #propose(replica: Replica, key: Uint8Array, step: SplitStep): void {
    const { clock, life } = this.#context;
    const { index } = replica.applied;
    const reads = replica.load.reads.count;
    const sinceMs = clock.monotonicMs();
    const begunMs = this.#begunAt(replica, step, sinceMs);
    const goOn = (): void => {
      this.#busy.delete(replica);
      if (!life.isOver) this.#advance(replica);
    };
    const ended = (): void => {
      const pauseMs =
        step.kind === 'divide' ? 0 : restAfterStep(clock.monotonicMs() - sinceMs, sinceMs - begunMs);
      // The replica updates its descriptor and position after the responses of an entry.
      clock.defer(() => {
        const isInUse = replica.applied.index > index + 1 || replica.load.reads.count > reads;
        if (isInUse) clock.schedule(pauseMs, goOn);
        else goOn();
      });
    };
    const waiter: WriteWaiter = {
      applied: ended,
      settled: ended,
      failed: () => this.#busy.delete(replica),
    };
    const command = replica.mutation(waiter, 0, 1, true);
    command.write(MutationKind.split, decodeKeyspaceId(key), decodeUserKey(key), encodeSplitStep(step));
    this.#ranges.wake(replica);
  }
}
