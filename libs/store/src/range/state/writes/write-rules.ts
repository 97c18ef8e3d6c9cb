import { compareBytes, EMPTY_BYTES, type KeyInterval } from '@holdfast/io';
import { readRestoreEpoch, RestoreFlag } from '@holdfast/wire';
import type { CommandReader } from '../../../log/commands/command-reader.ts';
import { isChange, readDeleteEnd, MutationKind } from '../../../log/commands/command.ts';
import { keyAtRevision } from './planned-write.ts';
import { type AtomicMutation, usesKeys } from './atomic-mutation.ts';
import { usedKeys } from '../transactions/used-keys.ts';
import type { RangeLocks } from '../transactions/range-locks.ts';
import { dataKey, decodeKeyspaceId } from '../../../base/tree-keys.ts';
import { ClosedKeyspaces } from '../closed-keyspaces.ts';
import { rangeCovers, type RangeDescriptor } from '../descriptor.ts';
import { isFenced } from '../write-fence.ts';

export type Refusal = 'keyspace-closed' | 'restoring' | 'locked' | 'moved';

/** Which writes the range accepts at their place in the log. Leaders have checked them earlier, with an older state. */
export class WriteRules {
  readonly #locks: RangeLocks;
  #descriptor: RangeDescriptor | undefined;
  /** Deleted keyspaces. */
  closed = ClosedKeyspaces.NONE;
  /** The range may have been split since the current command was proposed: its keys are checked again. */
  isOutdated = false;

  constructor(locks: RangeLocks) {
    this.#locks = locks;
  }

  follow(descriptor: RangeDescriptor): void {
    this.#descriptor = descriptor;
    this.closed = descriptor.closed;
  }

  get restoring(): RangeDescriptor['restoring'] {
    return this.#descriptor?.restoring;
  }

  /** The reason why a write without a condition is refused. */
  refusalOfWrite(command: CommandReader): Refusal | undefined {
    const { keyspace, key } = command;
    const refusal = this.#refusal(keyspace, key);
    if (refusal !== undefined) return refusal;
    const fences = this.#descriptor?.fences;
    if (fences !== undefined && isFenced(fences, keyspace)) return 'restoring';
    const { held } = this.#locks;
    return held.size > 0 && held.findHolder(key) !== undefined ? 'locked' : undefined;
  }

  /** The reason why a mutation is refused. */
  refusalOfUnit(unit: AtomicMutation): Refusal | undefined {
    const refusal =
      unit.kind === MutationKind.restoreRows ? this.#refusalOfRows(unit) : this.#refusalOfSteps(unit);
    if (refusal !== undefined) return refusal;
    if (this.#isFenced(unit)) return 'restoring';
    return this.#isLocked(unit) ? 'locked' : undefined;
  }

  /** Whether a write of the key is only allowed if its index entries are not locked: see `index-locks.ts`. */
  mayHaveLockedEntries(key: Uint8Array): boolean {
    return this.#locks.held.findIndexHolder(key) !== undefined;
  }

  /** Whether a split has given a part of the interval to another range. */
  hasLeft(start: Uint8Array, end: Uint8Array): boolean {
    const descriptor = this.#descriptor;
    return descriptor !== undefined && descriptor.generation > 0 && !rangeCovers(descriptor, start, end);
  }

  /** Whether a split has given the key to another range. */
  isMoved(key: Uint8Array): boolean {
    // Ranges that were never split have no operations from other bounds.
    if (this.#descriptor === undefined || this.#descriptor.generation === 0) return false;
    const { start, end } = this.#descriptor;
    return compareBytes(key, start) < 0 || compareBytes(key, end) >= 0;
  }

  /** The reason why the key is not writable. */
  #refusal(keyspace: number, key: Uint8Array): Refusal | undefined {
    if (this.restoring !== undefined) return 'restoring';
    return this.isMoved(key) ? 'moved' : this.#refusalOfKeyspace(keyspace);
  }

  #refusalOfKeyspace(keyspace: number): Refusal | undefined {
    return this.closed.has(keyspace) ? 'keyspace-closed' : undefined;
  }

  #refusalOfSteps({ revision, checks, success, failure }: AtomicMutation): Refusal | undefined {
    if (this.restoring !== undefined) return 'restoring';
    if (this.closed.runs === 0 && (this.#descriptor?.generation ?? 0) === 0) return undefined;
    for (const steps of [checks, success, failure]) {
      for (const { kind, key } of steps) {
        const refusal = this.#refusal(decodeKeyspaceId(key), key);
        if (refusal !== undefined) return refusal;
        // A range that begins at a later revision has `key`, but not the key that is written.
        if (kind === MutationKind.putAtRevision && this.isMoved(keyAtRevision(key, revision))) return 'moved';
      }
    }
    return undefined;
  }

  /**
   * During a restore, rows keep their revisions and other writes are refused. In normal operation, restored rows get
   * new ones.
   */
  #refusalOfRows(unit: AtomicMutation): Refusal | undefined {
    const [{ key, value }] = unit.success;
    if ((value[0] & RestoreFlag.keepRevisions) !== 0) {
      return this.#descriptor?.restoreEpoch === readRestoreEpoch(value) ? undefined : 'restoring';
    }
    if (this.restoring !== undefined) return 'restoring';
    // The key of the step is the first one of the keyspace, not one of the rows.
    return this.isOutdated ? 'moved' : this.#refusalOfKeyspace(decodeKeyspaceId(key));
  }

  /** Checks and reads pass a fence, because the build of a unique index consists of them. */
  #isFenced({ success, failure }: AtomicMutation): boolean {
    const fences = this.#descriptor?.fences;
    if (fences === undefined) return false;
    return [...success, ...failure].some(
      ({ kind, key }) => isChange(kind) && isFenced(fences, decodeKeyspaceId(key)),
    );
  }

  #isLocked(unit: AtomicMutation): boolean {
    const { held } = this.#locks;
    if (held.size === 0 || !usesKeys(unit)) return false;
    const [step] = unit.success;
    switch (unit.kind) {
      case MutationKind.deleteRange:
        return held.holderIn({ start: step.key, end: readDeleteEnd(step.value) }) !== undefined;
      case MutationKind.putRows:
      case MutationKind.restoreRows:
        return held.holderIn(keyspaceInterval(decodeKeyspaceId(step.key))) !== undefined;
      default:
        return held.findBlocker(usedKeys(unit)) !== undefined;
    }
  }
}

/** The data keys of a keyspace. */
function keyspaceInterval(keyspace: number): KeyInterval {
  return { start: dataKey(keyspace, EMPTY_BYTES), end: dataKey(keyspace + 1, EMPTY_BYTES) };
}
