import { assert, equalBytes, loadU53, type RangeId, rangeId, storeU53 } from '@holdfast/io';
import type { CommandReader } from '../../log/commands/command-reader.ts';
import { type CommandVersion, toCommandVersion } from '../../base/format-version.ts';

/**
 * The position up to which a range is applied. Stored with the memtable and durable with its flush.
 *
 * ```
 * u64 index | u64 term | u64 revision | u64 command version | u64 time       40 bytes, little-endian
 * ```
 */
export interface AppliedMark {
  readonly index: number;
  readonly term: number;
  /** At or above every revision applied so far. */
  readonly revision: number;
  /** Highest version of the applied commands. All members can read it, and later commands have it too. */
  readonly commandVersion: CommandVersion;
  /** The time of the range, in milliseconds since 1970: it determines what has expired. */
  readonly timeMs: number;
}

/** What a mark depends on. */
type MarkedCommand = Pick<CommandReader, 'version' | 'lastRevision' | 'timeMs'>;

const MARK_BYTES = 40;
/** Range ids are lower than this. The id of a mark is the id of its range plus a multiple of it. */
const RANGE_ID_LIMIT = 2 ** 31;
const INDEX_POSITION_LIMIT = 2 ** 20;

/** The mark of a range that the entry at `mark` creates: its own log is empty. */
export function firstMark(mark: AppliedMark): AppliedMark {
  return { ...mark, index: 0, term: 0 };
}

/** The mark after `before` and `entry`. @param command in the entry, if any */
export function markAt(
  { index, term }: Pick<AppliedMark, 'index' | 'term'>,
  before: AppliedMark,
  command?: MarkedCommand,
): AppliedMark {
  const commandVersion = Math.max(before.commandVersion, command?.version ?? 0);
  const timeMs = Math.max(before.timeMs, command?.timeMs ?? 0);
  const revision = Math.max(before.revision, command?.lastRevision ?? 0);
  return { index, term, revision, commandVersion, timeMs };
}

/** The mark of the tree with the {@link AppliedMark} of the range. */
export function appliedMarkId(range: RangeId): number {
  assert(range < RANGE_ID_LIMIT, 'a range id is below 2^31');
  return range;
}

/** The mark of the tree with the descriptor of the range. It becomes durable together with the data. */
export function descriptorMarkId(range: RangeId): number {
  return appliedMarkId(range) + RANGE_ID_LIMIT;
}

/** The mark of the tree with the index at this position in the descriptor of the range. */
export function indexMarkId(range: RangeId, position: number): number {
  assert(position < INDEX_POSITION_LIMIT, 'a range has fewer than 2^20 indexes');
  return (2 + position) * RANGE_ID_LIMIT + appliedMarkId(range);
}

/** The mark of the tree with the schema at this position in the descriptor of the range. They follow the marks of all indexes. */
export function schemaMarkId(range: RangeId, position: number): number {
  assert(position < INDEX_POSITION_LIMIT, 'a range has fewer than 2^20 schemas');
  return (2 + INDEX_POSITION_LIMIT + position) * RANGE_ID_LIMIT + appliedMarkId(range);
}

/** In place of the descriptor: the replica was removed, and its log may not be deleted yet. */
export const REMOVAL_MARK: Uint8Array = Uint8Array.of(0);

/** In place of the descriptor, for ever: another range has taken this one over. */
export const ABSORBED_MARK: Uint8Array = Uint8Array.of(1);

/** Whether the mark is one of these two. */
export function isRemovalMark(descriptor: Uint8Array): boolean {
  return descriptor.length === REMOVAL_MARK.length;
}

export function isAbsorbedMark(descriptor: Uint8Array | undefined): boolean {
  return descriptor !== undefined && equalBytes(descriptor, ABSORBED_MARK);
}

/** The range of a descriptor mark; undefined for other marks. */
export function rangeOfDescriptorMark(mark: number): RangeId | undefined {
  return Math.floor(mark / RANGE_ID_LIMIT) === 1 ? rangeId(mark - RANGE_ID_LIMIT) : undefined;
}

export function encodeAppliedMark(mark: AppliedMark): Uint8Array {
  const bytes = new Uint8Array(MARK_BYTES);
  storeU53(bytes, 0, mark.index);
  storeU53(bytes, 8, mark.term);
  storeU53(bytes, 16, mark.revision);
  storeU53(bytes, 24, mark.commandVersion);
  storeU53(bytes, 32, mark.timeMs);
  return bytes;
}

export function decodeAppliedMark(bytes: Uint8Array): AppliedMark {
  assert(bytes.length >= MARK_BYTES, 'an applied mark has at least 40 bytes');
  return {
    index: loadU53(bytes, 0),
    term: loadU53(bytes, 8),
    revision: loadU53(bytes, 16),
    commandVersion: toCommandVersion(loadU53(bytes, 24)),
    timeMs: loadU53(bytes, 32),
  };
}
