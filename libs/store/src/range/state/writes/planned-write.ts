import { copyBytes } from '@holdfast/io';
import { keyWithRevision, REVISION_SUFFIX_BYTES } from '@holdfast/wire';
import { FLAG_KEY_AWAITS_REVISION } from '../../../base/stored-value.ts';
import type { LiveVersion } from './command-overlay.ts';

/** A decided write. The revision of its transaction may not be known yet. */
export interface PlannedWrite {
  /** Tree key. */
  readonly key: Uint8Array;
  /** Stored value; undefined: deletes. */
  readonly value: Uint8Array | undefined;
  /** What the key has until then, if the decision has kept that. It holds only until the next write of its command. */
  readonly replaced?: LiveVersion | undefined;
}

/** A put whose key ends in the revision of its transaction. @param key ends in `keyOfNextRevision` */
export function putAtRevision(key: Uint8Array, value: Uint8Array): PlannedWrite {
  const marked = copyBytes(value);
  marked[0] |= FLAG_KEY_AWAITS_REVISION;
  return { key, value: marked };
}

/** Whether the key still lacks the revision of its transaction. */
export function awaitsRevision({ value }: PlannedWrite): boolean {
  return value !== undefined && (value[0] & FLAG_KEY_AWAITS_REVISION) !== 0;
}

/** The write with its key. */
export function atRevision(write: PlannedWrite, revision: number): PlannedWrite {
  const { key, value } = write;
  if (value === undefined || !awaitsRevision(write)) return write;
  const stored = copyBytes(value);
  stored[0] &= ~FLAG_KEY_AWAITS_REVISION;
  return { key: keyAtRevision(key, revision), value: stored };
}

/** @param key ends in `keyOfNextRevision` */
export function keyAtRevision(key: Uint8Array, revision: number): Uint8Array {
  return keyWithRevision(key.subarray(0, -REVISION_SUFFIX_BYTES), revision);
}
