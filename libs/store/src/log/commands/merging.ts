import { decodeUtf8, type NodeId, type RangeId, utf8 } from '@holdfast/io';
import { CommandReader } from './command-reader.ts';
import { MutationKind } from './command.ts';

/** A merge in preparation, in the descriptor of the left range. Meanwhile, its members stay as they are. */
export interface Merging {
  /** Revision of its beginning. Steps of earlier attempts can arrive late. */
  readonly attempt: number;
  /** The right neighbour, which will end. */
  readonly right: RangeId;
  /** Generation of the neighbour at the beginning. Whatever changes it ends the attempt. */
  readonly generation: number;
  /** Given up. The left range waits until the neighbour has certainly thawed. */
  readonly isAbandoned?: true;
}

/** In the descriptor of the right range: it changes no more, until it is thawed. */
export interface Frozen {
  readonly attempt: number;
  /** The left neighbour, which may have taken over this range. */
  readonly left: RangeId;
}

/**
 * A step of a merge of two neighbours, as an entry in the log of one of them: `u8 step | JSON`. `attempt` and `generation`
 * are those of {@link Merging}.
 *
 * ```
 * left range     begin  ------------------->  absorb          has the keys of both
 *                       \                /
 * right range            `->  freeze  --'                     changes no more
 *
 * left range     begin  ->  abandon  ------------>  end       accepts changes of its members again
 *                                    \          /
 * right range                         `-> thaw                accepts writes again, and no `freeze` from before
 * ```
 */
export type MergeStep =
  | { readonly kind: 'begin'; readonly right: RangeId; readonly generation: number }
  /** @property nodes voters of the left range */
  | {
      readonly kind: 'freeze';
      readonly attempt: number;
      readonly left: RangeId;
      readonly generation: number;
      readonly nodes: readonly NodeId[];
    }
  /**
   * @property right descriptor of the frozen range, as text
   * @property index with `term`: an entry of its log behind `freeze`, which every member has
   */
  | { readonly kind: 'absorb'; readonly right: string; readonly index: number; readonly term: number }
  | { readonly kind: 'abandon' | 'end'; readonly attempt: number }
  | { readonly kind: 'thaw'; readonly attempt: number; readonly generation: number }
  /** Not a part of a merge: the cluster must not merge the range by itself. */
  | { readonly kind: 'keep' };

const KINDS = ['begin', 'freeze', 'absorb', 'abandon', 'thaw', 'end', 'keep'] as const;

export function encodeMergeStep({ kind, ...content }: MergeStep): Uint8Array {
  const json = utf8(JSON.stringify(content));
  const bytes = new Uint8Array(1 + json.length);
  bytes[0] = KINDS.indexOf(kind);
  bytes.set(json, 1);
  return bytes;
}

/** @param bytes from {@link encodeMergeStep} */
export function decodeMergeStep(bytes: Uint8Array): MergeStep {
  return { kind: KINDS[bytes[0]], ...JSON.parse(decodeUtf8(bytes.subarray(1)) ?? '{}') } as MergeStep;
}

/** The step in a command; undefined for all other commands. */
export function mergeStepIn(command: Uint8Array): MergeStep | undefined {
  if (command.length === 0) return undefined;
  const op = new CommandReader(command).onlyOp(MutationKind.merge);
  return op === undefined ? undefined : decodeMergeStep(op.value);
}
