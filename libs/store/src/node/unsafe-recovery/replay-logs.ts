import type { RangeId } from '@holdfast/io';
import { changeConfiguration, type ConfState, decodeConfChange, type Entry, EntryKind } from '@holdfast/raft';
import { CommandReader } from '../../log/commands/command-reader.ts';
import { mergeStepIn } from '../../log/commands/merging.ts';
import { readAppliedMark } from '../../range/open-replica.ts';
import { type AppliedMark, firstMark, markAt } from '../../range/state/applied-mark.ts';
import { effectOf } from '../../range/state/described-by.ts';
import type { RangeDescriptor } from '../../range/state/descriptor.ts';
import { StateMachine } from '../../range/state/state-machine.ts';
import type { Storage } from '../recovery/open-storage.ts';

/** A replica after the last entry of its log, whether or not that is committed. */
export class ReplayedReplica {
  descriptor: RangeDescriptor;
  applied: AppliedMark;
  /** The configuration in the tree, and the one after each change in the log. */
  readonly confs: ConfState[];
  /** The range whose log creates this one; undefined: the tree has it. */
  readonly parent: RangeId | undefined;
  /** Its bounds and members were the same at every entry, and it took part in no split or merge. */
  isStable: boolean;
  /** False: the replay has stopped at a merge, because this node lacks the frozen state of the right range. */
  isComplete = true;
  /** The range has accepted writes up to this entry, so no merge can take it over at an earlier one. */
  thawedAt: number;

  constructor(descriptor: RangeDescriptor, applied: AppliedMark, parent?: RangeId) {
    this.descriptor = descriptor;
    this.applied = applied;
    this.confs = [descriptor.conf];
    this.parent = parent;
    this.isStable = parent === undefined && !isChangingBounds(descriptor);
    this.thawedAt = descriptor.frozen === undefined ? applied.index : 0;
  }
}

/**
 * Follows the logs of these ranges of a stopped node to their ends, including those of the ranges that their splits create.
 *
 * @param mode `apply` writes the entries to the tree. `predict` changes nothing, and follows only the descriptors. It assumes
 * that no lock has prevented a merge.
 * @returns the ranges that exist afterwards
 */
export async function replayLogs(
  { tree, groups }: Storage,
  ranges: readonly RangeDescriptor[],
  mode: 'predict' | 'apply',
): Promise<readonly ReplayedReplica[]> {
  const replicas = new Map(
    ranges.map((one) => [one.id, new ReplayedReplica(one, readAppliedMark(tree, one.id))]),
  );
  const waiting = new Set(replicas.values());

  async function replay(replica: ReplayedReplica): Promise<void> {
    if (!waiting.delete(replica)) return;
    const { descriptor, applied } = replica;
    const group = groups.get(descriptor.id);
    // The tree is an older copy, and the log no longer has the entries that it lacks.
    if (applied.index < (group?.baseIndex ?? 0)) replica.isComplete = false;
    // The tree is ahead of the log: see `alignWithTree`.
    if (group?.termAt(applied.index) !== applied.term) return;
    const machine = mode === 'apply' ? new StateMachine(tree, descriptor.id) : undefined;
    machine?.follow(descriptor);
    await machine?.readState();
    for (const entry of group.entries.slice(applied.index - group.baseIndex)) {
      replica.isComplete = await prepareMerge(replica, entry);
      if (!replica.isComplete) return;
      await machine?.writable();
      const created = await applyEntry(replica, entry, machine);
      if (created === undefined) continue;
      const right = new ReplayedReplica(created, firstMark(replica.applied), descriptor.id);
      replicas.set(created.id, right);
      waiting.add(right);
    }
  }

  /** Replays the range that the entry takes over, if any. False: that range does not end where the entry requires it. */
  async function prepareMerge(left: ReplayedReplica, { kind, data }: Entry): Promise<boolean> {
    const { merging } = left.descriptor;
    const step = kind === EntryKind.normal ? mergeStepIn(data) : undefined;
    if (step?.kind === 'thaw') left.thawedAt = left.applied.index + 1;
    if (merging === undefined || step?.kind !== 'absorb') return true;
    if (effectOf(new CommandReader(data), left.descriptor).descriptor === undefined) return true;
    const right = replicas.get(merging.right);
    if (right === undefined) return false;
    await replay(right);
    return right.thawedAt < step.index && step.index <= right.applied.index && replicas.delete(merging.right);
  }

  for (const replica of waiting) await replay(replica);
  return [...replicas.values()];
}

/** What `Applier` does for a running replica. Returns the range that the entry creates. */
async function applyEntry(
  replica: ReplayedReplica,
  entry: Entry,
  machine: StateMachine | undefined,
): Promise<RangeDescriptor | undefined> {
  const before = replica.descriptor;
  let after: RangeDescriptor | undefined;
  let created: RangeDescriptor | undefined;
  const isCommand = entry.kind === EntryKind.normal && entry.data.length > 0;
  if (isCommand && (before.frozen === undefined || mergeStepIn(entry.data)?.kind === 'thaw')) {
    const command = new CommandReader(entry.data);
    const isLocked = (machine?.transactions.locks.held.size ?? 0) > 0;
    const effect = effectOf(command, before, isLocked, entry);
    ({ descriptor: after, created } = effect);
    replica.applied = markAt(entry, replica.applied, command);
    await machine?.apply(command, replica.applied, undefined, effect);
  } else {
    if (entry.kind === EntryKind.confChange) {
      // An earlier recovery can have replaced the configuration that the change refers to.
      const changed = changeConfiguration(before.conf, decodeConfChange(entry.data));
      after = {
        ...before,
        generation: before.generation + 1,
        conf: typeof changed === 'string' ? before.conf : changed,
      };
      replica.confs.push(after.conf);
    }
    replica.applied = markAt(entry, replica.applied);
    machine?.applyMark(replica.applied, after);
  }
  if (after === undefined) return undefined;
  replica.descriptor = after;
  replica.isStable &&= after.generation === before.generation && !isChangingBounds(after);
  machine?.follow(after);
  return created;
}

function isChangingBounds({ splitting, merging, frozen }: RangeDescriptor): boolean {
  return (splitting ?? merging ?? frozen) !== undefined;
}
