import { concatBytes, loadU32, type RangeId, rangeId, storeU32 } from '@holdfast/io';
import { type Entry, EntryKind } from '@holdfast/raft';
import { CommandReader } from './command-reader.ts';
import { MutationKind } from './command.ts';

/**
 * A split in preparation. The local keys of the rows that will belong to the right half are copied into its space before
 * it exists, so that both halves are complete as soon as the range is divided.
 */
export interface Splitting {
  /** Id of the right half. */
  readonly right: RangeId;
  /** Tree key at which the right half begins. */
  readonly key: Uint8Array;
  /** Local keys before this one are copied: later writes change both spaces. */
  readonly copied: Uint8Array;
  /** The cluster has decided the split, and may undo it. */
  readonly isMergeable?: true;
}

/**
 * A step of a split, as an entry in the log of the range. The key of its op is the first key of the right half. Its
 * content, little-endian:
 *
 * ```
 * u8 step | u32 id of the right half | by step
 *
 * copy     local tree key after the last one that is copied. As step 3: the cluster has decided it
 * divide   u8 1 = the cluster has decided it                 copies the rest, and the right half exists
 * trim     local tree key after the last one that is read    removes those of rows that have left; empty: all
 * ```
 */
export type SplitStep =
  | {
      readonly kind: 'copy';
      readonly right: RangeId;
      readonly end: Uint8Array;
      readonly isMergeable: boolean;
    }
  | { readonly kind: 'divide'; readonly right: RangeId; readonly isMergeable: boolean }
  | { readonly kind: 'trim'; readonly end: Uint8Array };

/** The range that an entry creates by dividing its own; undefined for any other entry. */
export function findCreatedRange({ kind, data }: Pick<Entry, 'kind' | 'data'>): RangeId | undefined {
  if (kind !== EntryKind.normal || data.length === 0) return undefined;
  const op = new CommandReader(data).onlyOp(MutationKind.split);
  const step = op === undefined ? undefined : decodeSplitStep(op.value);
  return step?.kind === 'divide' ? step.right : undefined;
}

const KINDS = ['copy', 'divide', 'trim', 'copy'] as const;
const MERGEABLE_COPY = 3;
const HEAD_BYTES = 5;

export function encodeSplitStep(step: SplitStep): Uint8Array {
  const head = new Uint8Array(HEAD_BYTES);
  head[0] = step.kind === 'copy' && step.isMergeable ? MERGEABLE_COPY : KINDS.indexOf(step.kind);
  storeU32(head, 1, step.kind === 'trim' ? 0 : step.right);
  if (step.kind === 'divide') return step.isMergeable ? concatBytes([head, Uint8Array.of(1)]) : head;
  return concatBytes([head, step.end]);
}

/** @param bytes from {@link encodeSplitStep} */
export function decodeSplitStep(bytes: Uint8Array): SplitStep {
  const kind = KINDS[bytes[0]];
  const right = rangeId(loadU32(bytes, 1));
  const end = bytes.slice(HEAD_BYTES);
  switch (kind) {
    case 'copy':
      return { kind, right, end, isMergeable: bytes[0] === MERGEABLE_COPY };
    case 'divide':
      return { kind, right, isMergeable: end[0] === 1 };
    case 'trim':
      return { kind, end };
  }
}
