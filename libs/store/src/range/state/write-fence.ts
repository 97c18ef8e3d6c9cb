import { compareBytes, EMPTY_BYTES } from '@holdfast/io';
import { dataKey } from '../../base/tree-keys.ts';
import type { ClosedKeyspaces } from './closed-keyspaces.ts';

/**
 * A range refuses the writes to a keyspace while a restore builds its unique indexes or replaces it. Fences are part of the
 * descriptor, so every replica refuses the same writes.
 *
 * A fence does not expire, because the switch that it protects can be committed after any delay. Like the lock of a two-phase
 * commit, it ends with the decision: when the keyspace or the owner is closed.
 */
export interface WriteFence {
  readonly keyspace: number;
  /** The id of the staging keyspace that is to replace `keyspace`; 0 in the restore of a whole cluster. */
  readonly owner: number;
}

/** Undefined stands for none, so that a write usually costs one comparison. */
export type WriteFences = readonly WriteFence[] | undefined;

export function isFenced(fences: WriteFences, keyspace: number): boolean {
  return fences?.some((fence) => fence.keyspace === keyspace) === true;
}

export function withoutFence(fences: WriteFences, { keyspace, owner }: WriteFence): readonly WriteFence[] {
  return fences?.filter((fence) => fence.keyspace !== keyspace || fence.owner !== owner) ?? [];
}

/** The fences whose restores are not decided. */
export function undecidedFences(fences: WriteFences, closed: ClosedKeyspaces): WriteFences {
  const left = fences?.filter(({ keyspace, owner }) => !closed.has(keyspace) && !closed.has(owner));
  return left?.length === 0 ? undefined : left;
}

interface FencedRange {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  readonly fences?: WriteFences;
}

/** The fences of two merged ranges. A split can leave one in a half without keys of its keyspace, where nothing lifts it. */
export function joinFences(ranges: readonly FencedRange[], closed: ClosedKeyspaces): WriteFences {
  let joined: readonly WriteFence[] = [];
  for (const { start, end, fences = [] } of ranges) {
    for (const fence of fences) {
      const [first, next] = [fence.keyspace, fence.keyspace + 1].map((id) => dataKey(id, EMPTY_BYTES));
      const hasKeys = compareBytes(start, next) < 0 && compareBytes(first, end) < 0;
      if (hasKeys) joined = [...withoutFence(joined, fence), fence];
    }
  }
  return undecidedFences(joined, closed);
}
